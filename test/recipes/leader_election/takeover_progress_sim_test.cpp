#include <random>

#include "recipes/leader_election/takeover_world.hpp"

// How soon a takeover gives a successor and tells the views, also with dead standbys and while an operator steers.
namespace zkr::testing::takeovers {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

// ---- how long it takes ----

TEST(takeover, replaces_a_failed_host_in_its_time_and_says_so) {
  for (const duration after : {500ms, 2000ms, 27'000ms}) {
    for (std::uint64_t seed = 1; seed <= 4; ++seed) {
      takeover_world w({.seed = seed});
      auto& a = w.join(after, {.path = {}, .temporary_path = seed == 1});
      const auto& b = w.join(after);
      w.run(after + after * static_cast<int>(seed) / 37);
      const auto took = w.fail(a, b);
      EXPECT_GT(took, after * 9 / 10);
      EXPECT_LT(took, after * 17 / 16 + 40ms);
      EXPECT_GT(b.lead.fencing_token(), a.lead.fencing_token());
      EXPECT_EQ(a.lead.cause(), grant_cause::server);
      EXPECT_TRUE(a.lead.lost().stop_requested());
      w.run(100ms);
      EXPECT_THAT(b.reports->lines,
                  ElementsAre(HasSubstr("deposed the leader " + std::string(node_name(a.lead.path())))));
    }
  }
}

TEST(takeover, the_second_failover_is_as_quick_whatever_the_standby_knows_of_its_position) {
  for (const auto priority : {std::optional<std::int32_t>(), std::optional(0)}) {
    takeover_world w;
    for (int i = 0; i < 5; ++i) w.join(2s, {.path = {}, .priority = priority});
    w.all[3].leave.request_stop();
    w.run(3s);
    for (const auto& [from, to] : {std::pair(0U, 1U), {1U, 2U}, {2U, 4U}}) {
      EXPECT_LT(w.fail(w.all[from], w.all[to]), 2200ms);
      w.run(1100ms);
    }
  }
}

TEST(takeover, the_leaders_time_counts_with_its_margin) {
  for (const auto& settings : {client_options{.lease_margin = 5s}, {.close_on_crash_delay = 5s}}) {
    takeover_world w;
    auto& a = w.join(w.connect(settings), 4s);
    const auto& b = w.join(1s);
    w.run(5s);
    const auto took = w.fail(a, b);
    EXPECT_GT(took, 8500ms);
    EXPECT_LT(took, 9200ms);
  }
}

TEST(takeover, a_standby_leaves_its_own_stalled_server) {
  takeover_world w;
  auto& a = w.join(2s);
  auto& b = w.join(2s);
  const auto server = w.move_to_follower(b);
  w.run(3s);
  w.sim.pause_server(server);
  EXPECT_LT(w.fail(a, b), 5500ms);
}

// ---- dead and healthy standbys ----

TEST(takeover, each_dead_standby_costs_its_own_time) {
  for (const bool leader_fails : {false, true}) {
    takeover_world w;
    auto& a = w.join(2s);
    for (const auto after : {1s, 3s}) w.join(after).host.cut();
    const auto& d = w.join(2s);
    const auto& e = w.join(2s);
    w.run(1s);
    leader_fails ? a.host.cut() : void(a.lead = {});
    const auto expected = leader_fails ? 6s : 4s;
    EXPECT_FALSE(w.until([&] { return d.lead.held(); }, expected - 200ms));
    EXPECT_TRUE(w.until([&] { return d.lead.held(); }, 700ms));
    EXPECT_TRUE(e.lead.empty());
  }
}

TEST(takeover, a_later_standby_deposes_the_leader_for_one_without_the_option) {
  takeover_world w;
  auto& a = w.join(2s);
  const auto& plain = w.join(std::nullopt);
  w.join(2s);
  w.run(1s);
  EXPECT_LT(w.fail(a, plain), 2400ms);
}

TEST(takeover, a_pause_keeps_healthy_and_dead_standbys_in_their_places_until_it_ends) {
  for (const bool is_dead : {false, true}) {
    takeover_world w;
    auto& a = w.join(1s);
    auto& b = w.join(1s);
    const auto& c = w.join(1s);
    leader_election steering(c.zk, c.options);
    ASSERT_TRUE(w.wait<std::string>([&](auto done) { steering.async_pause(1h, done); }));
    if (is_dead) b.host.cut();
    a.lead = {};
    w.run(100ms);
    const auto queue = w.sim.nodes("/e/_c_");
    w.run(10s);
    EXPECT_EQ(w.sim.nodes("/e/_c_"), queue);
    ASSERT_TRUE(w.wait<void>([&](auto done) { steering.async_resume_now(done); }));
    w.run(900ms);
    EXPECT_EQ(w.sim.nodes("/e/_c_"), queue);
    EXPECT_TRUE(w.until([&] { return (is_dead ? c : b).lead.held(); }, 800ms));
  }
}

TEST(takeover, a_healthy_standby_keeps_its_place_if_the_zookeeper_leader_fails_too) {
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    takeover_world w({.seed = seed, .sync_limit = seed % 2 == 0 ? 5U : 8U});
    auto& a = w.join(2s);
    const auto& b = w.join(2s);
    for (int i = 0; i < 3; ++i) w.join(2s);
    w.run(2s + 137ms * static_cast<int>(seed));
    a.host.cut();
    w.lose_zookeeper_leader();
    EXPECT_TRUE(w.until([&] { return b.lead.held(); }, 2s)) << seed;
  }
}

/// The standby's wait for its server counts from an unanswered renewal of the session's lease, which it sends every 2.5 s. So its
/// own pace matters only if the leader's wait is short, and the failure comes just after a renewal.
TEST(takeover, a_quick_standby_keeps_its_place_if_its_server_fails_with_a_slow_leader) {
  for (const auto& [slow, quick] : {std::pair(8000ms, 1000ms), {2500ms, 500ms}}) {
    for (auto delay = 0ms; delay < 2500ms; delay += 250ms) {
      takeover_world w;
      auto& a = w.join(slow);
      auto& b = w.join(quick);
      auto& c = w.join(quick);
      const auto server = w.move_to_follower(b);
      w.avoid(c, server);
      w.avoid(a, server);
      w.run(delay);
      w.sim.pause_server(server);
      EXPECT_LT(w.fail(a, b), slow + quick) << slow.count() << ' ' << delay.count();
      EXPECT_TRUE(c.lead.empty());
    }
  }
}

TEST(takeover, a_standby_that_may_not_watch_the_leader_keeps_its_place) {
  const acl_list unreadable{{perms::write, "world", "anyone"}};
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    takeover_world w({.seed = seed, .compatibility = server_compatibility::apache_3_9});
    auto& a = w.connect();
    ASSERT_TRUE(
        w.commit(a, transaction().create("/e", "").create(
                        made_up_candidate(1min), "", {.mode = create_mode::ephemeral_sequential, .acl = unreadable})));
    const auto leader = w.sim.nodes("/e/").at(0);
    const auto& b = w.join(500ms);
    const auto& c = w.join(500ms);
    w.run(1s + 200ms * static_cast<int>(seed));
    ASSERT_TRUE(b.lead.empty());
    a.zk.async_remove(leader, any_version, {});
    EXPECT_TRUE(w.until([&] { return b.lead.held(); }, 200ms)) << seed;
    EXPECT_FALSE(w.until([&] { return c.lead.held(); }, 1s)) << seed;
  }
}

