#include <gtest/gtest.h>

#include "kit/lock_break.hpp"
#include "sim/one_client.hpp"
#include "zkrecipes/recipes/claim_election.hpp"
#include "zkrecipes/recipes/leader_election.hpp"

// `zkr break --lease` deletes a holder's znode after a fixed time, so the holder must not renew its lease without noticing the break.
namespace zkr::testing::forced_break_test {
namespace {

using namespace std::chrono_literals;

constexpr duration timeout = 4s;

struct reconnecting_leader : one_client {
  client other = world.add_process().connect({.session_timeout = timeout}).value();

  template <typename Election>
  leadership lead(const std::string& path = "/e") {
    return wait<leadership>([&](auto done) { Election(zk, {.path = path}).async_campaign(std::move(done)); }).value();
  }

  void stay_away() {
    process.refuse(0, true);
    world.drop_connections(process);
    world.run_for(timeout / 2);
    process.refuse(0, false);
  }

  /// The leader is away when the break begins. It returns for so many replies, and is then partitioned.
  void break_around_a_reconnect(const leadership& term, std::string epoch_path, std::size_t replies) {
    detail::async_break(other, {.path = term.path(), .epoch_path = std::move(epoch_path), .lease = timeout},
                        [](const result<detail::break_result>& ended) { EXPECT_TRUE(ended); });
    stay_away();
    zk.async_set("/", "a transaction that does not check the leader's znode", any_version, {});
    world.lose_next_reply(process, replies);
    ASSERT_TRUE(world.run_until([&] { return zk.session().state == session_state::connected; }));
    process.refuse(0, true);
    ASSERT_TRUE(world.run_until([&] { return !world.find(term.path()); }));
    EXPECT_FALSE(term.held()) << "after " << replies << " replies, for another " << term.remaining() / 1ms << " ms";
  }
};

TEST(forced_break, a_contender_does_not_renew_its_lease_past_the_deletion) {
  for (std::size_t replies = 0; replies < 6; ++replies) {
    reconnecting_leader at;
    at.break_around_a_reconnect(at.lead<leader_election>(), "", replies);
  }
}

TEST(forced_break, a_claim_does_not_renew_its_lease_past_the_deletion) {
  for (std::size_t replies = 0; replies < 6; ++replies) {
    reconnecting_leader at;
    const auto earlier = at.lead<leader_election>("/earlier");
    const auto claim = at.lead<claim_election>();
    at.other.async_set(earlier.path(), "a renewal fails here, before it has checked the epoch", any_version, {});
    at.break_around_a_reconnect(claim, "/e_epoch", replies);
  }
}

TEST(forced_break, new_data_without_a_mark_delays_a_renewal_only_by_the_read) {
  reconnecting_leader at;
  const auto term = at.lead<leader_election>();
  at.other.async_set(term.path(), "new", any_version, {});
  at.stay_away();
  ASSERT_TRUE(at.world.run_until([&] { return at.zk.session().state == session_state::connected; }));
  at.world.run_for(20ms);
  EXPECT_GT(term.remaining(), timeout * 9 / 10 - 50ms);
}

}  // namespace
}  // namespace zkr::testing::forced_break_test
