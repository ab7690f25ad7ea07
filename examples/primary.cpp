// primary HOSTS NAME: one replica of a service that has a single primary. See docs/getting_started/tutorial_primary.md.
#include <chrono>
#include <iostream>
#include <string>
#include <thread>
#include <zkrecipes/recipes/leader_election.hpp>

using namespace std::chrono_literals;

int main(int argc, char** argv) try {
  if (argc != 3) {
    std::cerr << "usage: primary HOST:PORT[,HOST:PORT...] NAME\n";
    return 2;
  }
  const std::string name = argv[2];

  // sample
  auto client = zkr::client::connect({.hosts = argv[1]}).value();
  zkr::leader_election election(client, {.path = "/service/election", .id = name});
  std::cout << name << ": standby" << std::endl;

  // run() calls the function each time this replica is elected.
  const auto end = election.run([&](zkr::leadership& lead) {
    std::cout << name << ": primary, fencing token " << lead.fencing_token() << std::endl;
    while (lead.held()) {
      // One short step of the primary's work. The server rejects this write if the leadership has ended.
      zkr::transaction write;
      write.only_while(lead).set("/service/state", "written by " + name);
      const auto written = client.commit(std::move(write), {.stop = lead.lost()});
      if (!written && lead.held()) std::cerr << name << ": " << written.error().message() << '\n';
      std::this_thread::sleep_for(200ms);
    }
    std::cout << name << ": no longer primary" << std::endl;
  });
  // end
  std::cerr << end.error().message() << '\n';
  return 1;
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}
