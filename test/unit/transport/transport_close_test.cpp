#include <gmock/gmock.h>
#include <sys/wait.h>
#include <unistd.h>

#include <thread>

#include "core/thread.hpp"
#include "unit/transport/scripted_server.hpp"
#include "unit/transport/transport_fixture.hpp"

// The end of a transport, at every moment: each accepted request has exactly one reply, and nothing is reported later.

namespace zkr::transport {
namespace {

using ::testing::AnyOf;

class any_transport_close : public any_transport_test {};

TEST_P(any_transport_close, lets_new_requests_in_as_replies_come) {
  scripted_server server;
  ASSERT_TRUE(open(server.address()));
  ASSERT_TRUE(sink.wait_connected());
  std::uint64_t refused = 0;
  for (std::uint64_t id = 1; id <= 50'000; ++id) {
    while (tested->submit(id, wire::remove_request{"/a"}, watch_mode::none) == errc::overloaded) {
      ++refused;
      const auto wanted = id - 8'000;
      ASSERT_TRUE(sink.wait([&](auto& all) { return all.reply_count() >= wanted; }));
    }
  }
  ASSERT_TRUE(sink.wait([&](auto& all) { return all.reply_count() == 50'000; }));
  for (const auto& [id, reply] : sink.replies()) ASSERT_EQ(reply.code, errc::ok) << id;
  const auto order = sink.order();
  EXPECT_TRUE(std::is_sorted(order.begin(), order.end()));
}

TEST_P(any_transport_close, does_not_wait_for_a_lookup) {
  const reserved_port silent;
  silent.listen();
  options.hosts = "slow:" + std::to_string(silent.port());
  options.handshake_timeout = 1ms;
  struct gate {
    std::mutex mutex;
    std::condition_variable changed;
    int lookups = 0;
    bool open = false;
  };
  const auto shared = std::make_shared<gate>();
  const auto find = [shared](const std::string&) -> result<std::vector<std::string>> {
    std::unique_lock lock(shared->mutex);
    ++shared->lookups;
    shared->changed.notify_all();
    shared->changed.wait(lock, [&] { return shared->open || shared->lookups == 1; });
    return std::vector<std::string>{"127.0.0.1"};
  };
  tested = made(sink, find);
  ASSERT_TRUE(tested->open());
  {
    std::unique_lock lock(shared->mutex);
    ASSERT_TRUE(shared->changed.wait_for(lock, patience(), [&] { return shared->lookups == 2; }));
  }
  close();
  tested.reset();
  const std::scoped_lock lock(shared->mutex);
  shared->open = true;
  shared->changed.notify_all();
}

TEST_P(any_transport_close, twice_and_from_two_threads) {
  scripted_server server(mute());
  ASSERT_TRUE(open(server.address()));
  ASSERT_TRUE(sink.wait_connected());
  ASSERT_EQ(tested->submit(1, wire::exists_request{"/a"}, watch_mode::none), errc::ok);
  std::atomic<int> done{0};
  std::thread other([&] { close_and_wait(*tested, [&] { ++done; }); });
  close_and_wait(*tested, [&] { ++done; });
  other.join();
  close();
  EXPECT_EQ(done, 2);
  EXPECT_EQ(sink.reply_count(), 1U);
}

TEST_P(any_transport_close, done_may_destroy_the_transport) {
  scripted_server server;
  ASSERT_TRUE(open(server.address()));
  ASSERT_TRUE(sink.wait_connected());
  close_and_wait(*tested, [this] { tested.reset(); });
  EXPECT_EQ(tested, nullptr);
}

TEST_P(any_transport_close, a_transport_that_is_destroyed_unclosed_says_nothing_more) {
  scripted_server server(mute());
  ASSERT_TRUE(open(server.address()));
  ASSERT_TRUE(sink.wait_connected());
  ASSERT_EQ(tested->submit(1, wire::exists_request{"/a"}, watch_mode::none), errc::ok);
  tested.reset();
  EXPECT_TRUE(sink.replies().empty());
}

TEST_P(any_transport_close, while_others_submit) {
  scripted_server server;
  for (int round = 0; round < 10; ++round) {
    recording_sink here;
    options.hosts = server.address();
    const auto transport = made(here);
    ASSERT_TRUE(transport->open());
    ASSERT_TRUE(here.wait_connected());
    std::atomic<std::uint64_t> next{1};
    std::atomic<std::uint64_t> accepted{0};
    std::vector<std::thread> threads;
    for (int i = 0; i < 3; ++i) {
      threads.emplace_back([&] {
        for (;;) {
          const auto code = transport->submit(next++, wire::set_data_request{"/a", "data"}, watch_mode::none);
          if (code == errc::ok) ++accepted;
          if (code == errc::closed) return;
          while (accepted > here.reply_count() + 1000) std::this_thread::yield();
        }
      });
    }
    ASSERT_TRUE(here.wait([](auto& all) { return all.reply_count() > 100; }));
    close_and_wait(*transport);
    for (auto& thread : threads) thread.join();
    EXPECT_EQ(here.reply_count(), accepted);
    EXPECT_FALSE(here.overlapped());
  }
}

TEST_P(any_transport_close, while_credentials_are_answered) {
  scripted_server server;
  for (int round = 0; round < 30; ++round) {
    recording_sink here;
    options.hosts = server.address();
    const auto transport = made(here);
    ASSERT_TRUE(transport->open());
    ASSERT_TRUE(here.wait_connected());
    std::uint64_t accepted = 0;
    for (std::uint64_t id = 1; id <= 20; ++id) {
      const auto of = id % 2 == 0 ? wire::request(wire::remove_request{"/a"})
                                  : wire::request(wire::auth_request{0, "digest", "user:secret"});
      if (transport->submit(id, of, watch_mode::none) == errc::ok) ++accepted;
    }
    if (round % 2 == 0) server.cut();
    close_and_wait(*transport);
    EXPECT_EQ(here.reply_count(), accepted);
    EXPECT_FALSE(here.overlapped());
  }
}

TEST_P(any_transport_close, a_forked_child_touches_nothing) {
  scripted_server server;
  ASSERT_TRUE(open(server.address()));
  ASSERT_TRUE(sink.wait_connected());
  const pid_t child = fork();
  if (child == 0) {
    bool done = false;
    const bool refused = tested->submit(1, wire::exists_request{"/a"}, watch_mode::none) == errc::closed;
    close_and_wait(*tested, [&] { done = true; });
    tested.reset();
    _exit(refused && done ? 0 : 1);
  }
  int status = 0;
  ASSERT_EQ(waitpid(child, &status, 0), child);
  EXPECT_TRUE(WIFEXITED(status) && WEXITSTATUS(status) == 0);
  EXPECT_EQ(ask(wire::remove_request{"/a"}).code, errc::ok);
  EXPECT_EQ(server.connections(), 1);
}

ZKR_FOR_EACH_TRANSPORT(any_transport_close);

}  // namespace
}  // namespace zkr::transport
