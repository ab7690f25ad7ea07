// election HOSTS: the processes that run this program take turns as the leader.
#include <chrono>
#include <iostream>
#include <zkrecipes/recipes/leader_election.hpp>

using namespace std::chrono_literals;

int main(int argc, char** argv) try {
  if (argc != 2) {
    std::cerr << "usage: election HOST:PORT[,HOST:PORT...]\n";
    return 2;
  }

  auto client = zkr::client::connect({.hosts = argv[1]}).value();
  const auto state = client.create("/example-state");
  if (!state && state.error().code() != zkr::errc::node_exists) {
    std::cerr << state.error().message() << '\n';
    return 1;
  }

  // sample
  zkr::leader_election election(client, {.path = "/example-election", .id = "example"});
  zkr::leadership lead = election.campaign({.timeout = 1min}).value();  // waits until this process is elected
  std::cout << "leading, fencing token " << lead.fencing_token() << '\n';

  // Work in short steps. go_on() is cheap, and turns false before another process can be elected.
  int step = 0;
  while (lead.go_on()) {
    if (++step > 3) break;
    // The process may be paused between the check and the write. With only_while(), the server rejects the write if
    // this process is no longer the leader.
    zkr::transaction write;
    write.only_while(lead).set("/example-state", "step " + std::to_string(step));
    const auto written = client.commit(std::move(write));
    if (!written) {
      std::cerr << written.error().message() << '\n';
      return 1;
    }
  }
  lead.resign().value();  // the destructor also resigns, but does not wait for the server
  // end
  std::cout << "done\n";
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}
