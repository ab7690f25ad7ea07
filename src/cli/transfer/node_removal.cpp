#include "cli/transfer/node_removal.hpp"

#include <deque>
#include <future>

#include "cli/common/future_handler.hpp"
#include "cli/common/signals.hpp"

namespace zkr::cli {

removal_report remove_nodes(operations on, const std::vector<std::string>& paths, progress& shown) {
  constexpr std::size_t most_removals = 1000;
  removal_report report;
  std::deque<std::future<result<void>>> removals;
  const auto take_removal = [&] {
    const auto done = removals.front().get();
    removals.pop_front();
    shown.add();
    if (!done && done.error().outcome() == outcome::unknown) ++report.unknown;
    if (done) {
      ++report.removed;
    } else if (done.error().code() == errc::not_empty) {
      if (report.first_left.empty()) report.first_left = done.error().path();
    } else if (done.error().code() != errc::no_node && !report.failure) {
      report.failure = done.error();
    }
  };

  signal_source signals({SIGTERM, SIGINT, SIGHUP});
  for (auto path = paths.rbegin(); path != paths.rend(); ++path) {
    if (removals.size() == most_removals) take_removal();
    if (signals.read()) report.failure = error(errc::cancelled, "remove", {}, "interrupted by a signal");
    if (report.failure) break;
    on.async_remove(*path, any_version, future_handler(removals.emplace_back()));
  }
  while (!removals.empty()) take_removal();
  return report;
}

}  // namespace zkr::cli
