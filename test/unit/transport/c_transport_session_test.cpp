#include <gmock/gmock.h>

#include <future>

#include "unit/transport/observed.hpp"
#include "unit/transport/scripted_server.hpp"
#include "unit/transport/transport_fixture.hpp"

// Connections, sessions and events, with servers that do what the test wants.
namespace zkr::transport {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using kind = session_event::kind;

class c_transport_session : public transport_test {};

TEST_F(c_transport_session, can_do_what_it_says) {
  tested = made(sink);
  const auto can = tested->supported_features();
  EXPECT_TRUE(can.rearms_watches && can.resends_auth && can.can_leave_server);
  EXPECT_FALSE(can.persistent_watches || can.tls || can.sasl || can.multi_read || can.exact_zxid ||
               can.times_handshake);
}

// The library would free what it never allocated: an operation's path that it has not come to.
TEST_F(c_transport_session, refuses_a_transaction_once_the_library_knows_that_the_session_is_over) {
  scripted_server server(forgetting_sessions());
  std::promise<void> told;
  sink.during_session([&, go_on = told.get_future().share()](const session_event& event) {
    if (event.what == kind::disconnected) go_on.wait();
  });
  ASSERT_TRUE(open(server.address()));
  ASSERT_TRUE(sink.wait_connected());
  server.cut();
  std::uint64_t number = 0;
  EXPECT_TRUE(testing::eventually(
      [&] { return tested->submit(++number, wire::exists_request{"/a"}, watch_mode::none) == errc::invalid_state; }));
  const wire::multi_request both{{wire::check_request{"/a/path/of/its/own", 0}, wire::check_request{"/b", 0},
                                  wire::remove_request{"/another/path/of/its/own", 0}}};
  EXPECT_EQ(tested->submit(++number, both, watch_mode::none), errc::invalid_state);
  told.set_value();
  EXPECT_TRUE(sink.wait([](auto& all) { return all.count(kind::expired) > 0; }));
}

TEST_F(c_transport_session, numbers_connections_and_bounds_when_handshakes_were_sent) {
  std::atomic<int> seen{0};
  scripted_server server({.handshake = {}, .request = [&](auto& on, const wire::decoded_request& request) {
                            ++seen;
                            on.send(reply_frame(request.header.xid, wire::stat_reply()));
                          }});
  ASSERT_TRUE(open(server.address()));
  ASSERT_TRUE(sink.wait_connected());
  const auto first = ask(wire::exists_request{"/a"});
  server.cut();
  ASSERT_TRUE(sink.wait_connected(2));
  const auto second = ask(wire::exists_request{"/a"});
  close();
  EXPECT_EQ(first.info.connection, 1U);
  EXPECT_EQ(second.info.connection, 2U);
  EXPECT_THAT(sink.kinds(), ElementsAre(kind::connected, kind::disconnected, kind::connected));
  EXPECT_EQ(sink.sessions()[1].connection, 1U);
  const auto again = sink.sessions()[2];
  EXPECT_EQ(again.connection, 2U);
  EXPECT_TRUE(again.resumed);
  EXPECT_EQ(again.session_id, scripted_server::session_id);
  // Certainly before the loss, and not long before.
  EXPECT_EQ(again.handshake_submitted, first.info.submitted);
  EXPECT_LE(first.info.submitted, first.info.received);
}

TEST_F(c_transport_session, does_not_spin_while_no_server_lives) {
  const reserved_port dead;
  options.session_timeout = 6s;  // 100 ms between two rounds
  const auto begin = clock.now();
  ASSERT_TRUE(open(dead.address() + "," + dead.address()));
  ASSERT_TRUE(sink.wait([](auto& all) { return all.lines().size() >= 6; }));
  EXPECT_GE(clock.now() - begin, 150ms);
}

TEST_F(c_transport_session, leaves_a_server_that_accepts_and_never_answers) {
  const reserved_port mute;
  mute.listen();
  scripted_server server;
  options.session_timeout = 60s;  // the library's own limit is 40 s
  options.handshake_timeout = 200ms;
  ASSERT_TRUE(open(mute.address() + "," + server.address()));
  // Requests do not wait for ever either.
  ASSERT_EQ(tested->submit(1001, wire::exists_request{"/a"}, watch_mode::none), errc::ok);
  ASSERT_TRUE(sink.wait_connected());
  const auto lost = sink.reply(1001);
  EXPECT_EQ(lost->code, errc::connection_loss);
  EXPECT_EQ(lost->info.connection, 0U);
  EXPECT_EQ(ask(wire::remove_request{"/a"}).code, errc::ok);
  close();
  EXPECT_THAT(sink.kinds(), ElementsAre(kind::connected));
  EXPECT_FALSE(sink.sessions().front().resumed);
  EXPECT_EQ(sink.sessions().front().connection, 1U);
}

TEST_F(c_transport_session, tries_again_and_again_until_a_mute_server_answers) {
  std::atomic<bool> mute{true};
  scripted_server server(
      {.handshake = [&](auto& on, const wire::connect_request& asked) -> std::optional<wire::connect_reply> {
         std::string ignored;
         if (mute && on.receive_frame(ignored)) return std::nullopt;
         return wire::connect_reply{0, asked.timeout_ms, 9, scripted_server::password, false};
       },
       .request = {},
       .receive_buffer = 0});
  options.session_timeout = 60s;
  options.handshake_timeout = 50ms;
  ASSERT_TRUE(open(server.address()));
  // Each attempt that was given up leaves a line.
  ASSERT_TRUE(sink.wait([&](auto& all) { return all.lines().size() >= 4; }));
  mute = false;
  ASSERT_TRUE(sink.wait_connected());
  close();
  EXPECT_GE(server.connections(), 4);
  EXPECT_THAT(sink.kinds(), ElementsAre(kind::connected));
}

TEST_F(c_transport_session, delivers_watch_events_and_no_session_event_among_them) {
  scripted_server server({.handshake = {}, .request = [](auto& on, const wire::decoded_request& request) {
                            on.send(reply_frame(request.header.xid, wire::stat_reply()));
                          }});
  ASSERT_TRUE(open(server.address()));
  ASSERT_TRUE(sink.wait_connected());
  EXPECT_EQ(ask(wire::exists_request{"/a"}, watch_mode::one_shot).code, errc::ok);
  EXPECT_EQ(ask(wire::exists_request{"/b"}, watch_mode::one_shot).code, errc::ok);
  EXPECT_EQ(ask(wire::exists_request{"/c"}, watch_mode::none).code, errc::ok);
  server.send(event_frame(wire::event_type::data_changed, "/a"));
  server.send(event_frame(wire::event_type::removed, "/b"));
  server.send(event_frame(wire::event_type::removed, "/c"));  // nobody asked for it
  ASSERT_TRUE(sink.wait([](auto& all) { return all.watches().size() >= 2; }));
  EXPECT_EQ(ask(wire::exists_request{"/d"}).code, errc::ok);  // all earlier events are through
  close();
  ASSERT_EQ(sink.watches().size(), 2U);
  EXPECT_EQ(sink.watches()[0].type, wire::event_type::data_changed);
  EXPECT_EQ(sink.watches()[0].path, "/a");
  EXPECT_EQ(sink.watches()[0].connection, 1U);
  EXPECT_EQ(sink.watches()[1].type, wire::event_type::removed);
  EXPECT_EQ(sink.watches()[1].path, "/b");
  EXPECT_THAT(sink.kinds(), ElementsAre(kind::connected));
}

TEST_F(c_transport_session, rearms_watches_and_repeats_credentials_on_the_next_connection) {
  std::mutex mutex;
  std::vector<wire::opcode> seen;
  std::vector<std::string> watched;
  scripted_server server({.handshake = {}, .request = [&](auto& on, const wire::decoded_request& request) {
                            const std::scoped_lock lock(mutex);
                            seen.push_back(request.header.type);
                            if (const auto* set = std::get_if<wire::set_watches_request>(&request.body)) {
                              for (const auto path : set->data) watched.emplace_back(path);
                            }
                            if (request.header.type == wire::opcode::exists) {
                              return on.send(reply_frame(request.header.xid, wire::stat_reply()));
                            }
                            on.send(reply_frame(request.header.xid, wire::empty_reply()));
                          }});
  ASSERT_TRUE(open(server.address()));
  ASSERT_TRUE(sink.wait_connected());
  EXPECT_EQ(ask(wire::auth_request{0, "digest", "user:secret"}).code, errc::ok);
  EXPECT_EQ(ask(wire::exists_request{"/a"}, watch_mode::one_shot).code, errc::ok);
  server.cut();
  ASSERT_TRUE(sink.wait_connected(2));
  EXPECT_EQ(ask(wire::remove_request{"/x"}).code, errc::ok);
  close();
  const std::scoped_lock lock(mutex);
  // The read that confirms the watch may come before or after the deletion.
  seen.erase(
      std::remove(std::find(seen.begin(), seen.end(), wire::opcode::set_watches), seen.end(), wire::opcode::exists),
      seen.end());
  EXPECT_THAT(seen, ElementsAre(wire::opcode::auth, wire::opcode::exists, wire::opcode::auth, wire::opcode::set_watches,
                                wire::opcode::remove));
  EXPECT_THAT(watched, ElementsAre("/a"));
}

TEST_F(c_transport_session, credentials_wait_for_a_connection) {
  const reserved_port dead;
  ASSERT_TRUE(open(dead.address()));
  EXPECT_EQ(tested->submit(1, wire::auth_request{0, "digest", "u:p"}, watch_mode::none), errc::connection_loss);
}

TEST_F(c_transport_session, credentials_never_end_up_inside_the_watches_of_a_reconnect) {
  observed all;
  scripted_server server({.handshake = {},
                          .request = [&](auto& on, const auto& request) { observe(all, on, request); },
                          .receive_buffer = 4096});
  ASSERT_TRUE(open(server.address()));
  ASSERT_TRUE(sink.wait_connected());
  const std::string much(5000, 'w');
  for (std::uint64_t id = 1; id <= 150; ++id) {  // as much as is left to the library
    const auto path = "/" + std::to_string(id) + much;
    ASSERT_EQ(tested->submit(id, wire::exists_request{path}, watch_mode::one_shot), errc::ok);
  }
  ASSERT_TRUE(sink.wait([](auto& seen) { return seen.reply_count() == 150; }));
  EXPECT_EQ(all.taken().size(), 150U);
  sink.during_session([&](const session_event& event) {
    if (event.what != kind::connected) return;
    EXPECT_EQ(tested->submit(201, wire::auth_request{0, "digest", "user:secret"}, watch_mode::none), errc::ok);
    EXPECT_EQ(tested->submit(202, wire::exists_request{"/behind"}, watch_mode::none), errc::ok);
  });
  server.cut();
  EXPECT_EQ(sink.reply(202)->code, errc::ok);
  EXPECT_EQ(sink.reply(201)->code, errc::ok);
  close();
  auto requests = all.taken();
  std::erase_if(requests, [&](const std::string& one) { return one.ends_with(much); });  // these confirm the watches
  requests.resize(4);  // close() sends one more if those are still under way
  EXPECT_THAT(requests, ElementsAre("101", "exists /", "auth user:secret", "exists /behind"));
}

TEST_F(c_transport_session, credentials_that_wait_survive_a_disconnect_and_requests_behind_them_do_not) {
  std::atomic<bool> answer{false};
  observed all;
  scripted_server server({.handshake = {}, .request = [&](auto& on, const wire::decoded_request& request) {
                            if (answer) {
                              observe(all, on, request);
                            } else {
                              on.cut();
                            }
                          }});
  std::atomic<bool> submitted{false};
  sink.during_session([&](const session_event& event) {
    if (event.what == kind::connected && !submitted.exchange(true)) {
      EXPECT_EQ(tested->submit(1, wire::exists_request{"/a"}, watch_mode::none), errc::ok);
      EXPECT_EQ(tested->submit(2, wire::auth_request{0, "digest", "user:secret"}, watch_mode::none), errc::ok);
      EXPECT_EQ(tested->submit(3, wire::exists_request{"/b"}, watch_mode::none), errc::ok);
    }
    if (event.what == kind::disconnected) {
      answer = true;
      EXPECT_EQ(tested->submit(4, wire::exists_request{"/c"}, watch_mode::none), errc::connection_loss);
    }
  });
  ASSERT_TRUE(open(server.address()));
  EXPECT_EQ(sink.reply(1)->code, errc::connection_loss);
  EXPECT_EQ(sink.reply(3)->code, errc::connection_loss);
  EXPECT_EQ(sink.reply(2)->code, errc::ok);
  close();
  EXPECT_EQ(sink.reply_count(), 3U);
  EXPECT_THAT(all.taken(), ElementsAre("exists /", "auth user:secret"));
}

TEST_F(c_transport_session, reports_log_lines_and_not_all_of_a_storm) {
  const reserved_port dead;
  options.session_timeout = 60ms;  // a round a millisecond
  ASSERT_TRUE(open(dead.address()));
  ASSERT_TRUE(sink.wait([](auto& all) {
    return !all.lines().empty() && all.lines().back().second.find("lines dropped") != std::string::npos;
  }));
  close();
  EXPECT_EQ(sink.lines().front().first, 3);
  EXPECT_THAT(sink.lines().front().second, HasSubstr("server refused to accept the client"));
}

}  // namespace
}  // namespace zkr::transport
