#include "client/session/session_manager.hpp"

#include <gtest/gtest.h>

#include "client/core/shutdown.hpp"
#include "client/session/session_listeners.hpp"
#include "unit/client/recorded_effects.hpp"

namespace zkr::detail::session_manager_test {

using namespace std::chrono_literals;
using kind = transport::session_event::kind;

struct rig {
  explicit rig(client_options given = {.hosts = "a"}) : options(std::move(given)) { open(); }
  /// Returns the session that the transport asks for.
  std::int64_t open() {
    const auto planned = course.plan_transport();
    course.on_transport_made(planned, {});
    out.steps.clear();
    return planned.session_id;
  }
  std::string report(kind what, std::int64_t session = 7) {
    course.on_event({.what = what, .connection = 1, .at = out.at, .session_id = session, .session_timeout = 10s});
    return out.take_steps();
  }

  recorded_effects out;
  client_options options;
  session_manager course{out, options};
};

TEST(session_manager, calls_wait_only_for_a_first_session_that_can_still_come) {
  for (const bool was_connected : {false, true}) {
    for (const auto policy : {session_loss::reopen, session_loss::stay_closed}) {
      for (const auto end : {kind::expired, kind::auth_failed}) {
        rig at({.hosts = "a", .on_session_loss = policy});
        if (was_connected) at.report(kind::connected);
        const bool waits = !was_connected && policy == session_loss::reopen && end == kind::expired;
        EXPECT_EQ(at.report(end), waits ? "close calls_wait announce " : "close calls_fail announce ");
        const bool has_session_to_close = was_connected && end == kind::auth_failed;
        EXPECT_EQ(at.out.timers.contains(core_timer::reopen), policy == session_loss::reopen || has_session_to_close);
      }
    }
  }
}

TEST(session_manager, closes_an_abandoned_session_before_it_uses_the_next) {
  rig at;
  at.report(kind::connected);
  EXPECT_EQ(at.report(kind::disconnected), "suspended announce ");
  at.out.reach(core_timer::session_loss);
  at.course.end(errc::timed_out);
  EXPECT_EQ(at.open(), 0) << "a probe comes first";
  EXPECT_EQ(at.report(kind::connected, 8), "close ");
  EXPECT_EQ(at.open(), 7);
  EXPECT_TRUE(at.out.timers.contains(core_timer::attempt));
  EXPECT_EQ(at.report(kind::connected), "close ");
  EXPECT_FALSE(at.out.timers.contains(core_timer::attempt));
  at.out.after_close();
  EXPECT_EQ(at.open(), 7) << "only the next attempt shows whether the session is gone";
  EXPECT_EQ(at.report(kind::expired), "close ");
  EXPECT_EQ(at.open(), 0);
  EXPECT_EQ(at.report(kind::connected, 9), "connected announce ");
}

TEST(session_manager, uses_a_session_only_once_its_chroot_exists) {
  rig at({.hosts = "a/app", .chroot = missing_chroot::create});
  EXPECT_EQ(at.report(kind::connected), "check_chroot ");
  at.course.on_chroot_checked(errc::throttled);
  at.out.reach(core_timer::chroot_check);
  at.course.on_chroot_checked(errc::no_node);
  EXPECT_FALSE(at.course.has_session());
  at.course.on_chroot_created({});
  EXPECT_EQ(at.out.steps, "create_chroot connected announce ");
  ASSERT_EQ(at.out.sent.size(), 1U);
  EXPECT_EQ(at.out.sent[0]->type, wire::opcode::sync) << "a server that lags would report the chroot as missing";
  EXPECT_TRUE(at.out.sent[0]->urgent);
}

TEST(session_manager, gives_up_a_session_whose_write_barrier_is_not_committed) {
  rig at;
  at.report(kind::connected);
  at.course.on_watch_event();
  at.course.on_reply({1, {}, {}, 0});  // The reply to credentials has no zxid.
  at.report(kind::disconnected);
  at.report(kind::connected);
  ASSERT_TRUE(at.course.awaits_barrier());
  at.out.answer(errc::not_read_only);
  EXPECT_EQ(at.out.take_steps(), "close calls_fail announce ");
  EXPECT_FALSE(at.course.awaits_barrier());
  at.out.run_posted();
  EXPECT_EQ(at.out.reported, std::vector{errc::not_read_only});
}

TEST(session_listeners, an_owner_lives_until_its_listener_has_received_closed) {
  struct listener final : session_listener {
    explicit listener(std::vector<session_state>& into) : seen(into) {}
    void on_session(const session_info& info, errc) override { seen.push_back(info.state); }
    std::vector<session_state>& seen;
  };
  recorded_effects out;
  session_listeners all(out);
  std::vector<session_state> seen;
  auto one = std::make_shared<listener>(seen);
  all.add(one, one);
  const std::weak_ptr weak = std::exchange(one, nullptr);
  all.announce({.state = session_state::closed});
  out.run_posted();
  EXPECT_EQ(seen, (std::vector{session_state::connected, session_state::closed}));
  EXPECT_TRUE(weak.expired());
}

TEST(shutdown_state, delays_a_close_only_for_work_that_the_servers_can_still_store) {
  const time_point now{1h};
  shutdown_state state;
  EXPECT_FALSE(state.has_to_store(now));
  const auto first = state.add_work([] {});
  const auto second = state.add_work({});
  EXPECT_TRUE(state.expect_reply_by(now));
  EXPECT_FALSE(state.expect_reply_by(now + 1s));
  EXPECT_FALSE(state.has_to_store(now));
  state.on_reply();
  ASSERT_TRUE(state.has_to_store(now));
  state.enter(shutdown_phase::storing, now);
  EXPECT_TRUE(state.take_close_callbacks().at(0));
  EXPECT_FALSE(state.finish_work(first));
  EXPECT_FALSE(state.has_stored());
  EXPECT_FALSE(state.finish_work(second));
  EXPECT_TRUE(state.has_stored());
  state.enter(shutdown_phase::closing, now + 1s);
  EXPECT_FALSE(state.has_stored());
  EXPECT_EQ(state.began(), now);
}

}  // namespace zkr::detail::session_manager_test
