// coroutine_election HOSTS: an asio service that works while it leads, follows a setting, and stops on SIGTERM.
#include <chrono>
#include <exception>
#include <iostream>
#include <stop_token>
#include <utility>
#include <zkrecipes/asio.hpp>
#include <zkrecipes/recipes/config_value.hpp>
#include <zkrecipes/recipes/leader_election.hpp>
#include <zkrecipes/service.hpp>
#include <zkrecipes/timer.hpp>

// Include asio after the standard library; see docs/client/asio.md.
#include <asio/bind_executor.hpp>
#include <asio/co_spawn.hpp>
#include <asio/io_context.hpp>
#include <asio/use_awaitable.hpp>

using namespace std::chrono_literals;

// sample
// The work of one term. When the coroutine ends, it destroys `lead`, which resigns.
asio::awaitable<void> work(zkr::leadership lead, const zkr::timer& timer, const zkr::config_value<int>& batch) {
  const auto wait_for = zkr::async(timer, &zkr::timer::async_wait_for);
  while (lead.go_on()) {
    std::cout << "batch of " << *batch.value() << ", fencing token " << lead.fencing_token() << std::endl;
    // at_risk() cancels the wait when the lease runs low, the leadership is lost, or the service stops.
    const auto waited = co_await wait_for(200ms, asio::use_awaitable, {.stop = lead.at_risk()});
    if (!waited) break;
  }
  std::cout << "no longer leading" << std::endl;
}

zkr::result<void> serve(const char* hosts, const std::stop_token& stop) {
  asio::io_context io;  // must outlive the client, whose threads post to it
  auto client = zkr::client::connect({.hosts = hosts}, {.stop = stop}).value();
  zkr::config_value<int> batch(client, {.path = "/example-batch", .parse = zkr::config_number(1, 99), .fallback = 10});
  batch.start({.stop = stop}).value();
  zkr::leader_election election(client, {.path = "/example-sender"});
  const zkr::timer timer(client);

  // async_run campaigns again after each term. After a stop, it completes as soon as no term is running.
  const auto on_elected = [&](zkr::leadership lead) {
    asio::co_spawn(io, work(std::move(lead), timer, batch), [](const std::exception_ptr& thrown) {
      if (thrown) std::rethrow_exception(thrown);
    });
  };
  zkr::result<void> end;
  const auto run = zkr::async(election, &zkr::leader_election::async_run);
  run(on_elected, asio::bind_executor(io, [&](const zkr::result<void>& why) { end = why; }), {.stop = stop});
  io.run();  // returns after a stop, and passes exceptions on
  return end;
}
// end

int main(int argc, char** argv) {
  if (argc != 2) {
    std::cerr << "usage: coroutine_election HOST:PORT[,HOST:PORT...]\n";
    return 2;
  }
  return zkr::run_service([&](const std::stop_token& stop) { return serve(argv[1], stop); });
}
