#include "testing/exploration/participant.hpp"

#include <algorithm>
#include <utility>

#include "client/core/access.hpp"
#include "kit/settled_write.hpp"
#include "testing/exploration/words.hpp"
#include "zkrecipes/recipes/machine.hpp"
#include "zkrecipes/session.hpp"
#include "zkrecipes/testing/transitions.hpp"

namespace zkr::testing {
namespace {

using std::string_view;

string_view outcome_of(const error& problem) {
  switch (recipes::classify(problem)) {
    case recipes::trouble::in_doubt: return "in_doubt";
    case recipes::trouble::again: return "again";
    case recipes::trouble::over: return "over";
    case recipes::trouble::refused: break;
  }
  return to_string(problem.code());
}

/// An event's name and its optional outcome.
struct words {
  string_view event;
  string_view outcome = {};
};

struct wording {
  string_view answered;

  words operator()(const recipes::start&) const { return {"start"}; }
  words operator()(const recipes::reply& it) const {
    return {answered, it.value ? "ok" : outcome_of(it.value.error())};
  }
  words operator()(const recipes::watch_fired& it) const { return {"watch_fired", to_string(it.type)}; }
  words operator()(const recipes::timer_fired&) const { return {"timer_fired"}; }
  words operator()(const recipes::suspended&) const { return {"suspended"}; }
  words operator()(const recipes::reconnected&) const { return {"reconnected"}; }
  words operator()(const recipes::session_over&) const { return {"session_over"}; }
  words operator()(const recipes::session_begun&) const { return {"session_begun"}; }
  words operator()(const recipes::grant_given&) const { return {"grant_given"}; }
  words operator()(const recipes::grant_ended& it) const {
    return {"grant_ended", recipes::is_retryable_loss(it.why) ? "lapsed" : "impossible"};
  }
  words operator()(const recipes::cancel&) const { return {"cancel"}; }
  words operator()(const recipes::release& it) const {
    return {"release", it.what == recipes::release_of::exclusivity ? "exclusivity" : ""};
  }
  words operator()(const recipes::shut_down&) const { return {"shut_down"}; }
};

/// Describes a recipe's step in the terms of PROTOCOL.md.
transition in_words(const recipes::machine_step& step) {
  const auto said = std::visit(wording{step.answered}, step.what);
  return {"recipe", step.from, said.event, said.outcome, step.to};
}

transition in_words(session_state from, const session_info& to) {
  return {"session", to_string(from), "session", to_string(to.cause), to_string(to.state)};
}

}  // namespace

/// Records the transitions of the session and of the recipes' state machines.
class participant::listener final : public zkr::observer {
 public:
  explicit listener(participant& of) : of_(of) {}
  void on_session(const session_info& session) override {
    if (session.state == of_.session_) return;
    if (of_.session_ != session_state::closed) of_.into_.transitions.add(in_words(of_.session_, session));
    of_.session_ = session.state;
    of_.into_.note(history_entry::kind::session, of_.number_, static_cast<std::int64_t>(session.state));
    if (session.state == session_state::suspended) disconnected_at_ = of_.into_.elapsed();
    if (session.state == session_state::lost) of_.demand_cause("session");
  }
  void on_machine_step(const recipes::machine_step& step) override {
    of_.into_.transitions.add(in_words(step));
    const auto* const ended = std::get_if<recipes::grant_ended>(&step.what);
    if (ended == nullptr || ended->why.detail() != detail::lease_keeper::lapsed_message) return;
    if (!of_.into_.faults.explain_early_loss(of_.number_, holds_since_, disconnected_at_, of_.into_.elapsed()))
      of_.demand_cause("lease");
  }
  void on_grant(std::string_view /*path*/, std::int64_t /*fencing_token*/, bool given) override {
    if (given && grants_ == 0) holds_since_ = of_.into_.elapsed();
    grants_ += given ? 1 : -1;
  }