/// The leader's term ends with the outage, and its znode may be the only one beside that of the dead standby.
TEST(takeover, a_standby_that_fails_with_the_zookeeper_leader_costs_the_clients_less_than_5_seconds_more) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    takeover_world w({.seed = seed});
    auto& a = w.join(2s);
    auto& b = w.join(2s);
    auto& next = seed % 2 == 0 ? w.join(2s) : a;
    const auto& client = w.observe();
    w.run(2s + 137ms * static_cast<int>(seed));
    b.host.cut();
    w.lose_zookeeper_leader();
    a.lead = {};
    a.campaign();
    const auto is_served = [&] {
      const auto now = client.view.leader();
      return next.lead.held() && now.leader && now.leader->fencing_token == next.lead.fencing_token();
    };
    EXPECT_TRUE(w.until(is_served, 4s)) << seed;
  }
}

// ---- views ----

TEST(takeover_views, leave_a_server_that_is_silent_or_cut_off) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    takeover_world w({.seed = seed});
    auto& a = w.join(2s);
    auto& b = w.join(2s);
    auto& client = w.observe();
    const auto server = w.move_to_follower(client);
    w.avoid(b, server);
    w.run(2s + 190ms * static_cast<int>(seed));
    ASSERT_TRUE(client.sees(a));
    const bool is_silent = seed % 2 == 0;
    a.host.cut();
    is_silent ? w.sim.pause_server(server) : w.sim.isolate_server(server);
    EXPECT_TRUE(w.until([&] { return client.sees(b); }, is_silent ? 3s : 5s)) << seed;
  }
}

