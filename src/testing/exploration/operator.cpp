#include "testing/exploration/operator.hpp"

#include <algorithm>
#include <limits>

#include "kit/lock_break.hpp"
#include "testing/exploration/random_source.hpp"

namespace zkr::testing {

exploration_schedule with_operator(exploration_schedule drawn) {
  random_source random(~drawn.world.seed);
  const auto timeout = drawn.session_timeout;
  if (random.one_in(2)) drawn.world.first_server_id = 126 + static_cast<std::int32_t>(random.below(122));
  if (random.one_in(4)) {
    drawn.world.first_sequence = std::numeric_limits<std::int32_t>::max() - static_cast<std::int32_t>(random.below(12));
  }
  // A lease needs a session timeout of somewhat more than two ticks (exploration_bounds::least_ticks).
  const auto shortest = std::chrono::ceil<std::chrono::milliseconds>(drawn.world.tick_time * 5 / 2);
  // The session timeout must also leave time for lease renewals, which take six messages each. `for_network` is the shortest
  // timeout that does so. The slowest network needs the full `timeout`.
  const auto for_network = std::min<duration>(timeout, 50 * drawn.world.most_latency);
  if (drawn.world.servers > 1 && timeout > shortest && !random.one_in(3)) {
    for (std::size_t i = 0; i < drawn.world.servers; ++i) {
      const auto extra = random.one_in(2) ? timeout - shortest : random.until(timeout - shortest);
      drawn.longest_sessions.push_back(
          std::max<duration>(for_network, shortest + std::chrono::floor<std::chrono::milliseconds>(extra)));
    }
  }
  const auto breaks = drawn.steps.empty() ? 0 : 1 + random.below(4);
  for (std::size_t i = 0; i < breaks; ++i) {
    // `zkr break` runs shortly after a random step, so that it coincides with that step's fault.
    const auto near = drawn.steps[random.below(drawn.steps.size())].at;
    operator_break one{.at = near + random.of_any_size(timeout), .whom = random.below(drawn.contenders)};
    one.forced = random.one_in(3);
    one.ignored = random.one_in(4);
    if (random.one_in(4)) one.dies_after = duration(1) + random.of_any_size(timeout * 2);
    if (random.one_in(3)) one.lost_reply = 1 + random.below(6);
    drawn.breaks.push_back(one);
  }
  std::stable_sort(drawn.breaks.begin(), drawn.breaks.end(), [](const auto& a, const auto& b) { return a.at < b.at; });
  return drawn;
}

void simulated_operator::act(const std::vector<contender*>& contenders) {
  for (auto& run : runs_) {
    if (run.ended || world_.now() < run.dies_at) continue;
    run.ended = true;
    run.process->crash();
  }
  if (next_ == schedule_.breaks.size() || into_.elapsed() < schedule_.breaks[next_].at) return;
  std::vector<const contender*> holders;
  std::copy_if(contenders.begin(), contenders.end(), std::back_inserter(holders),
               [](const contender* one) { return !one->znode().empty(); });
  const auto& what = schedule_.breaks[next_++];
  if (!holders.empty()) start(what, *holders[what.whom % holders.size()]);
}

bool simulated_operator::is_done() {
  next_ = schedule_.breaks.size();
  return std::all_of(runs_.begin(), runs_.end(), [](const tool_run& run) { return run.ended; });
}

void simulated_operator::start(const operator_break& what, const contender& holder) {
  auto& process = world_.add_process();
  auto& run =
      runs_.emplace_back(tool_run{&process, process.connect({.session_timeout = std::chrono::hours(24)}).value()});
  if (what.dies_after > duration::zero()) run.dies_at = world_.now() + what.dies_after;
  if (what.lost_reply != 0) world_.lose_next_reply(process, what.lost_reply - 1);

  // `zkr break` knows only the maximum session timeout of the server that it happens to connect to.
  detail::break_request request{.path = holder.znode(),
                                .longest_session = [&run] { return run.connection.session().timeout; }};
  if (holder.guard() != request.path) {
    request.epoch_path = holder.guard();
  } else if (what.ignored) {
    // `zkr break` asks the holder to release by writing a mark into the holder's znode. Overwrite the first such mark at
    // once, as Curator's Revoker might, so that the holder misses the request.
    request.on_asked = [&run, path = request.path] { run.connection.async_set(path, "__REVOKE__", any_version, {}); };
  }
  if (what.forced) request.lease = schedule_.session_timeout;

  const auto number = static_cast<std::int64_t>(runs_.size());
  const auto note = [this, number, whom = holder.number()](history_entry::kind kind, std::string_view word, errc code) {
    into_.note(kind, whom, number, static_cast<std::int64_t>(code), word);
  };
  note(history_entry::kind::asked, what.forced ? "zkr break --lease" : "zkr break", errc::ok);
  detail::async_break(run.connection, std::move(request),
                      [this, &run, note](const result<detail::break_result>& outcome) {
                        run.ended = true;
                        const bool refused = outcome && *outcome == detail::break_result::unanswered;
                        if (outcome && !refused) ++successes_;
                        note(history_entry::kind::answered, refused ? "unanswered zkr break" : "zkr break",
                             outcome ? errc::ok : outcome.error().code());
                      });
}

}  // namespace zkr::testing