 private:
  participant& of_;
  int grants_ = 0;
  duration holds_since_{};
  duration disconnected_at_{};
};

participant::participant(const exploration_schedule& schedule, simulation& world, recorder& into, std::size_t number)
    : schedule_(schedule),
      world_(world),
      into_(into),
      number_(number),
      process_(world.add_process()),
      listener_(std::make_shared<listener>(*this)) {
  const auto rate = clock_rate(schedule, number);
  if (rate != 1.0) process_.set_clock_rate(rate);
  (void)open();
}

void participant::demand_cause(const std::string& lost) {
  if (into_.faults.explain_loss(number_, into_.elapsed())) return;
  into_.judge().broken("every loss has a cause",
                       name_of(number_) + " lost its " + lost + ", and no fault explains that");
}

std::size_t participant::begin() {
  tasks_.push_back(into_.judge().began());
  return tasks_.back();
}

time_point participant::end_of(duration wait) const {
  const auto stretched = static_cast<double>(wait.count()) / std::min(1.0, clock_rate(schedule_, number_));
  return into_.now() + duration(static_cast<std::int64_t>(stretched));
}

bool participant::open() {
  if (dead_ || !closed_) return false;
  client_options options = schedule_.clients;
  options.session_timeout = schedule_.session_timeout;
  options.observer = listener_;
  if (!schedule_.world.users.empty()) options.login = schedule_.world.users.front();
  if (!schedule_.world.super_user.empty()) options.auth = {{"digest", schedule_.world.super_user}};
  const bool was_given_credentials = !schedule_.world.users.empty() || !schedule_.world.super_user.empty();
  if (was_given_credentials && options.default_acl.empty()) options.default_acl = open_acl();
  if (const auto left = into_.tickets.extract(number_)) options.resume = left.mapped();
  client_ = process_.connect(std::move(options)).value();
  client_.adopt_session();
  closed_ = false;
  return true;
}

bool participant::close() {
  if (!able()) return false;
  closed_ = true;
  client_.close();
  wind_down();
  return true;
}

bool participant::crash() {
  if (dead_) return false;
  dead_ = true;
  process_.crash();
  for (const auto one : tasks_) into_.judge().forgive(one);
  return true;
}

bool participant::pause() {
  if (dead_) return false;
  if (pauses_++ == 0) process_.pause();
  return true;
}

bool participant::resume() {
  if (dead_ || pauses_ == 0) return false;
  if (--pauses_ > 0) return true;
  excuse();
  process_.resume();
  return true;
}

void participant::look_for_session() {
  if (dead_ || closed_) return;
  const auto id = client_.session().id;
  if (id == 0 || world_.has_session(id)) return;
  gone_ = id;
  // The guarantees in docs/recipes/promises.md assume that a client finds out when a server shortens its session timeout. If
  // this client did not find out, the run has broken that assumption, and the recipe is not at fault.
  const auto shortened = world_.shortened_timeout(id);
  if (shortened && *shortened < client_.session().timeout && client_access::lease_in_force(client_)) {
    into_.judge().leave_assumptions();
  }
}

void participant::trace_lease() {
  const auto& world = schedule_.world;
  if (!world.observer_masters || world.observers == 0 || dead_ || closed_) return;
  server_ = process_.server().value_or(server_);
  const auto end = client_access::lease_end(client_);
  const auto before = std::exchange(lease_end_, end);
  // `covered_until_` follows only the lease renewals that went through a voting server. A session's first lease is an
  // exception, because the ZooKeeper leader itself creates the session, even for a client of an observer.
  const auto session = client_.session().id;
  const bool is_first = std::exchange(leased_session_, session) != session;
  const bool is_voter = server_ + world.observers < world.servers;
  if (is_first || before == time_point::min() || (end > before && is_voter)) covered_until_ = end;
}

bool participant::has_excused_lease() const {
  return gone_ != 0 && client_access::lease_in_force(client_) &&
         !client_access::lease_in_force(client_, covered_until_);
}

void participant::look_at_lease() {
  trace_lease();
  // The restore of a snapshot can bring an expired session back.
  if (gone_ != 0 && (dead_ || closed_ || client_.session().id != gone_ || world_.has_session(gone_))) gone_ = 0;
  if (gone_ != 0 && client_access::lease_in_force(client_, covered_until_)) into_.judge().outlived();
}

}  // namespace zkr::testing
