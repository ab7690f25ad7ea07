#include "sweep/party.hpp"

#include <algorithm>

#include "sweep/scene.hpp"

namespace zkr::sweep {

party::party(scene& in, std::string own_name, int own_index)
    : world(in), name(std::move(own_name)), process(in.sim.add_process()), index(own_index) {}

party::~party() { forget_all(); }

// ---- Calls ----

void party::start(const operation& what, const std::vector<errc>& also_allowed) {
  forget_call();
  call_ = what;
  call_.errors.insert(call_.errors.end(), also_allowed.begin(), also_allowed.end());
  ++serial_;
  state_ = state::pending;
  has_handler_ = false;
  world.note(name, "calls " + what.name);
  what.start(*this);
}

void party::call_again(const std::vector<errc>& also_allowed) {
  auto again = call_;
  auto applied = std::exchange(again.applied, {});
  if (applied && !again.achieved) again.achieved = [applied](party& p) { return applied(p) > 0; };
  std::erase(again.errors, errc::cancelled);
  expectations_.clear();
  wait = {};
  index = 3;
  start(again, also_allowed);
}

void party::forget_call() {
  call_ = {};
  state_ = state::idle;
  most_applied_ = 0;
  achieved_ = false;
}

void party::run(const operation& what) {
  if (what.prepare) what.prepare(*this);
  start(what);
  world.require(check::completion, name + "'s " + what.name + " completes", [this] { return !is_pending(); });
  if (state_ != state::succeeded)
    world.fail(check::error, name + "'s " + what.name + " " + report_ + " without a fault");
  world.pass(scene::moment);
  forget_call();
}

handler<void> party::done() {
  has_handler_ = true;
  return [this, serial = serial_](const result<void>& end) { complete(serial, end ? nullptr : &end.error()); };
}

void party::succeed() {
  if (state_ == state::pending) complete(serial_, nullptr);
}

void party::complete(int serial, const error* problem) {
  if (serial != serial_ || state_ != state::pending) {
    return world.fail(check::completion, "a call of " + name + " completed twice");
  }
  report_ = problem == nullptr ? "returned" : "failed with " + problem->message();
  world.note(name, call_.name + " " + report_);
  if (problem == nullptr) {
    state_ = state::succeeded;
    return;
  }
  state_ = problem->outcome() == outcome::unknown ? state::unknown : state::not_applied;
  if (index == 0 && state_ == state::not_applied) world.remember(scene::call_was_not_applied);
  if (std::find(call_.errors.begin(), call_.errors.end(), problem->code()) == call_.errors.end()) {
    world.fail(check::error, name + "'s " + call_.name + " " + report_);
  }
}

// An effect counts even if another call has overwritten it since.
void party::look() {
  if (call_.applied) most_applied_ = std::max(most_applied_, call_.applied(*this));
  if (call_.achieved && !achieved_) achieved_ = call_.achieved(*this);
  const bool has_effect = call_.achieved ? achieved_ : !call_.applied || most_applied_ > 0;
  if (most_applied_ > 1) {
    world.fail(check::truth, name + "'s " + call_.name + " was applied twice");
  } else if (state_ == state::succeeded && !has_effect) {
    world.fail(check::truth, name + "'s " + call_.name + " succeeded, but the server does not show its effect");
  } else if (state_ == state::not_applied && most_applied_ > 0) {
    world.fail(check::truth, name + "'s " + call_.name + " was applied, but reported that it was not: it " + report_);
  }

  for (auto one = holdings.begin(); one != holdings.end();) {
    if (alive_ && one->what->held()) {
      ++one;
      continue;
    }
    world.note(name, "no longer holds " + one->resource);
    if (alive_) (void)one->what->release();
    one = holdings.erase(one);
  }
}

void party::expect(bool right, const std::string& what) {
  if (!right) world.fail(check::truth, name + " expected that " + what);
}

void party::eventually(std::string what, condition is_true) {
  expectations_.emplace_back(std::move(what), std::move(is_true));
}

const std::string* party::unmet() const {
  for (const auto& [what, is_true] : expectations_) {
    if (alive_ && client.session().state != session_state::closed && !is_true()) return &what;
  }
  return nullptr;
}

// ---- Possessions ----

void* party::find(const std::vector<owned>& among, const std::type_info& type) {
  const auto found = std::find_if(among.rbegin(), among.rend(), [&](const owned& one) { return *one.type == type; });
  return found == among.rend() ? nullptr : found->value.get();
}

void* party::kept(const std::type_info& type) {
  auto* const found = find(results_, type);
  if (found == nullptr) throw std::logic_error(name + " keeps no value of the type " + type.name());
  return found;
}

void party::hold(grant& what, std::string resource, double share) {
  if (what.held()) world.granted(*this, what, resource, share);
  holdings.push_back({&what, std::move(resource), share});
}

void party::let_go() {
  if (!results_.empty()) world.note(name, "lets go");
  expectations_.clear();
  holdings.clear();
  while (!results_.empty()) results_.pop_back();
}

void party::forget_all() {
  if (state_ == state::pending && !has_handler_) forget_call();
  let_go();
  while (!objects_.empty()) objects_.pop_back();
}

// ---- The process ----

void party::connect() {
  forget_all();
  client = {};
  if (!std::exchange(alive_, true)) process.restart();
  client = process
               .connect({.session_timeout = scene::session_timeout,
                         .observer = world.observer_for(name),
                         .default_acl = open_acl()})
               .value();
  world.require(check::completion, name + " connects",
                [this] { return client.session().state == session_state::connected; });
}

void party::close() {
  if (state_ == state::pending && !has_handler_) forget_call();
  client.close();
}

void party::kill() {
  world.note(name, "is killed");
  alive_ = false;
  process.crash();
}

}  // namespace zkr::sweep
