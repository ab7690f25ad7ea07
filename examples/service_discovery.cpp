// service_discovery HOSTS PORT: registers an instance of a service, and then picks an instance to call.
#include <chrono>
#include <iostream>
#include <zkrecipes/recipes/service_discovery.hpp>

using namespace std::chrono_literals;

int main(int argc, char** argv) try {
  if (argc != 3) {
    std::cerr << "usage: service_discovery HOST:PORT[,HOST:PORT...] PORT\n";
    return 2;
  }

  auto client = zkr::client::connect({.hosts = argv[1]}).value();
  zkr::service_discovery services(client, {.base_path = "/example-services"});
  const zkr::service_registration here =
      services.register_service({.name = "shop", .address = "10.0.0.7", .port = std::stoi(argv[2])}, {.timeout = 1min})
          .value();

  // sample
  zkr::service_provider shops = services.provide("shop").value();  // keeps a live list of the instances
  if (const auto shop = shops.pick()) {                            // needs no request
    std::cout << "use " << shop->instance.address << ':' << shop->instance.port.value_or(80) << '\n';
  }
  // end
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}
