#include "testing/exploration/meeting_faults.hpp"

namespace zkr::testing {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// The time that messages and wakeups take. Faults that end within this time of each other appear to end together.
constexpr duration moment = milliseconds(8);

class author {
 public:
  author(dice& random, exploration_schedule& into) : random_(random), into_(into), timeout_(into.session_timeout) {}

  void write() {
    for (std::size_t i = 0; i < into_.contenders; ++i) add(random_.until(milliseconds(300)), step_kind::acquire, i);
    if (random_.one_in(32)) return in_peace();
    const auto profile = random_.below(4);
    auto at = duration(seconds(1)) + random_.until(seconds(1));
    for (int i = 0; i < 3; ++i) {
      if (into_.spectator) add(at + random_.until(timeout_), step_kind::cancel_watch, 0);
      const auto end = profile == 0 ? deposed_leader(at) : profile == 1 ? reconnects(at) : ends_together(at);
      at = end + timeout_ + random_.until(timeout_);
    }
  }

 private:
  void add(duration at, step_kind kind, std::size_t whom, duration span = {}, std::size_t count = 0) {
    into_.steps.push_back({.at = at, .kind = kind, .whom = whom, .span = span, .count = count});
  }
  std::size_t anybody() { return random_.below(into_.contenders); }
  std::size_t somebody() { return random_.one_in(2) ? step::holder : anybody(); }
  [[nodiscard]] duration patience() const { return static_cast<int>(into_.world.sync_limit) * into_.world.tick_time; }

  /// Adds a random step that causes a transaction.
  void some_traffic(duration at) {
    switch (random_.below(8)) {
      case 0: return add(at, step_kind::release, step::holder);
      case 1: return add(at, step_kind::withdraw, anybody());
      case 2:
      case 3: return add(at, step_kind::acquire, anybody());
      default: return add(at, step_kind::write, random_.one_in(4) ? anybody() : step::holder);
    }
  }

  /// A schedule without faults, which checks the cost of a handoff.
  void in_peace() {
    auto at = duration(seconds(2));
    for (int i = 0; i < 12; ++i) {
      add(at + random_.until(milliseconds(200)), step_kind::release, step::holder);
      const auto next = anybody();  // drawn separately, because the evaluation order of arguments is unspecified
      add(at + random_.until(milliseconds(200)), step_kind::acquire, next);
      at += milliseconds(200);
    }
  }

  /// Servers, links and processes stall at different times, and all resume at the same moment, when sessions are about
  /// to expire. The requests that were sent meanwhile then race with the expiry of their sessions.
  duration ends_together(duration begin) {
    const auto length = timeout_ / 2 + random_.until(timeout_ * 3 / 4);
    const auto end = begin + length;
    const auto who = somebody();
    const std::array parts = {std::pair(step_kind::stall_server, step::leader),
                              std::pair(step_kind::stall_server, step::home),
                              std::pair(step_kind::cut_servers, step::home), std::pair(step_kind::cut, who),
                              std::pair(step_kind::pause, who)};
    const auto which = 1 + random_.below((std::uint64_t{1} << parts.size()) - 1);
    for (std::size_t i = 0; i < parts.size(); ++i) {
      if ((which >> i & 1U) == 0) continue;
      const auto from = begin + (random_.one_in(2) ? random_.until(moment) : random_.until(length * 3 / 4));
      const auto late = random_.one_in(4) ? random_.until(into_.world.tick_time / 2) : random_.until(moment);
      add(from, parts.at(i).first, parts.at(i).second, end + late - from);
    }
    const auto during = random_.below(8);
    for (std::size_t i = 0; i < during; ++i) some_traffic(begin + random_.until(length));
    const auto behind = random_.below(8);
    for (std::size_t i = 0; i < behind; ++i) some_traffic(end - moment + random_.until(3 * moment));
    return end;
  }

  /// A leader has been replaced without knowing it, and clients can reach only that server. The leader is partitioned,
  /// stalls before it would have stepped down, and resumes when the new leader may have expired sessions.
  duration deposed_leader(duration begin) {
    const auto tick = into_.world.tick_time;
    const auto goes_on = begin + patience() + timeout_ + random_.until(tick + tick / 2);
    const auto last = goes_on + timeout_;
    for (std::size_t i = 0; i < into_.contenders; ++i) {
      if (!random_.one_in(4)) add(begin - random_.until(timeout_), step_kind::strand, i, last - begin);
    }
    add(begin, step_kind::isolate_server, step::leader, last - begin);
    const auto stops = begin + patience() - tick + random_.until(2 * tick);
    add(stops, step_kind::stall_server, step::leader, goes_on - stops);
    for (auto left = random_.below(6); left > 0; --left) some_traffic(begin + random_.until(goes_on - begin));
    return last;
  }

  /// Connections drop one after another while servers lag. A request from an earlier connection is then applied while
  /// the next connection waits for a different one.
  duration reconnects(duration begin) {
    const auto length = timeout_ * 2;
    for (std::size_t i = 0; i < into_.world.servers; ++i) {
      if (random_.one_in(2)) add(begin, step_kind::lag_server, i, length, 10 + random_.below(400));
    }
    const auto who = somebody();
    auto at = begin;
    const auto count = 4 + random_.below(8);
    for (std::size_t i = 0; i < count; ++i) {
      at += random_.one_in(3) ? random_.until(moment) : random_.until(timeout_ / 8);
      switch (random_.below(6)) {
        case 0: add(at, step_kind::drop, who); break;
        case 1: add(at, step_kind::lose_request, who, {}, random_.below(3)); break;
        case 2: add(at, step_kind::lose_reply, who, {}, random_.below(3)); break;
        default: some_traffic(at); break;
      }
    }
    return begin + length;
  }

  dice& random_;
  exploration_schedule& into_;
  const duration timeout_;
};

}  // namespace

void draw_meeting_faults(dice& random, exploration_schedule& into) {
  into.world.servers = 3;
  // A lease needs many messages within T.
  into.world.most_latency = milliseconds(2 + static_cast<int>(random.below(8)));
  const auto ticks = 2 + random.below(3);
  into.session_timeout = static_cast<int>(ticks) * into.world.tick_time;
  // Let the ensemble tolerate a server that is silent for longer than T. docs/design/leases.md does not forbid that.
  if (random.one_in(2)) into.world.sync_limit = ticks + 1 + random.below(ticks);
  into.spectator = random.one_in(2);
  author(random, into).write();
}

}  // namespace zkr::testing
