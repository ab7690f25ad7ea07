#include "client/lease/tick_probe.hpp"

#include <gtest/gtest.h>

#include <map>

#include "client/lease/lease_premises.hpp"
#include "core/virtual_scheduler.hpp"
#include "wire/stream.hpp"

namespace zkr::detail::tick_probe_test {

using namespace std::chrono_literals;

using kind = tick_verdict::kind;
using replies = std::map<std::string, std::string, std::less<>>;

/// A server that answers the four-letter commands in `known`, and is silent after any other.
class answering_server final : public wire::stream {
 public:
  answering_server(scheduler& clock, replies known) : clock_(clock), known_(std::move(known)) {}

  void when_readable(handler /*then*/) override {}
  void when_writable(handler then) override { clock_.post(std::move(then)); }
  progress read(char* into, std::size_t size) override {
    const auto bytes = reply_ ? std::exchange(*reply_, {}).copy(into, size) : 0;
    return {bytes, reply_ && bytes == 0};
  }
  progress write(std::string_view bytes) override {
    if (const auto found = known_.find(bytes); found != known_.end()) reply_ = found->second;
    return {bytes.size()};
  }
  void close() override {}

 private:
  scheduler& clock_;
  const replies known_;
  std::optional<std::string> reply_;
};

kind verdict_of(duration timeout, const replies& known) {
  virtual_scheduler clock{time_point(1h)};
  std::vector<kind> found;
  probe_tick([&] { return std::make_shared<answering_server>(clock, known); }, clock, timeout, std::nullopt,
             [&](const tick_verdict& verdict) { found.push_back(verdict.is); });
  clock.run_for(1min);
  EXPECT_EQ(found.size(), 1U);
  return found.at(0);
}

TEST(tick_check, a_short_session_on_an_ensemble_needs_conf) {
  const std::string hidden = "conf is not executed because it is not in the whitelist.\n";
  const std::string idle = "This ZooKeeper instance is not currently serving requests\n";
  const std::string follower = "Mode: follower\n";
  EXPECT_EQ(verdict_of(1s, {{"conf", "clientPort=1\ntickTime=500\n"}}), kind::sound);
  EXPECT_EQ(verdict_of(1s, {{"conf", "clientPort=1\ntickTime=501\n"}, {"srvr", follower}}), kind::too_short);
  EXPECT_EQ(verdict_of(3999ms, {{"conf", hidden}, {"srvr", follower}}), kind::untold);
  EXPECT_EQ(verdict_of(4s, {{"conf", hidden}}), kind::sound);
  EXPECT_EQ(verdict_of(1s, {{"conf", hidden}, {"srvr", "Mode: standalone\n"}}), kind::sound);
  // A server that is busy or in an election gets another try.
  EXPECT_EQ(verdict_of(1s, {{"srvr", follower}}), kind::unknown);
  EXPECT_EQ(verdict_of(1s, {{"conf", idle}, {"srvr", follower}}), kind::unknown);
  EXPECT_EQ(verdict_of(1s, {{"conf", hidden}, {"srvr", idle}}), kind::unknown);
}

TEST(tick_check, the_refusal_of_a_hidden_tick_names_the_ways_out) {
  lease_premises premises(std::nullopt);
  premises.saw_zxid(std::int64_t{1} << 32U);
  lease session;
  session.session_created({.timeout = 1s}, {});
  premises.probed(1s, {kind::untold}, {});
  for (const char* way : {"tick_time", "conf", "at least 4s"})
    EXPECT_NE(premises.refusal(session, {}).find(way), std::string::npos) << way;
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
      premises.probed(timeout, {verdict, verdict == kind::too_short ? std::optional(timeout) : std::nullopt}, now);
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
