// leader HOSTS: waits until this process is the leader, and does three steps of work.
#include <iostream>
#include <zkrecipes/recipes/leader_election.hpp>

int main(int argc, char** argv) try {
  if (argc != 2) {
    std::cerr << "usage: leader HOST:PORT[,HOST:PORT...]\n";
    return 2;
  }

  // sample
  auto client = zkr::client::connect({.hosts = argv[1]}).value();
  zkr::leader_election election(client, {.path = "/example-service"});

  // Wait until this process is elected. Destroying `lead` resigns.
  const zkr::leadership lead = election.campaign().value();
  std::cout << "elected, fencing token " << lead.fencing_token() << '\n';

  // held() turns false before another process can be elected. at_risk() warns earlier.
  int step = 0;
  while (lead.held() && !lead.at_risk().stop_requested()) {
    std::cout << "step " << ++step << '\n';
    if (step == 3) break;
  }
  // end
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}
