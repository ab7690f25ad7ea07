// A tree in memory, for bench/cache: calls until it is complete, then waits for the end of standard input.
//
//   cache HOSTS PATH [EXCLUDE]     with EXCLUDE by one-shot watches; prints the seconds that it took, the nodes, and the memory that came with it; a line of JSON
//
// After a line on standard input, it prints the 99th percentile of the lag of the changes since the load, for bench/cache --busy.

#include <fmt/format.h>
#include <malloc.h>

#include <chrono>
#include <fstream>
#include <iostream>
#include <numeric>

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

/// Counts each changed znode by its age in milliseconds. The data starts with the time of the write, and the tree keeps its shape.
void count_lags(const zkr::cached_node& was, const zkr::cached_node& is, std::vector<std::size_t>& lags) {
  if (&was == &is) return;
  if (was.node != is.node) {
    const std::chrono::nanoseconds written(std::atoll(is.node->data.c_str()));
    const auto lag = (std::chrono::steady_clock::now().time_since_epoch() - written) / std::chrono::milliseconds(1);
    ++lags[std::min(static_cast<std::size_t>(lag), lags.size() - 1)];
  }
  for (std::size_t i = 0; i < is.children.size(); ++i) count_lags(*was.children.at(i), *is.children[i], lags);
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
  auto snapshot = cache.snapshot();
  fmt::print("{{\"seconds\": {:.3f}, \"nodes\": {}, \"resident_kb\": {}, \"live_kb\": {}}}\n", took.count(),
             count(*snapshot->root), resident_kb() - resident, live_kb() - live);
  std::fflush(stdout);
  std::vector<std::size_t> lags(60'000);
  auto watching = cache.observe([&lags, last = snapshot->root](const zkr::tree_snapshot& now) mutable {
    count_lags(*std::exchange(last, now.root), *now.root, lags);
  });
  snapshot = nullptr;
  std::cin.get();
  watching = {};
  std::partial_sum(lags.begin(), lags.end(), lags.begin());
  fmt::print("{}\n", std::lower_bound(lags.begin(), lags.end(), lags.back() * 99 / 100) - lags.begin());
}
