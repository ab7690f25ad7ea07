#include <gtest/gtest.h>

#include "sim/subjects/crew.hpp"
#include "sim/subjects/subjects.hpp"
#include "zkrecipes/recipes/mutex.hpp"

// Random schedules make writes late, and the referee notices the harm that such writes can do.
namespace zkr::testing::drawn_stalls_test {
namespace {

using namespace std::chrono_literals;

/// Each client stores growing numbers without a condition, and wrongly relies on their order within a session.
class bare_writes final : public exploration_work {
 public:
  bare_writes(const simulation& world, const exploration_schedule& /*in*/) : world_(world) {}

  void join(const work_place& at) override { clients_[at.number] = at.client; }
  bool act(std::size_t who, const step& /*what*/, const call_options& wait) override {
    const auto session = clients_[who].session().id;
    if (session == 0) return false;
    const auto path = "/" + std::to_string(session);
    if (largest_.try_emplace(path, -1).first->second < 0) clients_[who].async_create(path, "0", {}, {}, wait);
    clients_[who].async_set(path, std::to_string(++written_), any_version, {}, wait);
    return true;
  }
  void look() override {
    for (auto& [path, largest] : largest_) {
      const auto now = number_at(world_, path);
      if (now < std::exchange(largest, now)) broken("in order", path);
    }
  }
  bool settled() override { return true; }

 private:
  const simulation& world_;
  std::map<std::size_t, operations> clients_;
  std::map<std::string, std::int64_t> largest_;
  int written_ = 0;
};

TEST(drawn_stalls, reorder_the_writes_of_a_session) {
  const exploration_subject subject{.name = "bare", .work = begin_work<bare_writes>};
  for (const auto kind : {step_kind::stall_follower, step_kind::hold_write}) {
    int reordered = 0;
    for (std::uint64_t seed = 1; seed <= 1000 && reordered < 5; ++seed) {
      const auto run = play(subject, draw_schedule(seed, {.rare_events = {kind}}));
      if (run.violated && run.violated->invariant == "in order") ++reordered;
    }
    EXPECT_EQ(reordered, 5) << to_string(kind);
  }
}

/// Returns the invariant that a lock violates if its holder calls `misbehave`.
std::string_view verdict_on(const std::function<void(operations&, const grant&)>& misbehave) {
  const auto acquire = [&](operations client, const std::string& /*id*/, handler<grant> done, call_options wait) {
    mutex lock(client, {.path = "/m"});
    auto acquired = [&misbehave, client = std::move(client), done = std::move(done)](result<grant> held) mutable {
      if (held) misbehave(client, *held);
      done(std::move(held));
    };
    lock.async_acquire(as_grant<held_lock>(std::move(acquired)), std::move(wait));
  };
  const auto run =
      play({.name = "lock", .acquire = acquire, .own_nodes = {"/m/"}},
           {.contenders = 1,
            .world = {.servers = 3},
            .steps = {{.kind = step_kind::acquire}, {.at = 3s, .kind = step_kind::hold_write, .span = 1s}}});
  return run.violated ? run.violated->invariant : "nothing";
}

TEST(drawn_stalls, the_referee_finds_a_stray_and_the_deletion_of_a_held_znode) {
  EXPECT_EQ(verdict_on([](operations&, const grant&) {}), "nothing");
  EXPECT_EQ(verdict_on([](operations& zk, const grant&) {
              zk.async_create("/m/stray", {}, {.mode = create_mode::ephemeral}, {});
            }),
            "no strays");
  EXPECT_EQ(verdict_on([](operations& zk, const grant& held) { zk.async_remove(held.path(), any_version, {}); }),
            "holders keep their znodes");
}

/// The servers expire the session of a holder at `expiry`, while another contender waits. The holder has usually been moved
/// to the observer at 1 s. Returns in how many of 40 runs the referee objects.
int objections(bool behind_follower, duration expiry) {
  int count = 0;
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    const auto run = play(mutex_subject(),
                          {.contenders = 2,
                           .world = {.seed = seed, .servers = 4, .observers = 1, .observer_masters = behind_follower},
                           .steps = {{.kind = step_kind::acquire, .whom = 0},
                                     {.at = 900ms, .kind = step_kind::acquire, .whom = 1},
                                     {.at = 1s, .kind = step_kind::hold_write, .whom = 0, .span = 1ms},
                                     {.at = expiry, .kind = step_kind::expire, .whom = 0}}});
    if (!run.violated) continue;
    EXPECT_EQ(run.violated->invariant, "leases") << timeline(run);
    ++count;
  }
  return count;
}

TEST(drawn_stalls, the_referee_excuses_only_what_an_observer_behind_a_follower_has_renewed) {
  EXPECT_EQ(objections(false, 20s), 40) << "an observer that follows the leader is covered";
  EXPECT_EQ(objections(true, 1500ms), 40) << "the lease from before the move is covered";
  const int at_voters = objections(true, 20s);
  EXPECT_GT(at_voters, 0);
  EXPECT_LT(at_voters, 20);
}

}  // namespace
}  // namespace zkr::testing::drawn_stalls_test
