#include "client/lease/tick_probe.hpp"

#include <gtest/gtest.h>

#include <random>

#include "client/lease/lease_premises.hpp"
#include "core/virtual_scheduler.hpp"
#include "wire/codec.hpp"
#include "wire/stream.hpp"

namespace zkr::detail::tick_probe_test {

using namespace std::chrono_literals;

/// Counts the random pairs of expiries, each seen up to a second late, that make the client accept a session of 1 s.
int accepted_pairs(std::chrono::milliseconds tick) {
  std::mt19937 random(static_cast<unsigned>(tick.count()));
  const auto draw = [&] {
    const auto due = std::chrono::milliseconds(random() % 5000);
    const auto delay = std::chrono::milliseconds(random() % 1000);
    return observed_expiry{time_point(due), time_point((due / tick + 1) * tick + delay)};
  };
  int accepted = 0;
  for (int pair = 0; pair < 20'000; ++pair) accepted += shows_short_tick(draw(), draw(), 1s) ? 1 : 0;
  return accepted;
}

TEST(tick_measurement, no_delay_makes_a_session_of_one_tick_or_less_look_long_enough) {
  for (const auto tick : {1000ms, 1300ms, 2000ms, 4000ms}) EXPECT_EQ(accepted_pairs(tick), 0) << tick.count();
  for (const auto tick : {50ms, 250ms, 500ms}) EXPECT_GT(accepted_pairs(tick), 0) << tick.count();
}

/// A connection to one of three servers that expire their local sessions at different phases of the tick.
class local_session final : public wire::stream {
 public:
  local_session(scheduler& clock, duration tick, std::int64_t server) : clock_(clock), tick_(tick), server_(server) {}

  void when_readable(handler then) override {
    EXPECT_EQ(server_, 0) << "only the connections to the measured server stay open";
    timer_ = clock_.schedule(ends_, std::move(then));
  }
  void when_writable(handler then) override { timer_ = clock_.schedule(clock_.now() + 1ms, std::move(then)); }
  progress read(char* into, std::size_t size) override {
    return {std::exchange(reply_, {}).copy(into, size), clock_.now() >= ends_};
  }
  progress write(std::string_view bytes) override {
    if (const auto request = wire::decode_connect_request(bytes.substr(4))) {
      wire::connect_reply session;
      session.password = request->password;
      if (request->session_id == 0) {
        session.timeout_ms = 500;
        session.session_id = (server_ + 1) << 56U;
        const auto due = clock_.now() + 500ms;
        ends_ = due + tick_ - (due.time_since_epoch() + tick_ * server_ / 3) % tick_;
      }
      wire::append_connect_reply_frame(reply_, session);
    }
    return {bytes.size()};
  }
  void close() override { clock_.cancel(timer_); }

 private:
  scheduler& clock_;
  const duration tick_;
  const std::int64_t server_;
  scheduler::timer timer_ = 0;
  time_point ends_;
  std::string reply_;
};

TEST(tick_measurement, a_balancer_does_not_change_the_verdict) {
  for (const duration tick : {100ms, 500ms, 700ms, 1500ms, 2000ms}) {
    for (duration phase = 0ms; phase < tick; phase += 70ms) {
      virtual_scheduler clock(time_point(1h) + phase);
      int connections = 0;
      tick_verdict found;
      probe_tick([&] { return std::make_shared<local_session>(clock, tick, ++connections % 3); }, clock, 1500ms,
                 std::nullopt, [&](const tick_verdict& verdict) { found = verdict; });
      clock.run_for(1min);
      EXPECT_EQ(found.is, tick < 750ms ? tick_verdict::kind::sound : tick_verdict::kind::too_short)
          << "tick " << tick / 1ms << ", phase " << phase / 1ms;
    }
  }
}

TEST(tick_check, only_a_short_tick_refuses_and_a_failed_check_is_retried) {
  for (const duration timeout : {3s, 4s, 10s}) {
    lease_premises premises(std::nullopt);
    premises.saw_zxid(std::int64_t{1} << 32U);
    time_point now{};
    lease session;
    session.session_created({.timeout = timeout}, now);
    const auto expect_after = [&](tick_verdict::kind verdict, bool holds) {
      now += 2 * timeout;
      EXPECT_TRUE(premises.take_probe(timeout, now, true));
      premises.probed(timeout, {verdict}, now);
      EXPECT_FALSE(premises.take_probe(timeout, now, true));
      EXPECT_EQ(premises.hold(timeout), holds);
      EXPECT_EQ(premises.refusal(session, now).empty(), verdict != tick_verdict::kind::too_short);
    };
    for (int i = 0; i < 3; ++i) expect_after(tick_verdict::kind::unknown, timeout >= 4s);
    EXPECT_EQ(lease_premises(premises).take_probe(timeout, now + 1h, true), timeout < 4s);
    premises.disconnected();
    expect_after(tick_verdict::kind::too_short, false);
    for (int i = 0; i < 50; ++i) expect_after(tick_verdict::kind::unknown, false);
    expect_after(tick_verdict::kind::sound, true);
  }
}

}  // namespace zkr::detail::tick_probe_test
