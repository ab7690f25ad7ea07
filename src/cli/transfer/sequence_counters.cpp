#include "cli/transfer/sequence_counters.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <future>
#include <random>
#include <utility>

#include "cli/common/future_handler.hpp"
#include "cli/common/signals.hpp"
#include "cli/common/stat_text.hpp"
#include "cli/transfer/stat_pipeline.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::cli {
namespace {

constexpr std::size_t most_counter_reads = 1000;
constexpr std::size_t counter_transaction_bytes = 64 << 10;
constexpr std::int64_t most_steps_in_flight = 2000;

/// Replaces `assumed` with the real counter.
result<void> read_counters(const operations& on, std::vector<counter_goal>& goals) {
  stat_pipeline stats(on, most_counter_reads, [&](std::size_t which, const result<stat_t>& found) -> result<void> {
    if (found) goals[which].assumed = next_sequence_number(*found);
    if (!found && found.error().code() != errc::no_auth) return found.error();
    return {};
  });
  for (std::size_t i = 0; i < goals.size(); ++i) {
    if (auto asked = stats.ask(i, goals[i].path); !asked) return asked;
  }
  return stats.finish();
}

error counter_error(const std::string& path, const error& why) {
  error named(why.code(), "raise the sequence counter of", path,
              why.code() == errc::no_auth
                  ? "this needs the CREATE and DELETE permissions; authenticate with --auth, or "
                    "pass --counters skip"
                  : why.detail());
  if (why.sent()) named.set_sent(why.outcome());
  return named;
}

}  // namespace

result<void> raise_counters(operations on, std::vector<counter_goal> goals, progress& shown) {
  if (goals.empty()) return {};
  shown.begin("raised the sequence counters of", goals.size());
  if (auto read = read_counters(on, goals); !read) return read;

  struct batch {
    const counter_goal* goal;
    std::int64_t steps;
    std::future<result<std::vector<transaction_result>>> answer;
  };
  std::deque<batch> in_flight;
  std::int64_t steps_in_flight = 0;
  result<void> status;
  const auto take_first = [&] {
    batch& first = in_flight.front();
    if (const auto done = first.answer.get(); !done && status) status = counter_error(first.goal->path, done.error());
    steps_in_flight -= first.steps;
    in_flight.pop_front();
  };

  signal_source signals({SIGTERM, SIGINT, SIGHUP});
  const std::string name = fmt::format("zkr-{:08x}", std::random_device()());
  for (const counter_goal& goal : goals) {
    const std::string child = join_path(goal.path, name);
    const auto per_batch = static_cast<std::int64_t>(1 + counter_transaction_bytes / (2 * child.size() + 100));
    for (std::int64_t left = goal.next_sequence - goal.assumed; left > 0 && status;) {
      const std::int64_t steps = std::min(left, per_batch);
      transaction writes;
      for (std::int64_t i = 0; i < steps; ++i) writes.create(child).remove(child);
      on.async_commit(std::move(writes), future_handler(in_flight.emplace_back(batch{&goal, steps, {}}).answer));
      left -= steps;
      steps_in_flight += steps;
      while (steps_in_flight > most_steps_in_flight) take_first();
      if (signals.read()) status = counter_error(goal.path, error(errc::cancelled, {}, {}, "interrupted by a signal"));
    }
    shown.add();
  }
  while (!in_flight.empty()) take_first();
  return status;
}

}  // namespace zkr::cli
