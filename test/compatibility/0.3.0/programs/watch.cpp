// watch HOSTS: follows a znode's data across reconnects and expired sessions.
#include <chrono>
#include <future>
#include <iostream>
#include <string>
#include <utility>
#include <zkrecipes/client.hpp>

using namespace std::chrono_literals;

int main(int argc, char** argv) try {
  if (argc != 2) {
    std::cerr << "usage: watch HOST:PORT[,HOST:PORT...]\n";
    return 2;
  }

  auto client = zkr::client::connect({.hosts = argv[1]}).value();
  const auto node = client.create("/example-config", "colour=blue");
  if (!node && node.error().code() != zkr::errc::node_exists) {
    std::cerr << node.error().message() << '\n';
    return 1;
  }

  std::promise<void> seen_green;
  bool done = false;
  // sample
  // The handler runs on a library thread, so it must not make blocking calls. Use the async_ functions in it.
  const zkr::subscription watching = client.watch("/example-config", [&](const zkr::node_change& change) {
    if (change.problem) {
      std::cout << "cannot be read: " << change.problem->message() << '\n';
    } else if (!change.node) {
      std::cout << "the znode does not exist\n";
    } else {
      std::cout << "version " + std::to_string(change.node->stat.version) + ": " + change.node->data + '\n';
      if (change.node->data == "colour=green" && !std::exchange(done, true)) seen_green.set_value();
    }
  });
  // end

  const auto set = client.set("/example-config", "colour=green").value();
  std::cout << "set version " + std::to_string(set.version) + '\n';
  return seen_green.get_future().wait_for(30s) == std::future_status::ready ? 0 : 1;
} catch (const std::exception& problem) {  // `watching` is destroyed by now, so its handler no longer runs
  std::cerr << problem.what() << '\n';
  return 1;
}
