// fenced_writer HOSTS PRICE [--pause]: a leader that prints its writes as SQL. See docs/getting_started/tutorial_fencing.md.
#include <csignal>
#include <iostream>
#include <string>
#include <string_view>
#include <zkrecipes/recipes/leader_election.hpp>

int main(int argc, char** argv) try {
  const bool pauses = argc == 4 && std::string_view(argv[3]) == "--pause";
  if (argc != 3 && !pauses) {
    std::cerr << "usage: fenced_writer HOST:PORT[,HOST:PORT...] PRICE [--pause]\n";
    return 2;
  }
  const int price = std::stoi(argv[2]);
  auto client = zkr::client::connect({.hosts = argv[1]}).value();

  // sample
  zkr::leader_election election(client, {.path = "/pricing/election"});
  const zkr::leadership lead = election.campaign().value();
  const auto token = lead.fencing_token();
  std::cerr << "leading, fencing token " << token << '\n';

  if (lead.held()) {
    if (pauses) (void)std::raise(SIGSTOP);  // the worst moment for a stall: after the check, and before the write

    std::cout << "UPDATE unfenced SET price = " << price << ";\n";
    std::cout << "BEGIN; CALL check_token(" << token << "); UPDATE fenced SET price = " << price << "; COMMIT;\n";
  }
  // end
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}
