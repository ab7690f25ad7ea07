// broker_registry HOSTS ID: registers a broker as Kafka does, and lists the registered brokers.
#include <chrono>
#include <iostream>
#include <zkrecipes/recipes/broker_registry.hpp>

using namespace std::chrono_literals;

int main(int argc, char** argv) try {
  if (argc != 3) {
    std::cerr << "usage: broker_registry HOST:PORT[,HOST:PORT...] ID\n";
    return 2;
  }

  auto client = zkr::client::connect({.hosts = argv[1]}).value();
  zkr::broker_registry registry(client);

  zkr::broker_info here;
  here.endpoints = {{.listener = "PLAINTEXT", .host = "10.0.0.7", .port = 9092}};
  // Fails with node_exists if another live broker has this ID.
  const zkr::registration registered = registry.register_broker(std::stoi(argv[2]), here, {.timeout = 1min}).value();
  const auto now = registered.status();
  std::cout << "broker " << argv[2] << ", epoch " << now.czxid << ", registered " << now.generation << " times\n";

  // sample
  const auto brokers = registry.brokers().value();
  for (const auto& one : brokers) {
    const auto& endpoint = one.info.endpoints.front();
    std::cout << "broker " << one.id << " at " << endpoint.host << ':' << endpoint.port << '\n';
  }
  // end
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}
