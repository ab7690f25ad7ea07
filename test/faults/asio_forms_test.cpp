// clang-format off
#include "zkrecipes/asio.hpp"  // before the headers of Asio; see docs/client/asio.md
// clang-format on

#include <gtest/gtest.h>

#include <asio/bind_cancellation_slot.hpp>
#include <asio/bind_executor.hpp>
#include <asio/cancellation_signal.hpp>
#include <asio/io_context.hpp>
#include <asio/use_future.hpp>
#include <functional>
#include <future>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "support/code_of.hpp"
#include "support/eventually.hpp"
#include "zkrecipes/idempotent.hpp"
#include "zkrecipes/recipes/claim_election.hpp"
#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/recipes/work_queue.hpp"
#include "zkrecipes/server.hpp"
#include "zkrecipes/timer.hpp"

// What test/sim/async_forms_test.cpp cannot show without threads: the blocking forms, Asio's tokens, and connecting.
namespace zkr::testing::threaded_forms {
namespace {

using namespace std::chrono_literals;

struct async_forms : ::testing::Test {
  server zookeeper = server::start({.tick_time = 500ms}).value();
  zkr::client client = zkr::client::connect({.hosts = zookeeper.connect_string()}).value();

  static result<zkr::client> connect(const client_options& options, call_options wait = {}) {
    auto start = [&](handler<zkr::client> done, call_options how) {
      zkr::client::async_connect(options, std::move(done), std::move(how));
    };
    return async_start<zkr::client>(start, asio::use_future, std::move(wait)).get();
  }

