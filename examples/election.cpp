// election HOSTS: the processes that run this program take turns as the leader.
#include <chrono>
#include <iostream>
#include <zkrecipes/recipes/leader_election.hpp>
#include <zkrecipes/tree.hpp>

using namespace std::chrono_literals;

int main(int argc, char** argv) try {
  if (argc != 2) {
    std::cerr << "usage: election HOST:PORT[,HOST:PORT...]\n";
    return 2;
  }

  auto client = zkr::client::connect({.hosts = argv[1]}).value();
  // sample
  zkr::leader_election election(client, {.path = "/example-election", .id = "example"});
  zkr::leadership lead = election.campaign({.timeout = 1min}).value();
  std::cout << "leading, fencing token " << lead.fencing_token() << '\n';

  zkr::ensure_path(client, "/example-state").value();
  for (int step = 1; step <= 3 && lead.go_on(); ++step) {
    zkr::transaction write;
    write.only_while(lead).set("/example-state", "step " + std::to_string(step));
    client.commit(std::move(write)).value();  // throws if the term has ended
  }
  lead.resign().value();  // the destructor also resigns
  // end
  std::cout << "done\n";
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}
