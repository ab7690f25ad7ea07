#include "client/calls/call_pipeline.hpp"

#include <gtest/gtest.h>

#include "client/calls/own_call.hpp"
#include "unit/client/recorded_effects.hpp"

namespace zkr::detail::call_pipeline_test {

struct rig {
  std::shared_ptr<call> submit(bool writes, bool is_closing = false) {
    auto one = std::make_shared<fixed_call>(
        writes ? wire::request(wire::remove_request{"/a"}) : wire::exists_request{.path = "/a"}, "/a");
    calls.submit(one, {}, is_closing);
    return one;
  }
  std::vector<call_pipeline::departure> send_all() {
    std::vector<call_pipeline::departure> all;
    call_queue::calls ended;
    while (auto one = calls.next(ended)) {
      if (calls.admit(one)) all.push_back(calls.start_sending(one));
    }
    return all;
  }
  void reply(std::uint64_t id, errc code) {
    const auto one = calls.take_sent(id);
    if (one && calls.learn_support(one, {code, {}, from_server})) calls.fail_or_retry(one, {code, {}, from_server});
  }

  recorded_effects out;
  client_options options{.hosts = "a"};
  call_pipeline calls{out, options};
};

enum class progress { queued, refused_by_transport, sent };

void check_one_end(bool writes, progress reached, std::array<errc, 3> ends) {
  rig at;
  const auto one = at.submit(writes);
  const auto left = reached == progress::queued ? call_pipeline::departure{} : at.send_all().at(0);
  if (reached == progress::refused_by_transport) at.calls.take_back(left, errc::connection_loss);
  for (const auto end : ends) {
    if (end == errc::cancelled) at.calls.fail(one, end);
    if (end == errc::session_lost) at.calls.fail_all(end, {});
    if (end == errc::timed_out) {
      at.out.reach(core_timer::deadline);
      at.calls.on_deadline_timer();
    }
    at.reply(left.id, errc::no_node);
  }
  ASSERT_EQ(at.out.failures.size(), 1U);
  EXPECT_EQ(at.out.failures[0].code(), ends[0]);
  EXPECT_EQ(at.out.failures[0].outcome() == outcome::unknown, writes && reached == progress::sent);
}

TEST(call_pipeline, a_call_ends_once_and_only_a_sent_write_has_an_unknown_outcome) {
  for (const bool writes : {false, true}) {
    for (const auto reached : {progress::queued, progress::refused_by_transport, progress::sent}) {
      std::array ends{errc::cancelled, errc::session_lost, errc::timed_out};
      std::sort(ends.begin(), ends.end());
      do {
        check_one_end(writes, reached, ends);
      } while (std::next_permutation(ends.begin(), ends.end()));
    }
  }
}

TEST(call_pipeline, a_reply_ends_its_call_while_a_thread_is_still_sending) {
  rig at;
  at.submit(true);
  ASSERT_TRUE(at.calls.begin_pump());
  at.reply(at.send_all().at(0).id, errc::no_node);
  ASSERT_EQ(at.out.failures.size(), 1U);
  EXPECT_EQ(at.out.failures[0].code(), errc::no_node);
}

TEST(call_pipeline, retries_a_read_but_no_write_after_a_lost_connection) {
  rig at;
  const auto read = at.submit(false);
  at.submit(true);
  for (const auto& left : at.send_all()) at.reply(left.id, errc::connection_loss);
  EXPECT_EQ(at.out.failures.at(0).outcome(), outcome::unknown);
  EXPECT_EQ(at.send_all().size(), 1U);
  EXPECT_EQ(read->at, call::stage::in_flight);
}

TEST(call_pipeline, refuses_the_application_while_closing_or_full) {
  rig at;
  at.options.max_in_flight = 1;
  at.submit(false, true);
  at.submit(false);
  at.submit(false);
  ASSERT_EQ(at.out.failures.size(), 2U);
  EXPECT_EQ(at.out.failures[0].code(), errc::closed);
  EXPECT_EQ(at.out.failures[1].code(), errc::overloaded);
}

TEST(call_pipeline, retries_a_throttled_request_only_on_its_connection) {
  for (const bool reconnects : {false, true}) {
    rig at;
    const auto one = make_stat_call("/a", wire::opcode::exists, {});
    one->only_connection = 1;
    at.calls.add_own(one);
    at.reply(at.send_all().at(0).id, errc::throttled);
    at.calls.add_own_later(one);
    EXPECT_FALSE(at.calls.has_to_send());
    if (reconnects) ++at.out.session.connection;
    at.out.reach(core_timer::retry);
    at.calls.on_retry_timer();
    EXPECT_EQ(at.send_all().empty(), reconnects);
  }
}

}  // namespace zkr::detail::call_pipeline_test
