#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "recipes/claim_election/claim_election_machine.hpp"
#include "recipes/leader_election/candidate_machine.hpp"
#include "recipes/mutex/mutex_queue.hpp"
#include "recipes/semaphore/semaphore_machine.hpp"
#include "recipes/shared_mutex/shared_mutex_queue.hpp"
#include "recipes/support/every_fault.hpp"
#include "recipes/support/machine_world.hpp"

// Both elections and the locks against a model of a server, with every fault between every two steps of a campaign; then with many
// candidates and faults at random. What is checked stands in machine_world: one end, nothing left behind, one holder at
// a time, a grant only for a node of the present session, growing tokens.
namespace zkr::recipes::testing {
namespace {

constexpr int many_steps = 3000;

// All pairs of faults are some hundred thousand campaigns: every 29th here, all with ZKR_TEST_EXHAUSTIVE=1.
constexpr int stride = 29;
const std::uint64_t seeds = exhaustive ? 2000 : 40;

/// One candidate, and rivals without a machine who give way whenever nothing else happens.
class campaign_world {
 public:
  machine_world world;
  int client = world.add_client();
  int candidate = -1;
  int idle_steps = 0;
  std::vector<std::function<void()>> rivals_leave = {};

  virtual ~campaign_world() = default;

  /// A little of what comes next. @return false where nothing does.
  bool advance() {
    if (world.step()) return true;
    // A waiter polls an unreadable predecessor, so rivals also give way after many timers.
    if ((++idle_steps < 50 || rivals_leave.empty()) && world.idle_step()) return true;
    idle_steps = 0;
    if (world.finished(candidate)) return false;
    if (world.holds(candidate)) {
      on_held();
      return true;
    }
    if (rivals_leave.empty()) return false;
    rivals_leave.front()();
    rivals_leave.erase(rivals_leave.begin());
    return true;
  }

  /// It holds, and nothing else happens.
  virtual void on_held() { world.tell(candidate, release{}); }

  /// To the end. Fails where the machine hangs, or never stops.
  void run_out() {
    for (int i = 0; i < many_steps && world.broken().empty(); ++i) {
      if (!advance()) break;
    }
    ASSERT_TRUE(world.broken().empty()) << world.broken();
    ASSERT_TRUE(world.finished(candidate)) << "it hangs, or never ends:\n" << world.history();
    while (world.step()) {
    }
    EXPECT_EQ(world.node_of(candidate), "") << "it came back after the end:\n" << world.history();
  }
};

std::unique_ptr<machine> leader_machine(std::string path) {
  return std::make_unique<candidate_machine>(leader_election_options{.path = std::move(path), .id = "me"});
}
std::unique_ptr<machine> mutex_machine(std::string path, wait_mode patience) {
  auto queue = mutex_queue({.path = std::move(path), .id = "me"});
  queue.if_blocked = patience;
  return std::make_unique<contender_machine>(std::move(queue));
}

std::unique_ptr<machine> shared_lock(lock_mode mode) {
  auto queue = shared_mutex_queue({.path = "/e", .id = "me"}, mode);
  return queue.make(queue);
}

std::unique_ptr<machine> semaphore_machine_of(std::int32_t permits, std::int32_t count = 1,
                                              wait_mode patience = wait_mode::wait) {
  return std::make_unique<semaphore_machine>(semaphore_options{.path = "/e", .permits = permits, .id = "me"}, count,
                                             patience);
}

/// Third in a queue, behind rivals with these names before the number.
class queue_campaign : public campaign_world {
 public:
  queue_campaign(std::unique_ptr<machine> algorithm, const std::vector<std::string>& rivals) {
    candidate = world.add_machine(client, std::move(algorithm));
    world.server.put("/e", "");
    const auto rival = world.server.open_session();
    for (const auto& name : rivals) {
      const auto made = world.server.apply(
          rival, -1, create_node{"/e/" + name, "rival", {.mode = create_mode::ephemeral_sequential}});
      const auto path = std::get<created>(*made).path;
      rivals_leave.emplace_back([this, path] { world.server.erase(path); });
    }
  }
};

class leader_campaign final : public queue_campaign {
 public:
  leader_campaign() : queue_campaign(leader_machine("/e"), {"_c_x-latch-", "_c_y-latch-"}) {}
};

class mutex_acquisition final : public queue_campaign {
 public:
  mutex_acquisition() : queue_campaign(mutex_machine("/e", wait_mode::wait), {"_c_x-lock-", "_c_y-lock-"}) {}
};

/// Lists only after its create, and reads release marks.
class mutex_in_a_crowd final : public queue_campaign {
 public:
  mutex_in_a_crowd() : queue_campaign(machine_in_crowd(), {"_c_x-lock-", "_c_y-lock-"}) {}

