#include "zkrecipes/asio_throwing.hpp"

#include <gtest/gtest.h>

#include <asio/experimental/parallel_group.hpp>
#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>
#include <asio/use_future.hpp>

#include "faults/asio_tokens.hpp"
#include "zkrecipes/asio.hpp"
#include "zkrecipes/server.hpp"

// Errors as exceptions, for asio's own tokens.
namespace zkr::testing {
namespace {

using namespace std::chrono_literals;

struct asio_throwing : ::testing::Test {
  asio::io_context io;
  server zookeeper = server::start({.tick_time = 50ms}).value();
  client zk = client::connect({.hosts = zookeeper.connect_string()}).value();
  async_operations as = async(zk);
};

TEST_F(asio_throwing, future_throws) {
  EXPECT_GE(as.get("/", throwing(asio::use_future)).get().stat.num_children, 1);
  EXPECT_THROW(as.get("/nowhere", throwing(asio::use_future)).get(), node_exception);
}

TEST_F(asio_throwing, failure_is_no_success_of_a_group) {
  asio::steady_timer later(io, 20ms);
  bool over = false;
  asio::experimental::make_parallel_group(as.get("/nowhere", throwing(asio_tokens::deferred)),
                                          later.async_wait(asio_tokens::deferred))
      .async_wait(asio::experimental::wait_for_one_success(),
                  [&](const std::array<std::size_t, 2>& order, const std::exception_ptr& problem, const node&,
                      const asio::error_code& timer) {
                    over = true;
                    EXPECT_EQ(order[0], 0U);
                    EXPECT_TRUE(problem);
                    EXPECT_FALSE(timer) << "it was cancelled";
                  });
  io.run();
  EXPECT_TRUE(over);
}

}  // namespace
}  // namespace zkr::testing