  template <typename Election>
  void expect_run_to_return_after_a_stop(const std::string& path) {
    Election election(client, {.path = path, .stop_grace = 10ms});
    std::stop_source stop;
    const auto lead = [&](leadership& term) {
      stop.request_stop();
      EXPECT_TRUE(eventually([&] { return term.lost().stop_requested(); }));
      EXPECT_FALSE(term.held());
      EXPECT_TRUE(client.exists(term.path()));
    };
    EXPECT_EQ(code_of(election.run(lead, {.stop = stop.get_token()})), errc::cancelled);
    EXPECT_TRUE(eventually([&] { return code_of(election.leader()) == errc::no_node; }));
  }
};

TEST_F(async_forms, run_returns_after_a_stop_if_its_function_waits_for_the_loss) {
  expect_run_to_return_after_a_stop<leader_election>("/queue");
  expect_run_to_return_after_a_stop<claim_election>("/claim");
}

TEST_F(async_forms, run_lets_its_function_finish_its_writes_after_a_stop) {
  std::stop_source stop;
  const auto lead = [&](leadership& term) {
    stop.request_stop();
    EXPECT_TRUE(eventually([&] { return term.at_risk().stop_requested(); }));
    EXPECT_TRUE(idempotent_commit(client, transaction().only_while(term).create("/last")));
    EXPECT_TRUE(term.resign());
    EXPECT_FALSE(term.lost().stop_requested());
  };
  leader_election election(client, {.path = "/e", .stop_grace = 1h});
  EXPECT_EQ(code_of(election.run(lead, {.stop = stop.get_token()})), errc::cancelled);
}

TEST_F(async_forms, take_completion_tokens) {
  leader_election election(client, {.path = "/e", .id = "a"});
  auto lead = async(election, &leader_election::async_campaign)(asio::use_future).get().value();
  EXPECT_EQ(async(election, &leader_election::async_leader)(asio::use_future).get().value().id, "a");
  EXPECT_TRUE(async(lead, &leadership::async_release)(asio::use_future, {.timeout = 1min}).get());

  asio::io_context io;
  asio::cancellation_signal signal;
  std::vector<errc> ends;
  const auto token = [&] {
    return asio::bind_cancellation_slot(
        signal.slot(), asio::bind_executor(io, [&](const result<void>& how) { ends.push_back(code_of(how)); }));
  };
  const auto cancel = [&] { asio::post(io, [&] { signal.emit(asio::cancellation_type::terminal); }); };
  async(election, &leader_election::async_run)([&](leadership) { cancel(); }, token());
  io.run();
  io.restart();
  const timer clock(client);
  async(clock, &timer::async_wait_for)(1h, token());
  cancel();
  io.run();
  EXPECT_EQ(ends, (std::vector{errc::cancelled, errc::cancelled}));
}

TEST_F(async_forms, free_functions_take_completion_tokens) {
  EXPECT_TRUE(
      async(client, &async_idempotent_commit)(transaction().create("/once", "data"), {}, asio::use_future).get());
  EXPECT_EQ(client.get("/once").value().data, "data");
}

TEST_F(async_forms, a_task_that_asio_discards_costs_no_attempt) {
  work_queue queue(client, {.path = "/q", .retry_delay = duration::zero()});
  ASSERT_TRUE(queue.put("x"));
  EXPECT_TRUE(async(queue, &work_queue::async_take)(asio::use_future).get());
  asio::io_context io;
  async(queue, &work_queue::async_take_many)(2,
                                             asio::bind_executor(io, [](const result<std::vector<claimed_task>>&) {}));
  io.run();
  EXPECT_EQ(queue.take().value().attempt(), 1);
}

TEST_F(async_forms, a_timer_blocks_for_its_span) {
  const timer clock(client);
  const auto began = clock.now();
  EXPECT_TRUE(clock.wait_for(20ms));
  EXPECT_GE(clock.now() - began, 20ms);
  const std::jthread closing([&] { client.close(); });
  EXPECT_EQ(code_of(clock.wait_for(1h)), errc::closed);
}

TEST_F(async_forms, connect_change_servers_and_close) {
  auto own = connect({.hosts = zookeeper.connect_string()}).value();
  EXPECT_TRUE(own.create("/alive", "", {.mode = create_mode::ephemeral}));
  const auto set_servers = async(own, &zkr::client::async_set_servers);
  EXPECT_TRUE(set_servers(zookeeper.connect_string(), asio::use_future).get());
  EXPECT_EQ(code_of(set_servers(zookeeper.connect_string() + "/app", asio::use_future).get()), errc::invalid_argument);
  EXPECT_TRUE(async(own, &zkr::client::async_close)(asio::use_future, {.timeout = 1min}).get());
  EXPECT_EQ(code_of(client.exists("/alive")), errc::no_node);
  EXPECT_EQ(code_of(set_servers(zookeeper.connect_string(), asio::use_future).get()), errc::closed);
  EXPECT_TRUE(async(own, &zkr::client::async_close)(asio::use_future).get());
}

TEST_F(async_forms, connect_fails_as_the_blocking_form_does) {
  EXPECT_EQ(code_of(connect({.hosts = ""})), errc::invalid_argument);
  EXPECT_EQ(code_of(connect({.hosts = zookeeper.connect_string() + "/missing"})), errc::no_chroot);
  zookeeper.pause();
  EXPECT_EQ(code_of(connect({.hosts = zookeeper.connect_string()}, {.timeout = 50ms})), errc::timed_out);
  EXPECT_TRUE(connect({.hosts = zookeeper.connect_string(), .start = start_mode::background}));
  zookeeper.resume();
}

TEST_F(async_forms, a_term_of_async_run_can_wait_on_a_timer) {
  zkr::leader_election election(client, {.path = "/app/primary"});
  std::stop_source shutting_down;
  std::promise<errc> ended;
  const auto write_checkpoint = [&](const zkr::leadership&) { shutting_down.request_stop(); };

  const zkr::timer timer(client);
  std::function<void(zkr::leadership)> work = [&](zkr::leadership lead) {
    write_checkpoint(lead);
    const zkr::call_options until_at_risk{.stop = lead.at_risk()};
    auto next = [&, lead = std::move(lead)](const zkr::result<void>& waited) mutable {
      if (waited) work(std::move(lead));  // otherwise `lead` is destroyed, which ends the term
    };
    timer.async_wait_for(1s, std::move(next), until_at_risk);
  };
  const auto done = [&](const zkr::result<void>& end) { ended.set_value(end.error().code()); };
  election.async_run(work, done, {.stop = shutting_down.get_token()});
  EXPECT_EQ(ended.get_future().get(), errc::cancelled);
}

TEST_F(async_forms, idempotent_commit_applies_a_conditional_transaction) {
  ASSERT_TRUE(client.commit(transaction().create("/orders").create("/stock", "4")));
  const auto stock = client.get("/stock").value();
  const auto lost =
      zookeeper.faults().add({.at = fault_point::multi, .action = fault_action::close_after, .path = "/stock"}).value();

  zkr::transaction order;
  order.set("/stock", std::to_string(std::stoi(stock.data) - 3), stock.stat.version)
      .create("/orders/order-", "3 apples", {.mode = zkr::create_mode::persistent_sequential});
  const auto placed = zkr::idempotent_commit(client, std::move(order));
  EXPECT_TRUE(zookeeper.faults().wait(lost, 1, 10s));
  EXPECT_EQ(placed.value().at(1).path, "/orders/order-0000000000");
  EXPECT_EQ(client.children("/orders").value().names.size(), 1U);
}

}  // namespace
}  // namespace zkr::testing::threaded_forms