 private:
  static std::unique_ptr<machine> machine_in_crowd() {
    auto queue = mutex_queue({.path = "/e", .id = "me"});
    queue.marks_from = 0;
    queue.local = std::make_shared<local_queues>();
    return std::make_unique<contender_machine>(std::move(queue));
  }
};

class writer_acquisition final : public queue_campaign {
 public:
  writer_acquisition() : queue_campaign(shared_lock(lock_mode::exclusive), {"_c_x-__WRIT__", "_c_y-__READ__"}) {}
};

class reader_acquisition final : public queue_campaign {
 public:
  reader_acquisition() : queue_campaign(shared_lock(lock_mode::shared), {"_c_x-__WRIT__", "_c_y-__WRIT__"}) {}
};

/// A writer that becomes a reader before it leaves.
class downgrade_acquisition final : public queue_campaign {
 public:
  downgrade_acquisition() : queue_campaign(shared_lock(lock_mode::exclusive), {"_c_y-__READ__"}) {}
  void on_held() override {
    if (std::exchange(asked_, true)) {
      const auto& said = world.said(candidate);
      const auto answers =
          std::count_if(said.begin(), said.end(), [](const emit_action& it) { return it.what == emit_downgraded; });
      EXPECT_EQ(answers, 1) << world.history();
      return queue_campaign::on_held();
    }
    world.tell(candidate, release{release_of::exclusivity});
  }

