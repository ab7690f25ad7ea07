#include <gmock/gmock.h>

#include <atomic>
#include <future>
#include <thread>

#include "unit/transport/observed.hpp"
#include "unit/transport/scripted_server.hpp"
#include "unit/transport/transport_fixture.hpp"

// Connections, sessions and events, with servers that do what the test wants.
namespace zkr::transport {
namespace {

using ::testing::ElementsAre;
using kind = session_event::kind;

class any_transport_session : public any_transport_test {};

TEST_P(any_transport_session, reports_the_new_session) {
  scripted_server server(
      {.handshake = [](auto&, const wire::connect_request& asked) -> std::optional<wire::connect_reply> {
         return wire::connect_reply{0, asked.timeout_ms - 1000, scripted_server::session_id, scripted_server::password,
                                    false};
       },
       .request = {},
       .receive_buffer = 0});
  const auto before = clock.now();
  ASSERT_TRUE(open(server.address()));
  ASSERT_TRUE(sink.wait_connected());
  close();
  const auto event = sink.sessions().front();
  EXPECT_EQ(event.what, kind::connected);
  EXPECT_EQ(event.connection, 1U);
  EXPECT_EQ(event.session_id, scripted_server::session_id);
  EXPECT_EQ(std::string(event.password.data(), event.password.size()), scripted_server::password);
  EXPECT_EQ(event.session_timeout, options.session_timeout - 1s);
  EXPECT_FALSE(event.resumed);
  EXPECT_GE(event.handshake_submitted, before);
  EXPECT_LE(event.handshake_submitted, event.at);
}

TEST_P(any_transport_session, refuses_options_that_make_no_sense) {
  options.session_timeout = 0s;
  EXPECT_EQ(open("127.0.0.1:2181").error().code(), errc::invalid_argument);
  options.session_timeout = 24h * 365;
  EXPECT_EQ(open("127.0.0.1:2181").error().code(), errc::invalid_argument);
  options.session_timeout = 6s;
  EXPECT_EQ(open("127.0.0.1:").error().code(), errc::invalid_argument);
  for (const auto* chroot : {"app", "/app/", "/", "/a//b", "/a/../b"}) {
    options.chroot = chroot;
    EXPECT_EQ(open("127.0.0.1:2181").error().code(), errc::invalid_path) << chroot;
  }
}

TEST_P(any_transport_session, resumes_a_saved_session) {
  std::mutex mutex;
  std::int64_t asked_for = 0;
  std::string password;
  scripted_server server(
      {.handshake = [&](auto&, const wire::connect_request& asked) -> std::optional<wire::connect_reply> {
         const std::scoped_lock lock(mutex);
         asked_for = asked.session_id;
         password = asked.password;
         return wire::connect_reply{0, asked.timeout_ms, asked.session_id, asked.password, false};
       },
       .request = {},
       .receive_buffer = 0});
  options.session_id = 0x77;
  std::copy_n(scripted_server::password.begin(), 16, options.password.begin());
  ASSERT_TRUE(open(server.address()));
  ASSERT_TRUE(sink.wait_connected());
  close();
  const std::scoped_lock lock(mutex);
  EXPECT_EQ(asked_for, 0x77);
  EXPECT_EQ(password, scripted_server::password);
  EXPECT_TRUE(sink.sessions().front().resumed);
  EXPECT_EQ(sink.sessions().front().session_id, 0x77);
}

TEST_P(any_transport_session, reports_a_session_that_is_not_known_any_more_once) {
  scripted_server server(forgetting_sessions());
  ASSERT_TRUE(open(server.address()));
  ASSERT_TRUE(sink.wait_connected());
  ASSERT_EQ(tested->submit(1, wire::exists_request{"/a"}, watch_mode::one_shot), errc::ok);
  server.cut();
  ASSERT_TRUE(sink.wait([](auto& all) { return all.count(kind::expired) > 0; }));
  EXPECT_EQ(sink.reply(1)->code, errc::connection_loss);
  EXPECT_EQ(tested->submit(2, wire::exists_request{"/a"}, watch_mode::none), errc::invalid_state);
  close();
  EXPECT_THAT(sink.kinds(), ElementsAre(kind::connected, kind::disconnected, kind::expired));
}

TEST_P(any_transport_session, a_sink_may_submit_in_its_reports) {
  scripted_server server;
  sink.during_session([&](const session_event& event) {
    if (event.what == kind::connected) {
      EXPECT_EQ(tested->submit(1, wire::auth_request{0, "digest", "u:p"}, watch_mode::none), errc::ok);
      EXPECT_EQ(tested->submit(2, wire::remove_request{"/a"}, watch_mode::none), errc::ok);
    }
  });
  sink.during_reply([&](std::uint64_t id, errc) {
    if (id < 100) {
      EXPECT_EQ(tested->submit(id + 100, wire::remove_request{"/b"}, watch_mode::none), errc::ok);
    }
  });
  ASSERT_TRUE(open(server.address()));
  EXPECT_EQ(sink.reply(101)->code, errc::ok);
  EXPECT_EQ(sink.reply(102)->code, errc::ok);
}

TEST_P(any_transport_session, finds_the_server_that_lives_and_finds_it_again) {
  // The library alone never comes back to a server of an even list once it was connected (ZOOKEEPER-2466).
  const reserved_port dead[3];
  scripted_server server;
  const std::vector<std::vector<std::string>> lists{
      {server.address()},
      {dead[0].address(), server.address()},
      {server.address(), dead[0].address()},
      {dead[0].address(), dead[1].address(), server.address(), dead[2].address()},
      {dead[0].address(), dead[1].address(), server.address()},
  };
  options.session_timeout = 3s;
  for (const auto& list : lists) {
    std::string hosts;
    for (const auto& one : list) hosts += (hosts.empty() ? "" : ",") + one;
    recording_sink here;
    options.hosts = hosts;
    const auto transport = made(here);
    ASSERT_TRUE(transport->open());
    for (std::size_t times = 1; times <= 4; ++times) {
      ASSERT_TRUE(here.wait_connected(times)) << hosts << ", connection " << times;
      server.cut();
    }
    close_and_wait(*transport);
  }
}

TEST_P(any_transport_session, looks_names_up_again_for_a_fresh_attempt) {
  const reserved_port mute;
  mute.listen();
  scripted_server server;
  // Shared: a lookup that is under way is not waited for, and may outlive this test.
  const auto lookups = std::make_shared<std::atomic<int>>(0);
  options.session_timeout = 60s;
  options.handshake_timeout = 50ms;
  // The port stands in the list; what moves here is which loopback address answers on it.
  options.hosts = "moving:" + server.address().substr(server.address().find(':') + 1);
  tested = made(sink, [lookups](const std::string&) -> result<std::vector<std::string>> {
    const int turn = ++*lookups;
    if (turn == 2) return error(errc::resolve_failed, {}, {}, "out of order");
    return std::vector<std::string>{turn < 4 ? "127.0.0.2" : "127.0.0.1"};
  });
  ASSERT_TRUE(tested->open());
  ASSERT_TRUE(sink.wait_connected());
  EXPECT_GE(*lookups, 4);
}

TEST_P(any_transport_session, a_refused_credential_ends_the_session_once) {
  scripted_server server({.handshake = {}, .request = [](auto& on, const wire::decoded_request& request) {
                            if (request.header.type != wire::opcode::auth) return;
                            on.send(reply_frame(request.header.xid, wire::empty_reply(), 0, errc::auth_failed));
                            on.cut();
                          }});
  ASSERT_TRUE(open(server.address()));
  ASSERT_TRUE(sink.wait_connected());
  ASSERT_EQ(tested->submit(2, wire::auth_request{0, "nonsense", "x"}, watch_mode::none), errc::ok);
  EXPECT_EQ(sink.reply(2)->code, errc::auth_failed);
  ASSERT_TRUE(sink.wait([](auto& all) { return all.count(kind::auth_failed) > 0; }));
  EXPECT_EQ(tested->submit(3, wire::remove_request{"/a"}, watch_mode::none), errc::invalid_state);
  close();
  EXPECT_THAT(sink.kinds(), ElementsAre(kind::connected, kind::auth_failed));
}

TEST_P(any_transport_session, a_credential_whose_reply_was_lost_is_told_so) {
  scripted_server server({.handshake = {}, .request = [](auto& on, const wire::decoded_request&) { on.cut(); }});
  sink.during_reply([&](std::uint64_t id, errc) {
    // The lock that the library holds while it tells of lost credentials is needed for this.
    if (id == 1) (void)tested->submit(2, wire::exists_request{"/a"}, watch_mode::none);
  });
  ASSERT_TRUE(open(server.address()));
  ASSERT_TRUE(sink.wait_connected());
  ASSERT_EQ(tested->submit(1, wire::auth_request{0, "digest", "u:p"}, watch_mode::none), errc::ok);
  const auto lost = sink.reply(1);
  EXPECT_EQ(lost->code, errc::connection_loss);
  EXPECT_EQ(lost->info.connection, 0U);
}

// The library alone would put the credentials into the middle of a request that is half sent: into the node.
TEST_P(any_transport_session, credentials_never_end_up_inside_another_request) {
  observed all;
  scripted_server server({.handshake = {},
                          .request = [&](auto& on, const auto& request) { observe(all, on, request); },
                          .receive_buffer = 4096});
  ASSERT_TRUE(open(server.address()));
  ASSERT_TRUE(sink.wait_connected());
  const std::string data(1'000'000, 'x');
  std::vector<std::string> expected;
  all.set_open(false);
  for (std::uint64_t id = 1; id <= 10; ++id) {
    ASSERT_EQ(tested->submit(id, wire::set_data_request{"/a", data}, watch_mode::none), errc::ok);
    expected.emplace_back("set intact");
  }
  {
    // What a held request refers to need not outlive the call either.
    std::string credentials = "user:secret";
    std::string path = "/behind-the-credentials";
    ASSERT_EQ(tested->submit(11, wire::auth_request{0, "digest", credentials}, watch_mode::none), errc::ok);
    ASSERT_EQ(tested->submit(12, wire::exists_request{path}, watch_mode::none), errc::ok);
    credentials.assign(credentials.size(), '!');
    path.assign(path.size(), '!');
  }
  expected.insert(expected.end(), {"auth user:secret", "exists /behind-the-credentials"});
  all.set_open(true);
  EXPECT_EQ(sink.reply(12)->code, errc::ok);
  EXPECT_EQ(sink.reply(11)->code, errc::ok);
  close();
  EXPECT_EQ(all.taken(), expected);
}

TEST_P(any_transport_session, a_request_whose_reply_was_lost_is_told_so_after_the_loss) {
  scripted_server server({.handshake = {}, .request = [](auto& on, const wire::decoded_request&) { on.cut(); }});
  std::atomic<bool> lost_first{false};
  sink.during_session([&](const session_event& event) {
    if (event.what == kind::disconnected) lost_first = true;
  });
  bool in_order = false;
  sink.during_reply([&](std::uint64_t, errc) { in_order = lost_first; });
  ASSERT_TRUE(open(server.address()));
  ASSERT_TRUE(sink.wait_connected());
  const auto lost = ask(wire::remove_request{"/a"});
  EXPECT_EQ(lost.code, errc::connection_loss);
  EXPECT_EQ(lost.info.connection, 0U);
  close();
  EXPECT_TRUE(in_order);
}

TEST_P(any_transport_session, requests_of_several_threads_never_end_up_inside_each_other) {
  observed all;
  scripted_server server({.handshake = {},
                          .request = [&](auto& on, const auto& request) { observe(all, on, request); },
                          .receive_buffer = 4096});
  ASSERT_TRUE(open(server.address()));
  ASSERT_TRUE(sink.wait_connected());
  const std::string data(300'000, 'x');  // more than a socket takes at once
  std::atomic<std::uint64_t> next{1};
  std::vector<std::thread> threads;
  for (int i = 0; i < 4; ++i) {
    threads.emplace_back([&] {
      for (int times = 0; times < 8; ++times) {
        EXPECT_EQ(tested->submit(next++, wire::set_data_request{"/a", data}, watch_mode::none), errc::ok);
      }
    });
  }
  for (auto& thread : threads) thread.join();
  EXPECT_TRUE(sink.wait([](auto& so_far) { return so_far.reply_count() == 32; }));
  close();
  EXPECT_EQ(all.taken(), std::vector<std::string>(32, "set intact"));
}

ZKR_FOR_EACH_TRANSPORT(any_transport_session);

}  // namespace
}  // namespace zkr::transport
