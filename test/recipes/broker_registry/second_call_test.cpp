#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>

#include "support/code_of.hpp"
#include "support/eventually.hpp"
#include "zkrecipes/client.hpp"
#include "zkrecipes/pollable_executor.hpp"
#include "zkrecipes/recipes/broker_registry.hpp"
#include "zkrecipes/server.hpp"

namespace zkr::testing::second_call_test {

using namespace std::chrono_literals;

/// Each test ends a registration in another way, while neither the server nor the executor lets it finish.
struct session_file_is_free : ::testing::Test {
  result<registration> register_broker(call_options wait = {.timeout = 10s * time_factor()}) const {
    return broker_registry(zk, {.session_file = file})
        .register_broker(1, {.endpoints = {{.host = "h", .port = 1}}}, std::move(wait));
  }
  [[nodiscard]] client connect() const {
    return client::connect({.hosts = zookeeper.connect_string(), .callback_executor = idle_loop.get()}).value();
  }
  void expect_next_calls_wait_for_the_server() {
    EXPECT_EQ(code_of(register_broker({.timeout = 20ms})), errc::timed_out);
    zookeeper.resume();
    const auto registered = register_broker();
    EXPECT_EQ(code_of(registered), errc::ok);
    EXPECT_EQ(code_of(register_broker()), errc::invalid_state) << "a live registration keeps the file";
  }
  void TearDown() override { std::filesystem::remove(file); }

  const std::string file = ::testing::TempDir() + "zkr-broker-session-" + std::to_string(::getpid());
  server zookeeper = server::start({}).value();
  const std::unique_ptr<pollable_executor> idle_loop = pollable_executor::create().value();
  client zk = connect();
};

TEST_F(session_file_is_free, after_a_timeout) {
  zookeeper.pause();
  EXPECT_EQ(code_of(register_broker({.timeout = 50ms})), errc::timed_out);
  expect_next_calls_wait_for_the_server();
}

TEST_F(session_file_is_free, after_the_registration_is_destroyed) {
  auto registered = register_broker().value();
  zookeeper.pause();
  registered = {};
  expect_next_calls_wait_for_the_server();
}

TEST_F(session_file_is_free, after_a_removal_has_timed_out) {
  auto registered = register_broker().value();
  zookeeper.pause();
  EXPECT_EQ(code_of(registered.remove({.timeout = 20ms})), errc::timed_out);
  expect_next_calls_wait_for_the_server();
}

TEST_F(session_file_is_free, after_the_client_is_destroyed) {
  const auto registered = register_broker().value();
  zk = connect();
  zookeeper.pause();
  expect_next_calls_wait_for_the_server();
}

}  // namespace zkr::testing::second_call_test