 private:
  bool asked_ = false;
};

/// Behind one who is first in line, and whose lease is one of those that are all taken.
class semaphore_acquisition final : public campaign_world {
 public:
  semaphore_acquisition(std::int32_t permits, std::int32_t count) {
    world.permits = permits;
    world.weights[0] = count;
    candidate = world.add_machine(client, semaphore_machine_of(permits, count));
    for (const auto* directory : {"/e", "/e/leases", "/e/locks"}) world.server.put(directory, "");
    const auto rival = world.server.open_session();
    const auto put = [&](const std::string& stem) {
      const auto made =
          world.server.apply(rival, -1, create_node{stem, "rival", {.mode = create_mode::ephemeral_sequential}});
      const auto path = std::get<created>(*made).path;
      rivals_leave.emplace_back([this, path] { world.server.erase(path); });
    };
    put("/e/locks/_c_y-lock-");
    for (std::int32_t i = 0; i < permits; ++i) put("/e/leases/_c_x-lease-");
  }
};

// In these the directory is missing.
class lonely_leader_campaign final : public campaign_world {
 public:
  lonely_leader_campaign() { candidate = world.add_machine(client, leader_machine("/a/e")); }
};

class mutex_trial final : public campaign_world {
 public:
  mutex_trial() { candidate = world.add_machine(client, mutex_machine("/a/e", wait_mode::try_once)); }
};

class semaphore_trial final : public campaign_world {
 public:
  semaphore_trial() {
    world.permits = 1;
    candidate = world.add_machine(client, semaphore_machine_of(1, 1, wait_mode::try_once));
  }
};

class claim_campaign : public campaign_world {
 public:
  explicit claim_campaign(campaign_mode patience = campaign_mode::wait) {
    world.growing = "/k/e";
    candidate = world.add_machine(client, std::make_unique<claim_election_machine>(
                                              claim_election_options{.path = "/k/c", .id = "me", .epoch_path = "/k/e"},
                                              patience, std::make_shared<claim_register>()));
  }
};

class contested_claim_campaign final : public claim_campaign {
 public:
  contested_claim_campaign() {
    world.server.put("/k", "");
    world.server.put("/k/e", "7");
    world.server.put("/k/c", "rival", world.server.open_session());
    rivals_leave.emplace_back([this] { world.server.erase("/k/c"); });
  }
};

class once_claim_campaign final : public claim_campaign {
 public:
  once_claim_campaign() : claim_campaign(campaign_mode::try_once) {}
};

using campaign = beginning<campaign_world>;
using end = machine_world::after_session;

template <typename World, typename... Arguments>
campaign make(Arguments... arguments) {
  return [=] {
    auto in = std::make_unique<World>(arguments...);
    in->world.start_machine(in->candidate);
    return in;
  };
}

/// Meddling with the candidate's own node, and with everything else.
void tamper(campaign_world& in, const std::function<void()>& how) {
  in.world.tampered = true;
  how();
}

faults<campaign_world> all_faults() {
  faults<campaign_world> all;
  for (const std::size_t applied : {0U, 1U, 2U, 9U}) {
    const auto text = std::to_string(applied) + " writes applied";
    all.emplace_back("reconnect, " + text, [applied](campaign_world& in) { in.world.reconnect(in.client, applied); });
    all.emplace_back("reconnect to a lagging server, " + text, [applied](campaign_world& in) {
      in.world.lagging_servers = true;
      in.world.reconnect(in.client, applied);
      in.world.lagging_servers = false;
    });
    all.emplace_back("session over, " + text,
                     [applied](campaign_world& in) { in.world.end_session(in.client, applied, end::next_session); });
  }
  all.emplace_back("session over, grant first",
                   [](campaign_world& in) { in.world.end_session(in.client, 9, end::next_session, true); });
  all.emplace_back("session over for good",
                   [](campaign_world& in) { in.world.end_session(in.client, 1, end::shut_down); });
  all.emplace_back("cancel", [](campaign_world& in) { in.world.tell(in.candidate, cancel{}); });
  all.emplace_back("release", [](campaign_world& in) {
    if (in.world.holds(in.candidate)) in.world.tell(in.candidate, release{});
  });
  all.emplace_back("grant ended", [](campaign_world& in) { in.world.end_grant_of(in.candidate); });
  all.emplace_back("own node deleted", [](campaign_world& in) {
    tamper(in, [&] { in.world.server.erase(in.world.node_of(in.candidate)); });
  });
  all.emplace_back("own lock's node deleted", [](campaign_world& in) {
    for (const auto& [path, entry] : model_server::tree(in.world.server.nodes())) {
      if (entry.creator != in.candidate || !path.starts_with("/e/locks/")) continue;
      tamper(in, [&, &own = path] { in.world.server.erase(own); });
    }
  });
  all.emplace_back("own node written", [](campaign_world& in) {
    const auto path = in.world.node_of(in.candidate);
    if (!path.empty()) tamper(in, [&] { in.world.server.put(path, "graffiti"); });
  });
  all.emplace_back("own node replaced by a rival's", [](campaign_world& in) {
    const auto& nodes = in.world.server.nodes();
    if (nodes.count("/k/e") == 0 || nodes.count("/k/c") == 0) return;
    tamper(in, [&] {
      in.world.server.erase("/k/c");
      in.world.server.put("/k/c", "", in.world.server.open_session());
      in.world.server.put("/k/c", "usurper");  // as a claim leaves it, at version 1
      in.world.server.put("/k/e", "77");
      in.rivals_leave.assign(1, [&in] { in.world.server.erase("/k/c"); });
    });
  });
  all.emplace_back("everything deleted", [](campaign_world& in) {
    tamper(in, [&] {
      in.world.server.erase_all("/e");
      in.world.server.erase_all("/a");
      in.world.server.erase_all("/k");
    });
  });
  all.emplace_back("epoch deleted", [](campaign_world& in) { tamper(in, [&] { in.world.server.erase_all("/k/e"); }); });
  all.emplace_back("epoch written", [](campaign_world& in) {
    if (in.world.server.nodes().count("/k") != 0) tamper(in, [&] { in.world.server.put("/k/e", "41"); });
  });
  all.emplace_back("epoch garbled", [](campaign_world& in) {
    if (in.world.server.nodes().count("/k") != 0) tamper(in, [&] { in.world.server.put("/k/e", "forty"); });
  });
  all.emplace_back("predecessors deleted", [](campaign_world& in) {
    while (!in.rivals_leave.empty()) {
      in.rivals_leave.front()();
      in.rivals_leave.erase(in.rivals_leave.begin());
    }
  });
  all.emplace_back("predecessor written", [](campaign_world& in) {
    for (const auto* path : {"/e/_c_y-latch-0000000001", "/e/_c_y-lock-0000000001", "/e/_c_y-__READ__0000000001",
                             "/e/_c_y-__WRIT__0000000001", "/e/locks/_c_y-lock-0000000000", "/k/c"}) {
      const auto found = in.world.server.nodes().find(path);
      if (found != in.world.server.nodes().end() && found->second.creator < 0) in.world.server.put(path, "other");
    }
  });
  all.emplace_back("a child that is no candidate", [](campaign_world& in) {
    if (in.world.server.nodes().count("/e") != 0) in.world.server.put("/e/latch-x", "");
  });
  return all;
}

struct Elections : ::testing::TestWithParam<std::pair<std::string, campaign>> {
  const campaign& begin = GetParam().second;
};

TEST_P(Elections, end_well_without_faults) {
  auto in = begin();
  in->run_out();
  EXPECT_TRUE(in->world.was_given(in->candidate)) << in->world.history();
  EXPECT_FALSE(in->world.said(in->candidate).back().problem);
  EXPECT_GT(length_of(begin), 3);
}

TEST_P(Elections, end_well_with_every_fault_at_every_step) { with_every_fault(begin, all_faults()); }

TEST_P(Elections, end_well_with_every_pair_of_faults) { with_every_pair(begin, all_faults(), all_faults(), stride); }

TEST_P(Elections, end_well_when_cancelled_or_shut_down_in_any_mess) {
  const auto cancelled = [](campaign_world& in) {
    in.world.tell(in.candidate, cancel{});
    in.rivals_leave.clear();  // nobody has to give way for it
  };
  const auto shut_down = [](campaign_world& in) {
    in.world.end_session(in.client, 9, end::shut_down);
    EXPECT_TRUE(in.world.finished(in.candidate)) << "at once";
  };
  with_every_pair(begin, all_faults(), {{"cancelled", cancelled}, {"shut down", shut_down}}, stride);
}

INSTANTIATE_TEST_SUITE_P(
    Faults, Elections,
    ::testing::Values(
        std::pair("leader", make<leader_campaign>()), std::pair("lonely_leader", make<lonely_leader_campaign>()),
        std::pair("mutex", make<mutex_acquisition>()), std::pair("mutex_trial", make<mutex_trial>()),
        std::pair("mutex_in_a_crowd", make<mutex_in_a_crowd>()), std::pair("writer", make<writer_acquisition>()),
        std::pair("reader", make<reader_acquisition>()), std::pair("downgrade", make<downgrade_acquisition>()),
        std::pair("permit", make<semaphore_acquisition>(1, 1)),
        std::pair("two_permits", make<semaphore_acquisition>(3, 2)), std::pair("permit_trial", make<semaphore_trial>()),
        std::pair("claim", make<claim_campaign>()), std::pair("contested_claim", make<contested_claim_campaign>()),
        std::pair("once_claim", make<once_claim_campaign>())),
    [](const auto& of) { return of.param.first; });

// ---- many candidates ------------------------------------------------------------------------------------------------

using add_candidate = std::function<int(machine_world&, int client)>;
/// A fault of the recipe's own.
using meddler = std::function<void(machine_world&)>;
/// What a holder does now and then before it gives back what it holds.
using habit = std::function<void(machine_world&, int player)>;

/// Three clients with two candidates each; whoever finishes is followed by another until all have had enough.
void play(std::uint64_t seed, bool shared_nodes, const add_candidate& add, const meddler& meddle = {},
          const habit& of_holders = {}) {
  SCOPED_TRACE("seed " + std::to_string(seed));
  machine_world world(seed);
  std::mt19937_64 random(seed * 7919 + 1);
  world.shuffled = true;
  world.shared_nodes = shared_nodes;
  world.lagging_servers = random() % 2 == 0;
  std::vector<int> active;
  const auto join = [&](int client) {
    active.push_back(add(world, client));
    world.start_machine(active.back());
  };
  for (int client = 0; client < 3; ++client) {
    world.add_client();
    join(client);
    join(client);
  }
  int grants = 0;
  int quiet = 0;
  for (int i = 0; i < 1500 && world.broken().empty() && quiet < 2; ++i) {
    const bool moved = world.step() || world.idle_step();
    quiet = moved ? 0 : quiet + 1;
    const int client = static_cast<int>(random() % 3);
    const auto applied = random() % (world.writes_under_way(client) + 1);
    if (i < 1000) {
      switch (random() % 40) {
        case 0: world.reconnect(client, applied); break;
        case 1: world.end_session(client, applied, end::next_session, random() % 2 == 0); break;
        case 2: world.tell(active[random() % active.size()], cancel{}); break;
        case 3: world.end_grant_of(active[random() % active.size()]); break;
        case 4:
          if (meddle) meddle(world);
          break;
        default: break;
      }
    }
    for (auto& one : active) {
      if (world.holds(one) && (!moved || random() % 4 == 0)) {
        ++grants;
        quiet = 0;
        if (of_holders && random() % 4 != 0) {
          of_holders(world, one);
          continue;
        }
        world.tell(one, release{});
      }
      if (world.finished(one) && i < 1000) {
        one = add(world, world.client_of(one));
        world.start_machine(one);
      }
    }
  }
  ASSERT_TRUE(world.broken().empty()) << world.broken();
  EXPECT_GT(grants, 5) << world.history();
  for (const auto one : active) ASSERT_TRUE(world.finished(one)) << "p" << one << " hangs:\n" << world.history();
  for (int one = 0; one < static_cast<int>(world.players()); ++one) {
    ASSERT_EQ(world.node_of(one), "") << "left behind by p" << one << ":\n" << world.history();
  }
}

TEST(ElectionsAtRandom, leader_election_has_one_leader_at_a_time) {
  for (std::uint64_t seed = 1; seed <= seeds && !::testing::Test::HasFailure(); ++seed) {
    play(seed, false, [](machine_world& world, int client) { return world.add_machine(client, leader_machine("/e")); });
  }
}

TEST(ElectionsAtRandom, mutex_has_one_holder_at_a_time) {
  for (std::uint64_t seed = 1; seed <= seeds && !::testing::Test::HasFailure(); ++seed) {
    std::mt19937_64 patient(seed);
    play(seed, false, [&patient](machine_world& world, int client) {
      const auto patience = patient() % 4 == 0 ? wait_mode::try_once : wait_mode::wait;
      return world.add_machine(client, mutex_machine("/e", patience));
    });
  }
}

TEST(ElectionsAtRandom, shared_mutex_has_one_writer_or_many_readers) {
  for (std::uint64_t seed = 1; seed <= seeds && !::testing::Test::HasFailure(); ++seed) {
    std::mt19937_64 mode(seed);
    play(seed, false, [&mode](machine_world& world, int client) {
      world.sharing = reader_pattern;
      return world.add_machine(client, shared_lock(mode() % 3 == 0 ? lock_mode::exclusive : lock_mode::shared));
    });
  }
}

TEST(ElectionsAtRandom, shared_mutex_has_one_writer_or_many_readers_though_writers_become_readers) {
  for (std::uint64_t seed = 1; seed <= seeds && !::testing::Test::HasFailure(); ++seed) {
    std::mt19937_64 mode(seed);
    const auto add = [&mode](machine_world& world, int client) {
      world.sharing = reader_pattern;
      return world.add_machine(client, shared_lock(mode() % 2 == 0 ? lock_mode::exclusive : lock_mode::shared));
    };
    const auto downgrade = [](machine_world& world, int player) {
      world.tell(player, release{release_of::exclusivity});
    };
    play(seed, false, add, {}, downgrade);
  }
}

TEST(ElectionsAtRandom, semaphore_has_no_more_holders_than_permits) {
  for (std::uint64_t seed = 1; seed <= seeds && !::testing::Test::HasFailure(); ++seed) {
    std::mt19937_64 random(seed);
    play(seed, false, [&random](machine_world& world, int client) {
      world.permits = 3;
      const auto patience = random() % 4 == 0 ? wait_mode::try_once : wait_mode::wait;
      const auto count = static_cast<std::int32_t>(random() % 3 + 1);
      const int player = world.add_machine(client, semaphore_machine_of(3, count, patience));
      world.weights[player] = count;
      return player;
    });
  }
}

/// The lock keeps the line in order; how many hold does not depend on it.
TEST(ElectionsAtRandom, semaphore_has_no_more_holders_than_permits_though_locks_are_removed) {
  const auto remove_a_lock = [](machine_world& world) {
    for (const auto& [path, entry] : model_server::tree(world.server.nodes())) {
      if (path.starts_with("/e/locks/")) return world.server.erase(path);
    }
  };
  for (std::uint64_t seed = 1; seed <= seeds && !::testing::Test::HasFailure(); ++seed) {
    const auto add = [](machine_world& world, int client) {
      world.permits = 2;
      return world.add_machine(client, semaphore_machine_of(2));
    };
    play(seed, false, add, remove_a_lock);
  }
}

TEST(ElectionsAtRandom, claim_election_has_one_leader_at_a_time) {
  for (std::uint64_t seed = 1; seed <= seeds && !::testing::Test::HasFailure(); ++seed) {
    const auto claims = std::make_shared<claim_register>();
    play(seed, true, [claims](machine_world& world, int client) {
      world.growing = "/e";
      return world.add_machine(client, std::make_unique<claim_election_machine>(
                                           claim_election_options{.path = "/c", .id = "one", .epoch_path = "/e"},
                                           campaign_mode::wait, claims));
    });
  }
}

// Then two take their leases at the same time, and only a list behind one's own shows the other's.
TEST(ElectionsAtRandom, permits_stay_counted_where_somebody_removes_the_locks_nodes) {
  int granted = 0;
  for (std::uint64_t seed = 1; seed <= 2000; ++seed) {
    machine_world world(seed);
    world.shuffled = true;
    world.permits = 1;
    for (const auto* path : {"/s", "/s/locks", "/s/leases"}) world.server.put(path, "");
    for (int i = 0; i < 2; ++i) {
      auto one = std::make_unique<semaphore_machine>(semaphore_options{.path = "/s"}, 1, wait_mode::wait);
      world.start_machine(world.add_machine(world.add_client(), std::move(one)));
    }
    for (std::uint64_t i = 0; i < seed % 8; ++i) world.step();
    for (const auto& name : model_server::names_of(world.server.nodes(), "/s/locks"))
      world.server.erase("/s/locks/" + name);
    for (int i = 0; i < 100; ++i) world.step();
    ASSERT_EQ(world.broken(), "") << "seed " << seed;
    granted += world.holds(0) != world.holds(1) ? 1 : 0;
  }
  EXPECT_EQ(granted, 2000);
}

}  // namespace
}  // namespace zkr::recipes::testing
