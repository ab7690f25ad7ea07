#pragma once

#include <deque>
#include <map>
#include <string>
#include <vector>

#include "client/calls/reply.hpp"
#include "client/session/session_manager.hpp"

namespace zkr::detail {

/// Takes the place of the client core around one part, and records what the part asks for.
struct recorded_effects final : session_effects, observer {
  time_point at{std::chrono::hours(1)};
  session_info session = first_session();
  std::deque<std::shared_ptr<call>> sent;
  std::vector<std::shared_ptr<call>> sent_later;
  std::vector<error> failures;
  std::vector<errc> reported;
  std::map<core_timer, time_point> timers;
  std::vector<task> posted;
  std::string steps;  ///< One word for each effect on the transport or the session.
  task after_close;

  static session_info first_session() {
    session_info info;
    info.state = session_state::connected;
    info.id = 7;
    info.generation = info.connection = 1;
    info.timeout = std::chrono::seconds(10);
    return info;
  }
  void run_posted() {
    for (auto& work : std::exchange(posted, {})) work();
  }
  std::string take_steps() { return std::exchange(steps, {}); }
  /// Moves the time to an alarm, and clears the alarm.
  void reach(core_timer which) {
    at = timers.at(which);
    timers.erase(which);
  }
  /// Ends the oldest request of the part.
  void answer(errc code, const wire::reply& body = {}) {
    const auto one = sent.at(0);
    sent.pop_front();
    code == errc::ok ? one->succeed(body) : one->fail(error(code, one->name));
    one->deliver();
  }

  [[nodiscard]] time_point now() const noexcept override { return at; }
  [[nodiscard]] const session_info& current_session() const noexcept override { return session; }
  void for_each_in_flight(call_visitor) const override {}
  void for_each_queued(call_visitor visit) const override {
    for (const auto& one : sent) visit(*one);
  }
  void send(std::shared_ptr<call> one) override {
    one->generation = session.generation;
    sent.push_back(std::move(one));
  }
  void send_again_later(std::shared_ptr<call> one) override { sent_later.push_back(std::move(one)); }
  void call_failed(const std::shared_ptr<call>&, error why) override { failures.push_back(std::move(why)); }
  void give_up_session(errc) override { steps += "give_up "; }
  void set_timer(core_timer which, time_point due) override {
    timers.erase(which);
    if (due != no_deadline) timers[which] = due;
  }
  void set_timer_by(core_timer which, time_point due) override {
    if (!timers.contains(which) || due < timers[which]) set_timer(which, due);
  }
  void run_on(const std::shared_ptr<strand>&, task work) override { posted.push_back(std::move(work)); }
  void post(lane, task work) override { posted.push_back(std::move(work)); }
  void post_at(time_point, task) override { steps += "post_at "; }
  void afterwards(unique_function<void(observer&)> work) override {
    posted.emplace_back([this, work = std::move(work)]() mutable { work(*this); });
  }
  void on_background_error(const error& problem) override { reported.push_back(problem.code()); }

  void close_transport(credentials first, task then) override {
    steps += first.empty() ? "close " : "authenticate close ";
    after_close = std::move(then);
  }
  void check_chroot(credentials) override { steps += "check_chroot "; }
  void create_chroot() override { steps += "create_chroot "; }
  void session_connected(const transport::session_event&, bool) override { steps += "connected "; }
  void session_suspended() override { steps += "suspended "; }
  void session_ended(const error&, bool calls_go_on) override { steps += calls_go_on ? "calls_wait " : "calls_fail "; }
  void announce_session() override { steps += "announce "; }
};

/// An application's call with a fixed request.
struct fixed_call final : call {
  fixed_call(wire::request what, std::string znode) : request(std::move(what)) {
    type = wire::type_of(request);
    path = std::move(znode);
  }
  [[nodiscard]] wire::request encode() const override { return request; }
  void succeed(const wire::reply&) override {}
  void fail(error) override {}
  void deliver() override {}

  wire::request request;
};

inline const transport::reply_info from_server{1, {}, {}, 5};

}  // namespace zkr::detail
