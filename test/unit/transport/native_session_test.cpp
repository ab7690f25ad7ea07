#include <gmock/gmock.h>

#include <mutex>
#include <optional>

#include "support/eventually.hpp"
#include "unit/transport/scripted_server.hpp"
#include "unit/transport/transport_fixture.hpp"

// What only a session of ours does, with real sockets.
namespace zkr::transport {
namespace {

using ::testing::ElementsAre;
using kind = session_event::kind;

class native_session_test : public transport_test {
 protected:
  native_session_test() { maker = make_native_transport_with; }
};

TEST_F(native_session_test, a_login_may_be_answered_ahead_of_an_earlier_request) {
  std::mutex mutex;
  std::optional<std::int32_t> earlier;
  scripted_server server({.handshake = {},
                          .request =
                              [&](auto& on, const wire::decoded_request& request) {
                                const std::scoped_lock lock(mutex);
                                if (request.header.type == wire::opcode::auth) {
                                  on.send(reply_frame(request.header.xid, wire::empty_reply(), 0));
                                  on.send(reply_frame(earlier.value(), wire::empty_reply()));
                                } else {
                                  earlier = request.header.xid;
                                }
                              },
                          .receive_buffer = 0});
  ASSERT_TRUE(open(server.address()));
  ASSERT_TRUE(sink.wait_connected());
  ASSERT_EQ(tested->submit(1, wire::remove_request{"/a"}, watch_mode::none), errc::ok);
  ASSERT_EQ(tested->submit(2, wire::auth_request{0, "digest", "u:p"}, watch_mode::none), errc::ok);
  EXPECT_EQ(sink.reply(2)->code, errc::ok);
  EXPECT_EQ(sink.reply(1)->code, errc::ok);
  close();
  EXPECT_THAT(sink.kinds(), ElementsAre(kind::connected));
}

TEST_F(native_session_test, tries_the_server_that_it_has_left_last_even_after_the_list_has_changed) {
  scripted_server left;
  scripted_server other;
  ASSERT_TRUE(open(left.address()));
  ASSERT_TRUE(sink.wait_connected());
  ASSERT_TRUE(tested->set_servers(other.address() + "," + left.address()));
  ASSERT_TRUE(tested->leave_server());
  ASSERT_TRUE(sink.wait([](auto& all) { return all.kinds().size() >= 3; }));
  EXPECT_EQ(left.connections(), 1);
  EXPECT_EQ(other.connections(), 1);
  close();
}

// What counts on the server is what it is sent.
TEST_F(native_session_test, pings_though_it_hears_events_all_the_time) {
  scripted_server server;
  options.session_timeout = 600ms;
  ASSERT_TRUE(open(server.address()));
  ASSERT_TRUE(sink.wait_connected());
  const auto limit = clock.now() + patience();
  while (server.pings() == 0 && clock.now() < limit) {
    const auto before = sink.watches().size();
    server.send(event_frame(wire::event_type::data_changed, "/a"));
    ASSERT_TRUE(sink.wait([&](auto& all) { return all.watches().size() > before; }));
  }
  EXPECT_GT(server.pings(), 0);
  close();
}

TEST_F(native_session_test, finds_the_last_good_server_behind_silent_ones_while_the_session_lives) {
  scripted_server first;
  const reserved_port silent[4];
  scripted_server last;
  std::string hosts = first.address();
  for (const auto& one : silent) {
    one.listen();
    hosts += "," + one.address();
  }
  options.session_timeout = 1200ms * testing::time_factor();
  options.handshake_timeout = options.session_timeout / 3;
  ASSERT_TRUE(open(hosts + "," + last.address()));
  ASSERT_TRUE(sink.wait_connected());
  first.cut();
  ASSERT_TRUE(sink.wait_connected(2));
  close();
  const auto sessions = sink.sessions();
  EXPECT_LT(sessions[2].at - sessions[1].at, options.session_timeout);
  EXPECT_EQ(last.connections(), 1);
}

TEST_F(native_session_test, a_holder_leaves_a_server_that_stalls_during_sasl_authentication) {
  const scripted_server stalled(mute());
  const scripted_server next(mute());
  options.login = {"ann", "secret"};
  sink.has_lease = true;
  ASSERT_TRUE(open(stalled.address() + "," + next.address()));
  EXPECT_TRUE(testing::eventually([&] { return stalled.requests() > 0 && next.requests() > 0; }));
  EXPECT_EQ(stalled.pings(), 0);
  close();
}

TEST_F(native_session_test, pauses_before_a_server_that_closes_each_connection_after_the_handshake) {
  scripted_server server;
  options.session_timeout = 3s;
  sink.during_session([&](const session_event& event) {
    if (event.what == kind::connected) server.cut();
  });
  ASSERT_TRUE(open(server.address()));
  ASSERT_TRUE(sink.wait_connected(8));
  sink.during_session({});
  const auto sessions = sink.sessions();
  // The first comes at once, each of the others after 25 ms at least.
  EXPECT_GE(sessions[14].at - sessions[0].at, 6 * 25ms);
}

}  // namespace
}  // namespace zkr::transport
