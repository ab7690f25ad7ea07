#include "cli/transfer/node_removal.hpp"

#include <deque>
#include <future>

#include "cli/common/future_handler.hpp"
#include "cli/common/signals.hpp"
#include "cli/common/stat_text.hpp"

namespace zkr::cli {
namespace {

constexpr std::size_t most_looks = 200;
constexpr std::size_t most_removals = 1000;

template <typename T>
struct request {
  const doomed_node* which;
  std::future<result<T>> answer;
};

bool is_as_seen(const doomed_node& one, const stat_t& now) noexcept {
  return now.mzxid == one.mzxid && now.version == one.version && now.aversion == one.aversion &&
         next_sequence_number(now) == one.next_sequence;
}

}  // namespace

// Each node is removed as soon as it has been looked at. ZooKeeper itself compares no more than the version, which begins anew
// with a node that was made again: that moment is left to chance.
removal_report remove_nodes(const client& with, const std::vector<doomed_node>& nodes, progress& shown) {
  operations on = with;
  removal_report report;
  std::deque<request<stat_t>> looks;
  std::deque<request<void>> removals;
  const auto leave = [&report](const doomed_node& one) {
    if (report.left++ == 0) report.first_left = one.path;
  };
  const auto take_removal = [&] {
    const auto done = removals.front().answer.get();
    const doomed_node& one = *removals.front().which;
    removals.pop_front();
    shown.add();
    if (!done && done.error().outcome() == outcome::unknown) ++report.unknown;
    if (done) {
      ++report.removed;
    } else if (done.error().code() == errc::not_empty || done.error().code() == errc::bad_version) {
      leave(one);
    } else if (done.error().code() != errc::no_node && !report.failure) {
      report.failure = done.error();
    }
  };
  const auto remove = [&](const doomed_node& one) {
    if (removals.size() == most_removals) take_removal();
    if (report.failure) return;
    removals.push_back({&one, {}});
    on.async_remove(one.path, one.version, future_handler(removals.back().answer));
  };
  const auto take_look = [&] {
    const auto now = looks.front().answer.get();
    const doomed_node& one = *looks.front().which;
    looks.pop_front();
    if (now && is_as_seen(one, *now)) {
      remove(one);
    } else if (now) {
      leave(one);
    } else if (now.error().code() != errc::no_node && !report.failure) {
      report.failure = now.error();
    }
  };

  signal_source signals({SIGTERM, SIGINT, SIGHUP});
  for (auto one = nodes.rbegin(); one != nodes.rend() && !report.failure; ++one) {
    if (signals.read()) report.failure = error(errc::cancelled, "remove", {}, "interrupted by a signal");
    if (one->mzxid == 0) {
      remove(*one);
      continue;
    }
    if (looks.size() == most_looks) take_look();
    looks.push_back({&*one, {}});
    on.async_exists(one->path, future_handler(looks.back().answer));
  }
  while (!looks.empty()) take_look();
  while (!removals.empty()) take_removal();
  return report;
}

}  // namespace zkr::cli
