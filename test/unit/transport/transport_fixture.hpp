#pragma once

#include <gtest/gtest.h>

#include <future>
#include <ostream>
#include <string>
#include <vector>

#include "core/event_loop.hpp"
#include "transport/c_transport.hpp"
#include "transport/native_transport.hpp"
#include "unit/transport/recording_sink.hpp"

namespace zkr::transport {

inline void close_and_wait(transport& which, unique_function<void()> done = {}) {
  std::promise<void> ended;
  const auto end = ended.get_future();
  which.close([&done, ended = std::move(ended)]() mutable {
    done();
    ended.set_value();
  });
  end.wait();
}

using namespace std::chrono_literals;

using transport_maker = std::unique_ptr<transport> (*)(const transport_options&, sink&, scheduler&, resolver);

struct named_maker {
  const char* name;
  transport_maker make;

  friend std::ostream& operator<<(std::ostream& to, const named_maker& one) { return to << one.name; }
};

/// Returns the transports of this build. The libzookeeper transport comes first, if the build has it.
inline std::vector<named_maker> built_transports() {
#ifdef ZKRECIPES_TEST_WITHOUT_LIBZOOKEEPER
  return {{"native", make_native_transport_with}};
#else
  return {{"c", make_c_transport_with}, {"native", make_native_transport_with}};
#endif
}

/// The first of the built transports, with its sink and its scheduler. Servers are tried in the order of the list.
class transport_test : public ::testing::Test {
 protected:
  ~transport_test() override {
    if (tested) close();
    EXPECT_FALSE(sink.overlapped());
  }

  result<void> open(const std::string& hosts) {
    options.hosts = hosts;
    tested = made(sink);
    return tested->open();
  }

  /// A transport with the present options.
  std::unique_ptr<transport> made(recording_sink& reports_to, lookup find = look_up) {
    return maker(options, reports_to, clock, {std::move(find), [](auto&) {}});
  }

  void close() {
    bool done = false;
    close_and_wait(*tested, [&] { done = true; });
    EXPECT_TRUE(done);
  }

  /// Submits and waits for the reply.
  kept_reply ask(const wire::request& of, watch_mode watch = watch_mode::none) {
    const auto id = ++last_id;
    const auto code = tested->submit(id, of, watch);
    if (code != errc::ok) return {id, code, wire::reply(), {}};
    const auto answer = sink.reply(id);
    EXPECT_TRUE(answer.has_value()) << "no reply";
    return answer.value_or(kept_reply(id, errc::timed_out, wire::reply(), {}));
  }

  /// The newest session is the first one, over another connection.
  void expect_same_session() const {
    auto sessions = sink.sessions();
    // The newest connection may have ended already, and that event names no session.
    std::erase_if(sessions, [](const session_event& one) { return one.what != session_event::kind::connected; });
    ASSERT_GE(sessions.size(), 2U);
    EXPECT_EQ(sessions.back().session_id, sessions.front().session_id);
    EXPECT_TRUE(sessions.back().resumed);
  }

  transport_maker maker = built_transports().front().make;
  detail::boot_scheduler clock{"zkr-test-clock"};
  recording_sink sink;
  transport_options options{
      .hosts = {}, .chroot = {}, .session_timeout = 6s, .handshake_timeout = 10s, .session_id = 0, .password = {}};
  std::unique_ptr<transport> tested;
  std::uint64_t last_id = 0;
};

/// What holds for each transport that has sockets.
class any_transport_test : public transport_test, public ::testing::WithParamInterface<named_maker> {
 protected:
  any_transport_test() { maker = GetParam().make; }
};

#define ZKR_FOR_EACH_TRANSPORT(suite)                                                  \
  INSTANTIATE_TEST_SUITE_P(Transports, suite, ::testing::ValuesIn(built_transports()), \
                           [](const auto& of) { return std::string(of.param.name); })

}  // namespace zkr::transport
