#include "client/watch/watch_registry.hpp"

#include <gtest/gtest.h>

#include "unit/client/recorded_effects.hpp"

namespace zkr::detail::watch_registry_test {

using events = std::vector<watch_event_type>;

struct registered_watches : ::testing::Test {
  /// Sets a watch on /a, and returns the one-shot watch that the server gets.
  transport::watch_mode watch(wire::opcode by = wire::opcode::get_data) {
    const auto one = std::make_shared<fixed_call>(wire::exists_request{.path = "/a"}, "/a");
    one->type = by;
    one->has_watch = true;
    one->whole_tree = by == wire::opcode::add_watch;
    one->watch = [this, kept = captured](const watch_event& event) { seen.push_back(event.type); };
    one->watch_where = std::make_shared<strand>(nullptr, nullptr);
    one->watch_owner = owner;
    const auto mode = watches.on_sending(*one);
    EXPECT_EQ(watches.on_reply(one, {errc::ok, {}, from_server}), errc::ok);
    return mode;
  }
  events delivered() {
    out.run_posted();
    return std::exchange(seen, {});
  }
  /// Returns the zxid after which the registry asks for missed events.
  std::int64_t reconnect(std::int64_t last_zxid, errc answer) {
    watches.disconnected();
    ++out.session.connection;
    watches.set_again(last_zxid);
    const auto since = std::get<wire::set_watches_request>(out.sent.at(0)->encode()).relative_zxid;
    out.answer(answer);
    return since;
  }

  recorded_effects out;
  strand inner{nullptr, nullptr};
  watch_registry watches{out, inner, 0, {}};
  std::shared_ptr<int> owner = std::make_shared<int>();
  std::shared_ptr<int> captured = std::make_shared<int>();
  events seen;
};

TEST_F(registered_watches, each_fires_once_with_its_event_or_with_the_end_of_the_session) {
  watch();
  watch(wire::opcode::get_children2);
  for (int i = 0; i < 2; ++i) watches.on_event({wire::event_type::data_changed, "/a", 1, out.at});
  watches.end_all(watch_event_type::closed);
  EXPECT_EQ(delivered(), (events{watch_event_type::data_changed, watch_event_type::closed}));
}

TEST_F(registered_watches, an_interrupted_registration_keeps_its_zxid) {
  watch();
  EXPECT_EQ(reconnect(10, errc::connection_loss), 10);
  EXPECT_EQ(reconnect(20, errc::throttled), 10);
  EXPECT_EQ(out.sent_later.size(), 1U);
  EXPECT_EQ(reconnect(30, errc::ok), 10);
  EXPECT_EQ(out.steps, "");
  EXPECT_EQ(reconnect(40, errc::no_auth), 40);
  EXPECT_EQ(out.steps, "give_up ");
  out.run_posted();
  EXPECT_EQ(out.reported, std::vector{errc::no_auth});
}

TEST_F(registered_watches, a_poll_finds_a_withheld_event) {
  watch();
  for (int i = 0; i < 4; ++i) {
    EXPECT_TRUE(out.sent.empty());
    out.reach(core_timer::watch_poll);
    watches.on_poll_timer();
  }
  out.answer(errc::no_node);
  EXPECT_EQ(delivered(), events{watch_event_type::removed});
}

TEST_F(registered_watches, a_recursive_watch_serves_only_the_data_watches_of_its_root) {
  watch(wire::opcode::add_watch);
  EXPECT_EQ(watch(), transport::watch_mode::none);
  EXPECT_EQ(watch(wire::opcode::get_children2), transport::watch_mode::one_shot);
  watches.on_event({wire::event_type::created, "/a/b/c", 1, out.at});
  EXPECT_EQ(delivered(), events{watch_event_type::created});
}

TEST_F(registered_watches, a_watch_without_an_owner_is_removed_and_destroyed_outside_the_lock) {
  for (const bool at_once : {true, false}) {
    watch();
    owner = std::make_shared<int>();
    at_once ? watches.clean_up("/a") : watches.on_cleanup_timer(false);
    EXPECT_EQ(out.sent.at(0)->type, wire::opcode::remove_watches);
    out.answer(errc::ok);
    EXPECT_EQ(captured.use_count(), 2);
    EXPECT_EQ(delivered(), events{});
    EXPECT_EQ(captured.use_count(), 1);
  }
}

}  // namespace zkr::detail::watch_registry_test
