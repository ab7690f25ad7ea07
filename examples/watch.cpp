// watch HOSTS: follows a znode's data across reconnects and expired sessions.
#include <atomic>
#include <chrono>
#include <iostream>
#include <string>
#include <thread>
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

  // sample
  std::atomic<bool> green = false;  // the handler runs on a library thread
  const zkr::subscription watching = client.watch("/example-config", [&](const zkr::node_change& change) {
    if (change.problem) {
      std::cout << "cannot be read: " << change.problem->message() << '\n';
    } else if (!change.node) {
      std::cout << "the znode does not exist\n";
    } else {
      std::cout << "version " + std::to_string(change.node->stat.version) + ": " + change.node->data + '\n';
      green = change.node->data == "colour=green";
    }
  });
  // end

  const auto set = client.set("/example-config", "colour=green").value();
  std::cout << "set version " + std::to_string(set.version) + '\n';
  for (auto waited = 0ms; waited < 30s; waited += 10ms) {
    if (green) return 0;
    std::this_thread::sleep_for(10ms);
  }
  return 1;
} catch (const std::exception& problem) {  // `watching` is destroyed by now, so its handler no longer runs
  std::cerr << problem.what() << '\n';
  return 1;
}
