// A leader that loads a tree_cache over its own connection, for bench/slow-link. All options have their defaults.
//
// For each line "HOSTS ELECTION TREE LIMIT_SECONDS" on standard input, it starts a new client and prints a line of JSON.

#include <fmt/format.h>

#include <chrono>
#include <cstdio>
#include <iostream>
#include <string>

#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/recipes/tree_cache.hpp"

int main() try {
  int limit = 0;
  for (std::string hosts, path, tree; std::cin >> hosts >> path >> tree >> limit;) {
    auto client = zkr::client::connect({.hosts = hosts, .session_timeout = std::chrono::seconds(20)}).value();
    zkr::leader_election election(client, {.path = path});
    const auto leadership = election.campaign({.timeout = std::chrono::minutes(1)}).value();
    const auto at_risk = leadership.at_risk();

    const auto began = std::chrono::steady_clock::now();
    zkr::tree_cache cache(client, {.path = tree});
    const auto loaded = cache.start({.timeout = std::chrono::seconds(limit)});
    const std::chrono::duration<double> took = std::chrono::steady_clock::now() - began;
    if (!loaded && loaded.error().code() != zkr::errc::timed_out) loaded.value();

    const auto snapshot = cache.snapshot();
    fmt::print("{{\"seconds\": {:.3f}, \"znodes\": {}, \"interrupted\": {}, \"leads\": {}, \"connections\": {}}}\n",
               took.count(), loaded ? snapshot->root->children.size() + 1 : 0, at_risk.stop_requested(),
               leadership.held(), client.session().connection);
    std::fflush(stdout);
  }
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}
