// config HOSTS: tracks a number in a znode, and ignores invalid values.
#include <chrono>
#include <future>
#include <iostream>
#include <zkrecipes/recipes/config_value.hpp>

using namespace std::chrono_literals;

int main(int argc, char** argv) try {
  if (argc != 2) {
    std::cerr << "usage: config HOST:PORT[,HOST:PORT...]\n";
    return 2;
  }

  auto client = zkr::client::connect({.hosts = argv[1]}).value();
  // sample
  zkr::config_value<int> limit(client, {.path = "/example-limit",
                                        .parse = zkr::config_number<int>(1, 1000),  // or your own parser
                                        .fallback = 10});
  limit.start().value();
  std::cout << "limit " << *limit.value() << '\n';  // thread-safe, and never waits
  // end

  // If the parser rejects a value, the handler gets the error and the last valid value stays in effect.
  std::promise<void> seen_error, seen_200;
  int seen = 0;
  const zkr::subscription watching = limit.observe([&](const zkr::config_snapshot<int>& now) {
    const bool is_rejected = now.problem && now.problem->code() != zkr::errc::no_node;
    if (seen == 0 && is_rejected) {
      ++seen;
      seen_error.set_value();
    } else if (seen == 1 && !now.problem) {
      ++seen;
      seen_200.set_value();
    }
  });
  const auto created = client.create("/example-limit", "many");
  if (!created && created.error().code() == zkr::errc::node_exists) client.set("/example-limit", "many").value();
  if (seen_error.get_future().wait_for(30s) != std::future_status::ready) return 1;
  client.set("/example-limit", "200").value();
  if (seen_200.get_future().wait_for(30s) != std::future_status::ready) return 1;
  std::cout << "limit " << *limit.value() << '\n';
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}
