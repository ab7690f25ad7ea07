// brokers HOSTS watch | brokers HOSTS register ID PORT: follows the brokers of a cluster, or is one of them.
// See docs/getting_started/tutorial_brokers.md.
#include <cstdint>
#include <future>
#include <iostream>
#include <string>
#include <utility>
#include <zkrecipes/recipes/broker_registry.hpp>

namespace {

// sample
/// Keeps a broker registered. Returns only if the registration fails or ends.
zkr::error run_broker(zkr::broker_registry& registry, std::int32_t id, std::int32_t port) {
  const zkr::broker_info info{.endpoints = {{.listener = "PLAINTEXT", .host = "127.0.0.1", .port = port}}};
  auto registered = registry.register_broker(id, info);
  if (!registered) return registered.error();
  std::cout << "broker " << id << ": registered, epoch " << registered->status().czxid << std::endl;

  // A real broker serves requests here. It must stop if another broker has taken its ID.
  std::promise<zkr::error> ended;
  bool waiting = true;
  const zkr::subscription watching = registered->observe([&](const zkr::registration_status& now) {
    if (now.presence == zkr::presence::ended && std::exchange(waiting, false)) {
      ended.set_value(now.problem.value_or(zkr::error(zkr::errc::closed)));
    }
  });
  return ended.get_future().get();
}
// end

// sample watch
/// Prints each change of the broker list. Returns only if the list cannot be read.
zkr::error watch_brokers(zkr::broker_registry& registry) {
  std::promise<zkr::error> failed;
  bool waiting = true;
  const zkr::broker_view view = registry.observe([&](const zkr::broker_change& change) {
    for (const auto& [what, broker] : change.events) {
      std::cout << "watcher: broker " << broker.id << ' ' << to_string(what) << ", epoch " << broker.epoch << std::endl;
    }
    if (change.now.problem && std::exchange(waiting, false)) failed.set_value(*change.now.problem);
  });
  return failed.get_future().get();
}
// end

}  // namespace

int main(int argc, char** argv) try {
  const bool watches = argc == 3 && std::string(argv[2]) == "watch";
  const bool registers = argc == 5 && std::string(argv[2]) == "register";
  if (!watches && !registers) {
    std::cerr << "usage: brokers HOST:PORT[,HOST:PORT...] watch\n"
                 "       brokers HOST:PORT[,HOST:PORT...] register ID PORT\n";
    return 2;
  }

  auto client = zkr::client::connect({.hosts = argv[1]}).value();
  zkr::broker_registry registry(client);
  const auto end = watches ? watch_brokers(registry) : run_broker(registry, std::stoi(argv[3]), std::stoi(argv[4]));
  std::cerr << end.message() << '\n';
  return 1;
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}
