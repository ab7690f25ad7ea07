// A holder for sharing_test.py. Argument: HOST:PORT. Each line of input is PATH RECIPE [OWN_PATTERN [EXTRA_PATTERN]].
#include <iostream>
#include <sstream>
#include <zkrecipes/recipes/leader_election.hpp>
#include <zkrecipes/recipes/mutex.hpp>
#include <zkrecipes/recipes/shared_mutex.hpp>

namespace {

void hold(const zkr::grant& /*held*/) {
  std::cout << "holds" << std::endl;
  std::cin.ignore();
}

}  // namespace

int main(int argc, char** argv) try {
  if (argc != 2) return 2;
  const auto client = zkr::client::connect({.hosts = argv[1]}).value();
  for (std::string line; std::getline(std::cin, line);) {
    std::istringstream words(line);
    std::string path;
    std::string recipe;
    std::string own;
    words >> path >> recipe >> own;
    std::vector<std::string> extra;
    for (std::string one; words >> one;) extra.push_back(one);
    if (recipe == "mutex") {
      hold(zkr::mutex(client, {.path = path, .extra_lock_patterns = extra, .own_lock_pattern = own}).acquire().value());
    } else if (recipe == "leader_election") {
      hold(zkr::leader_election(client, {.path = path, .extra_lock_patterns = extra, .own_lock_pattern = own})
               .campaign()
               .value());
    } else {
      zkr::shared_mutex lock(client, {.path = path});
      hold((recipe == "shared_mutex" ? lock.acquire() : lock.acquire_shared()).value());
    }
  }
  return 0;
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}
