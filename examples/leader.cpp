// leader HOSTS NAME: works whenever this process is the leader, until SIGTERM or SIGINT.
#include <chrono>
#include <iostream>
#include <zkrecipes/recipes/leader_election.hpp>
#include <zkrecipes/service.hpp>

using namespace std::chrono_literals;

int main(int argc, char** argv) {
  if (argc != 3) {
    std::cerr << "usage: leader HOST:PORT[,HOST:PORT...] NAME\n";
    return 2;
  }

  // sample
  return zkr::run_service([&](const std::stop_token& stop) {  // SIGTERM fires `stop`
    auto client = zkr::client::connect({.hosts = argv[1]}, {.stop = stop}).value();
    zkr::leader_election election(client, {.path = "/example-service", .id = argv[2]});
    const auto term = [&](zkr::leadership& lead) {
      do {
        std::cout << "leading, fencing token " << lead.fencing_token() << std::endl;  // your work
      } while (lead.go_on(200ms));  // turns false before another process can be elected
    };
    return election.run(term, {.stop = stop});
  });
  // end
}
