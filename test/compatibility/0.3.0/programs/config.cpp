// config HOSTS: tracks a number in a znode, and ignores invalid values.
#include <chrono>
#include <future>
#include <iostream>
#include <string>
#include <utility>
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
  std::promise<void> seen_200;
  bool done = false;
  const zkr::subscription watching = limit.observe([&](const zkr::config_snapshot<int>& now) {
    if (*now.value == 200 && !std::exchange(done, true)) seen_200.set_value();
  });
  for (const std::string data : {"many", "200"}) {
    const auto created = client.create("/example-limit", data);
    if (!created && created.error().code() == zkr::errc::node_exists) client.set("/example-limit", data).value();
  }
  if (seen_200.get_future().wait_for(30s) != std::future_status::ready) return 1;
  std::cout << "limit " << *limit.value() << '\n';
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}