TEST(takeover_views, stay_on_a_follower_while_the_zookeeper_leader_stalls_for_3_5_seconds) {
  takeover_world w;
  auto& a = w.join(2s);
  const auto& b = w.join(2s);
  const auto leader = w.sim.leader().value();
  std::vector<std::pair<const candidate*, std::uint64_t>> views;
  for (int i = 0; i < 10; ++i) {
    auto& one = w.observe();
    w.avoid(one, leader);
    views.emplace_back(&one, one.zk.session().connection);
  }
  w.sim.pause_server(leader);
  w.run(3500ms);
  a.lead = {};
  w.sim.resume_server(leader);
  w.run(5s);
  for (const auto& [one, connection] : views) {
    EXPECT_TRUE(one->sees(b));
    EXPECT_EQ(one->zk.session().connection, connection);
  }
}

TEST(takeover_views, poll_once_per_second_and_only_while_they_show_a_leader_with_the_option) {
  takeover_world w;
  auto& a = w.join(500ms);
  auto& plain = w.join(std::nullopt);
  w.join(2s);
  auto& client = w.observe();
  const auto requests_in_10_s = [&] {
    w.run(1s);
    client.reports->requests = 0;
    w.run(10s);
    return client.reports->requests;
  };
  EXPECT_NEAR(requests_in_10_s(), 10, 1);
  a.lead = {};
  EXPECT_EQ(requests_in_10_s(), 0);
  plain.lead = {};
  EXPECT_NEAR(requests_in_10_s(), 10, 1);
  client.view = {};
  EXPECT_EQ(requests_in_10_s(), 0);
}

TEST(takeover_views, commit_once_if_no_standby_replaces_the_leader) {
  takeover_world w;
  auto& a = w.join(2s);
  w.observe();
  a.host.cut();
  w.run(100ms);
  const auto before = w.sim.last_zxid();
  w.run(30s);
  EXPECT_EQ(w.sim.last_zxid() - before, 1);
}

/// A round trip takes 0.9 s, and each step of the login takes longer than a hurried client waits.
TEST(takeover_views, far_from_the_servers_keep_their_connection_and_after_a_stall_their_session) {
  const login_options user{"me", "secret"};
  simulation sim({.tick_time = 2s, .least_latency = 449ms, .most_latency = 450ms, .users = {user}});
  auto leader = sim.add_process().connect().value();
  auto far = sim.add_process().connect({.login = user, .default_acl = open_acl()}).value();
  leader.async_commit(
      transaction().create("/e", "").create(made_up_candidate(500ms), "a", {.mode = create_mode::ephemeral_sequential}),
      {});
  const auto lead_for = [&](duration span) {
    for (; span > 0s; span -= 100ms) {
      leader.async_set("/e", "", any_version, {});
      sim.run_for(100ms);
    }
  };
  lead_for(5s);
  const auto view = leader_election(far, {.path = "/e"}).observe([](const leader_change&) {});
  const auto before = far.session();
  lead_for(20s);
  ASSERT_TRUE(view.leader().leader);
  EXPECT_EQ(far.session().connection, before.connection);
  sim.pause_server(0);
  sim.run_for(4s);
  sim.resume_server(0);
  lead_for(30s);
  EXPECT_GT(far.session().connection, before.connection);
  EXPECT_EQ(far.session().id, before.id);
  EXPECT_EQ(view.leader().state, freshness::fresh);
}

// ---- steering ----

TEST(takeover, a_leader_keeps_its_handoff_grace_unless_its_host_fails) {
  takeover_world w;
  auto& a = w.join(1s);
  const auto& b = w.join(1s);
  leader_election(b.zk, b.options).async_hand_off(b.options.id, {});
  w.run(8s);
  EXPECT_EQ(a.lead.cause(), grant_cause::handoff);
  EXPECT_LT(w.fail(a, b), 1200ms);
}

TEST(takeover, a_pause_holds_the_standby_back_and_the_primary_returns_without_waiting_for_its_session) {
  takeover_world w;
  auto& a = w.join(2s);
  const auto& b = w.join(2s);
  leader_election steering(b.zk, b.options);
  ASSERT_TRUE(w.wait<std::string>([&](auto done) { steering.async_pause(1h, done); }));
  a.host.cut();
  w.run(5s);
  EXPECT_FALSE(w.sim.find(a.lead.path()));
  auto& restarted = w.connect();
  restarted.options = a.options;
  restarted.campaign();
  EXPECT_TRUE(w.until([&] { return restarted.lead.held(); }, 1s));
  EXPECT_TRUE(w.wait<void>([&](auto done) { steering.async_resume(done); }));
  EXPECT_TRUE(b.lead.empty());
}

TEST(takeover, a_watchdog_ends_the_term_with_its_own_cause) {
  takeover_world w;
  auto& a = w.connect();
  watchdog health(a.zk, 5s, watchdog_scope::while_leading);
  w.join(a, 1s, {.path = {}, .health = health});
  const auto& b = w.join(1s);
  w.run(4s);
  EXPECT_TRUE(a.lead.held());
  EXPECT_TRUE(w.until([&] { return b.lead.held(); }, 2s));
  EXPECT_EQ(a.lead.cause(), grant_cause::health_check);
}

