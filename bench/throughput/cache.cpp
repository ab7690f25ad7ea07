// A tree in memory, for bench/cache: calls until it is complete, then waits for the end of standard input.
//
//   cache HOSTS PATH [EXCLUDE]     with EXCLUDE by one-shot watches; prints the seconds that it took, the nodes, and the memory that came with it; a line of JSON

#include <fmt/format.h>
#include <malloc.h>

#include <chrono>
#include <fstream>
#include <iostream>

#include "zkrecipes/recipes/tree_cache.hpp"

namespace {

std::size_t resident_kb() {
  std::ifstream status("/proc/self/status");
  std::size_t kb = 0;
  for (std::string word; status >> word;) {
    if (word == "VmRSS:") status >> kb;
  }
  return kb;
}

std::size_t live_kb() { return mallinfo2().uordblks / 1024; }

std::size_t count(const zkr::cached_node& of) {
  std::size_t all = 1;
  for (const auto& child : of.children) all += count(*child);
  return all;
}

}  // namespace

int main(int argc, char** words) {
  auto zk = zkr::client::connect({.hosts = words[1], .session_timeout = std::chrono::seconds(30)}).value();
  const auto resident = resident_kb();
  const auto live = live_kb();
  const auto began = std::chrono::steady_clock::now();
  const std::vector<std::string> exclude(words + 3, words + argc);
  zkr::tree_cache cache(zk, {.path = words[2], .exclude = exclude, .max_nodes = 1'000'000});
  cache.start({.timeout = std::chrono::minutes(10)}).value();
  const std::chrono::duration<double> took = std::chrono::steady_clock::now() - began;
  const auto snapshot = cache.snapshot();
  fmt::print("{{\"seconds\": {:.3f}, \"nodes\": {}, \"resident_kb\": {}, \"live_kb\": {}}}\n", took.count(),
             count(*snapshot->root), resident_kb() - resident, live_kb() - live);
  std::fflush(stdout);
  std::cin.get();
}
