#include "exhaustive/small_world.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "recipes/support/actions_text.hpp"

namespace zkr::exhaustive {

using namespace recipes;
using kind = step::kind;

namespace {

backend::processor_options server_options() {
  backend::processor_options options;
  options.tick_time = std::chrono::milliseconds(1000);
  options.first_session_id = 0x100;
  return options;
}

std::string hex_hash(const std::string& text) {
  // FNV-1a of 64 bits, twice from different beginnings.
  std::uint64_t a = 0xcbf29ce484222325;
  std::uint64_t b = 0x9e3779b97f4a7c15;
  for (const char c : text) {
    a = (a ^ static_cast<unsigned char>(c)) * 0x100000001b3;
    b = (b ^ static_cast<unsigned char>(c)) * 0x00000100000001b3 + 0x2545f4914f6cdd1d;
  }
  return fmt::format("{:016x}{:016x}", a, b);
}

}  // namespace

bool is_fault(kind what) noexcept { return what >= kind::drop; }

std::string_view to_string(kind what) noexcept {
  constexpr std::string_view names[] = {"start",   "serve",      "deliver", "reconnect", "give", "tell_end",
                                        "release", "fire_timer", "bury",    "catch_up",  "drop", "drop_to_lagging",
                                        "expire",  "lapse",      "crash",   "cancel"};
  return names[static_cast<std::size_t>(what)];
}

std::string to_text(const step& one) { return fmt::format("{} {}", to_string(one.what), one.who); }

small_world::small_world(int contenders, const make_machine& make)
    : now_{time_point(std::chrono::hours(1)), 1'700'000'000'000}, server_(server_options(), now_) {
  all_.resize(static_cast<std::size_t>(contenders));
  for (int who = 0; who < contenders; ++who) {
    auto& one = all_[static_cast<std::size_t>(who)];
    one.algorithm = make(who);
    one.make_uuid = [who, count = 0]() mutable { return fmt::format("p{}-{}", who, ++count); };
    connect(who);
  }
}

// ---- what can happen ------------------------------------------------------------------------------------------------

std::vector<step> small_world::possible(const fault_rule& faults) const {
  const bool no_more_faults = static_cast<int>(faults_.size()) >= faults.most;
  if (no_more_faults) {
    if (const auto only = delivery_that_can_come_first()) return {*only};
  }
  std::vector<step> steps;
  const auto may = [&](kind what, std::size_t who) { steps.push_back({what, static_cast<std::uint8_t>(who)}); };
  for (std::size_t i = 0; i < all_.size(); ++i) {
    const auto& one = all_[i];
    if (!one.to_server.empty()) may(kind::serve, i);
    if (one.crashed) {
      if (session_lives(one)) may(kind::bury, i);
      continue;
    }
    if (one.finished) continue;
    if (!one.to_client.empty()) may(kind::deliver, i);
    if (!one.connected) may(kind::reconnect, i);
    // They differ in their number only: the lower ones may as well begin first.
    if (!one.started && one.connected && (i == 0 || all_[i - 1].started)) may(kind::start, i);
    if (!one.timers.empty()) may(kind::fire_timer, i);
    if (!one.held) continue;
    // The lease outlives neither the session nor a check that fails.
    const bool holds = session_lives(one) && !one.held->lapsed && check_holds(one.held->asked);
    if (!holds) {
      may(kind::tell_end, i);
    } else {
      may(one.held->given ? kind::release : kind::give, i);
    }
  }
  if (lagging_) may(kind::catch_up, 0);
  if (no_more_faults) return steps;

  const auto fault = [&](kind what, std::size_t who) {
    const bool wanted = std::find(faults.kinds.begin(), faults.kinds.end(), what) != faults.kinds.end();
    const bool had = std::find(faults_.begin(), faults_.end(), what) != faults_.end();
    if (wanted && !had) may(what, who);
  };
  for (std::size_t i = 0; i < all_.size(); ++i) {
    const auto& one = all_[i];
    if (one.finished || one.crashed || !one.started) continue;
    if (one.connected) fault(kind::drop, i);
    if (one.connected && !lagging_) fault(kind::drop_to_lagging, i);
    if (session_lives(one)) fault(kind::expire, i);
    if (one.held && one.held->given && !one.held->lapsed) fault(kind::lapse, i);
    fault(kind::crash, i);
    if (!one.cancelled && !one.was_given) fault(kind::cancel, i);
  }
  return steps;
}

/// A delivery that commutes with whatever else can happen, and that no rule looks at: then every history has another one
/// with the same end in which it comes first, and the others need not be visited (partial-order reduction). So it is where
/// no fault can strike any more, and the contender has no grant and no timer: nobody else tells its machine anything, and
/// what the server and the others do meanwhile only adds to the end of its queue.
std::optional<step> small_world::delivery_that_can_come_first() const {
  for (std::size_t i = 0; i < all_.size(); ++i) {
    const auto& one = all_[i];
    if (one.connected && one.started && !one.finished && !one.held && one.timers.empty() && !one.to_client.empty()) {
      return step{kind::deliver, static_cast<std::uint8_t>(i)};
    }
  }
  return std::nullopt;
}

void small_world::perform(const step& next) {
  const int who = next.who;
  auto& one = all_.at(next.who);
  if (keeps_notes_) note("-- " + exhaustive::to_text(next));
  if (is_fault(next.what)) faults_.push_back(next.what);
  switch (next.what) {
    case kind::start:
      one.started = true;
      tell(who, recipes::start{}, "start");
      break;
    case kind::serve: serve(who); break;
    case kind::deliver: deliver(who); break;
    case kind::reconnect: reconnect(who); break;
    case kind::give: give(who); break;
    case kind::tell_end: tell_end(who); break;
    case kind::release:
      one.held->lapsed = true;  // held() is false from here on
      tell(who, recipes::release{}, "release");
      break;
    case kind::fire_timer: {
      const auto which = one.timers.front();
      one.timers.erase(one.timers.begin());
      tell(who, timer_fired{which}, fmt::format("timer {}", which));
      break;
    }
    case kind::catch_up:
      server_.end_lag();
      lagging_ = false;
      collect();
      break;
    case kind::drop: lose_connection(who); break;
    case kind::drop_to_lagging:
      seen_by_lagging_ = nodes_text();
      server_.begin_lag();
      lagging_ = true;
      lose_connection(who);
      break;
    case kind::expire:
    case kind::bury:
      if (one.held) one.held->lapsed = true;
      server_.expire(one.session, now_);
      collect();
      break;
    case kind::lapse: one.held->lapsed = true; break;
    case kind::crash:
      one.crashed = true;
      one.held.reset();
      one.connected = false;
      one.to_client.clear();
      break;
    case kind::cancel:
      one.cancelled = true;
      tell(who, recipes::cancel{}, "cancel");
      break;
  }
}

void small_world::check_end() {
  for (std::size_t i = 0; i < all_.size(); ++i) {
    if (!all_[i].finished && !all_[i].crashed) fail(fmt::format("{} waits for ever", i));
  }
  if (server_.state().nodes().ephemerals() != 0) fail("a node is left behind");
}

// ---- machines -------------------------------------------------------------------------------------------------------

void small_world::tell(int who, const event& what, const std::string& text) {
  auto& one = all_.at(static_cast<std::size_t>(who));
  if (one.finished || one.crashed) return;
  if (keeps_notes_) note(fmt::format("{} <- {}", who, text));
  one.past = hex_hash(one.past + text + owner_label(one.session));
  context with{.session_id = one.session, .make_uuid = &one.make_uuid};
  actions out;
  one.algorithm->on(what, with, out);
  for (const auto& wanted : out) {
    if (one.finished) return fail("an action after finish");
    if (keeps_notes_) note(fmt::format("{} -> {}", who, recipes::testing::to_text(wanted)));
    perform(who, wanted);
  }
}

void small_world::perform(int who, const action& what) {
  auto& one = all_.at(static_cast<std::size_t>(who));
  if (const auto* asked = std::get_if<request>(&what)) {
    send(one, {.which = asked->tag, .what = asked->operation});
  } else if (const auto* timer = std::get_if<start_timer>(&what)) {
    one.timers.push_back(timer->tag);
  } else if (const auto* stopped = std::get_if<stop_timer>(&what)) {
    std::erase(one.timers, stopped->tag);
  } else if (const auto* wanted = std::get_if<take_grant>(&what)) {
    if (one.held || one.was_given) return fail("a second grant");
    one.held = grant{*wanted};
  } else if (std::holds_alternative<end_grant>(what)) {
    one.held.reset();
  } else if (const auto* said = std::get_if<emit_action>(&what)) {
    if (said->what == emit_report || said->what == emit_adopted || said->what == emit_disowned) return;
    if (std::exchange(one.verdict, true)) fail("two verdicts");
    if (said->what == emit_failed && one.was_given) fail("`failed` after a grant");
    if (said->what == emit_failed && !one.cancelled) fail("`failed` though nobody gave up");
    if (said->what == emit_released && !one.was_given) fail("`released` without a grant");
  } else if (std::holds_alternative<finish>(what)) {
    if (!one.verdict) fail("the end without a word");
    if (!server_.state().nodes().ephemerals_of(one.session).empty()) fail("the end with a node left behind");
    one.finished = true;
    one.held.reset();
    one.to_client.clear();
  }
}

void small_world::give(int who) {
  auto& one = all_.at(static_cast<std::size_t>(who));
  const auto& asked = one.held->asked;
  const auto* node = server_.state().nodes().find(asked.path);
  if (node == nullptr) return fail("a grant without a node");
  if (node->owner != one.session) return fail("a grant for a node of another session");
  if (node->czxid != asked.fencing_token) return fail("a token that is not the node's");
  for (const auto& other : all_) {
    if (other.held && other.held->given && !other.held->lapsed) return fail("two holders");
  }
  if (asked.fencing_token <= last_token_) return fail("a token that does not grow");
  last_token_ = asked.fencing_token;
  one.held->given = one.was_given = true;
  tell(who, grant_given{}, "grant_given");
}

void small_world::tell_end(int who) {
  auto& one = all_.at(static_cast<std::size_t>(who));
  one.held.reset();
  tell(who, grant_ended{error(errc::ownership_lost)}, "grant_ended");
}

bool small_world::check_holds(const take_grant& asked) const {
  const auto* node = server_.state().nodes().find(asked.check_path);
  return node != nullptr && (asked.check_version == any_version || asked.check_version == node->version);
}

bool small_world::session_lives(const contender& one) const { return server_.sessions().find(one.session) != nullptr; }

// ---- books ----------------------------------------------------------------------------------------------------------

void small_world::note(std::string line) { notes_.push_back(std::move(line)); }

void small_world::fail(const std::string& rule) {
  if (broken_.empty()) broken_ = rule;
}

}  // namespace zkr::exhaustive