/// Five hosts have priorities, failback and watchdogs. Hosts fail while their znodes stay, and are replaced.
class crossing {
 public:
  explicit crossing(std::uint64_t seed) : w_({.seed = seed}), random_(seed) {
    for (int i = 0; i < 5; ++i) add_host();
  }

  void play_round() {
    ASSERT_TRUE(until_served(1s));
    auto* const old = leader();
    auto standbys = live_;
    std::erase(standbys, old);
    std::ranges::shuffle(standbys, random_);
    for (auto dead = random_() % 3; dead > 0; --dead) kill(*standbys.at(dead));
    const auto token = old->lead.fencing_token();
    switch (random_() % 4) {
      case 0: kill(*old); break;
      case 1: old->options.health.fail(); break;
      case 2: old->lead = {}; break;
      default:  // The leader accepts a handoff, and the successor fails.
        leader_election(old->zk, old->options).async_hand_off(standbys[0]->options.id, {});
        ASSERT_TRUE(until([&] { return !old->lead.go_on(); }, 1s));
        kill(*standbys[0]);
    }
    // A failed watchdog leaves the leader the rest of its lease. Each dead znode may cost its wait and a poll.
    const auto limit = (wait + wait / 4) * (1 + dead_znodes());
    ASSERT_TRUE(until([&] { return leader() != nullptr && leader()->lead.fencing_token() > token; }, limit));
    old->options.health.feed();
    while (live_.size() < 5) add_host();
    ASSERT_TRUE(until_served(3s));
  }

  /// A dead standby of the same priority delays a failback until it is first, or its session has expired.
  void expect_failback() {
    const auto best = std::ranges::max(live_, {}, [](auto* one) { return one->options.priority; })->options.priority;
    EXPECT_TRUE(until([&] { return leader() != nullptr && leader()->options.priority == best; }, 1min));
  }

 private:
  static constexpr duration wait = 1s;

  void add_host() {
    auto& one = w_.connect();
    const watchdog health(one.zk, 1h, watchdog_scope::always);
    const auto priority = static_cast<std::int32_t>(random_() % 3);
    one.on_elected = [this, &one] {
      EXPECT_GT(one.lead.fencing_token(), std::exchange(token_, one.lead.fencing_token()));
      in_term_.push_back(&one);
    };
    live_.push_back(&one);
    w_.join(one, wait, {.path = {}, .priority = priority, .failback_after = 5s, .health = health});
  }
  void kill(candidate& one) {
    one.host.cut();
    std::erase(live_, &one);
  }
  [[nodiscard]] candidate* leader() const {
    const auto found = std::ranges::find_if(live_, [](const candidate* one) { return one->is_calm(); });
    return found == live_.end() ? nullptr : *found;
  }
  [[nodiscard]] int dead_znodes() const {
    return static_cast<int>(std::ranges::count_if(w_.sim.nodes("/e/"), [this](const std::string& path) {
      return std::ranges::none_of(live_, [&](auto* one) { return one->options.id == w_.sim.find(path)->data; });
    }));
  }
  /// As run() would, a live host releases a term that is at risk, and campaigns again.
  bool until(const std::function<bool()>& is_done, duration limit) {
    const auto has_ended = [this](candidate* one) {
      if (one->lead.go_on()) return false;
      if (std::ranges::count(live_, one) == 0) return true;
      one->lead = {};
      one->campaign();
      return true;
    };
    return w_.until([&] { return std::erase_if(in_term_, has_ended), is_done(); }, limit);
  }
  /// Waits until a host leads, all others are in the queue, no handoff is pending, and the view shows the leader.
  bool until_served(duration limit) {
    until([] { return false; }, 300ms);
    const auto is_served = [this] {
      return leader() != nullptr && client_.sees(*leader()) && !w_.sim.find("/e_handoff") &&
             std::ssize(w_.sim.nodes("/e/")) == std::ssize(live_) + dead_znodes();
    };
    return until(is_served, limit);
  }

  takeover_world w_;
  std::mt19937_64 random_;
  const candidate& client_ = w_.observe();
  std::vector<candidate*> live_;
  std::vector<candidate*> in_term_;
  std::int64_t token_ = 0;
};

TEST(takeover, makes_progress_beside_dead_standbys_handoffs_failback_and_watchdogs) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    SCOPED_TRACE(seed);
    crossing hosts(seed);
    for (int round = 0; round < 6; ++round) ASSERT_NO_FATAL_FAILURE(hosts.play_round()) << round;
    hosts.expect_failback();
  }
}

}  // namespace
}  // namespace zkr::testing::takeovers
