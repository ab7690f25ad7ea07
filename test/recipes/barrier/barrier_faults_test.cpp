#include <gtest/gtest.h>

#include <functional>

#include "recipes/barrier/barrier_machine.hpp"
#include "recipes/double_barrier/enter_machine.hpp"
#include "recipes/double_barrier/leave_machine.hpp"
#include "recipes/support/every_fault.hpp"
#include "recipes/support/machine_world.hpp"

// The machines of both barriers against a model of a server, with every fault between every two steps.
namespace zkr::recipes::testing {
namespace {

constexpr int many_steps = 500;
constexpr int stride = 29;  // of all pairs of faults

/// A machine under test, and what others do when nothing else happens.
class story {
 public:
  machine_world world;
  int client = world.add_client();
  int player = -1;
  std::vector<std::function<void()>> others_do = {};
  bool ready_is_anothers = false;
  bool excused = false;  ///< Something happened that may keep the machine from its good end.

  story() { world.shared_nodes = true; }
  story(const story&) = delete;
  story& operator=(const story&) = delete;
  virtual ~story() = default;

  bool advance() {
    if (world.step() || world.idle_step()) return true;
    if (world.finished(player) || others_do.empty()) return false;
    others_do.front()();
    others_do.erase(others_do.begin());
    return true;
  }
  void run_out() {
    for (int i = 0; i < many_steps && world.broken().empty(); ++i) {
      if (!advance()) break;
    }
    ASSERT_TRUE(world.broken().empty()) << world.broken();
    ASSERT_TRUE(world.finished(player)) << "it hangs, or never ends:\n" << world.history();
    ASSERT_EQ(world.said(player).size(), 1U) << world.history();
    const bool well = world.said(player).front().what > 0;
    EXPECT_TRUE(well || excused) << "it failed without need:\n" << world.history();
    check(well);
  }

 protected:
  /// Of what the machine says when it says that all is well, and of what is left.
  virtual void check(bool well) = 0;
  void start(std::unique_ptr<machine> algorithm) {
    world.show_all(client);
    player = world.add_machine(client, std::move(algorithm));
    world.start_machine(player);
  }
  [[nodiscard]] bool there(const std::string& path) const { return world.server.nodes().count(path) != 0; }
};

class waits_at_a_barrier final : public story {
 public:
  waits_at_a_barrier() {
    world.server.put("/b", "");
    start(std::make_unique<barrier_machine>("/b"));
    others_do.emplace_back([this] { world.server.put("/b", "changed"); });
    others_do.emplace_back([this] { world.server.erase("/b"); });
  }

 private:
  void check(bool well) override { EXPECT_TRUE(!well || !there("/b")) << world.history(); }
};

/// Enters a barrier of three, where there is a ready that was forgotten, or is not.
class enters : public story {
 public:
  explicit enters(bool forgotten) {
    if (forgotten) {
      world.server.put("/b", "");
      world.server.put("/b/ready", "");
    }
    start(std::make_unique<enter_machine>(double_barrier_options{"/b", 3, "me"}, own_));
    for (const auto* name : {"/b/x", "/b/y"}) {
      others_do.emplace_back([this, name] { world.server.put(name, "", others_session_); });
    }
    others_do.emplace_back([this] { world.server.put("/b/ready", ""); });  // by the last of the others
    others_do.emplace_back(
        [this] { excused = true, world.tell(player, cancel{}); });  // so that nothing of this waits for ever
  }

 private:
  void check(bool well) override {
    if (well) {
      EXPECT_TRUE(there("/b/x") && there("/b/y")) << "it began before all were in:\n" << world.history();
      EXPECT_TRUE(there(own_->path) || excused) << world.history();
    }
    int own_nodes = 0;
    for (const auto& [path, one] : world.server.nodes()) own_nodes += one.stat.ephemeral_owner == session() ? 1 : 0;
    EXPECT_LE(own_nodes, well ? 1 : 0) << "left behind:\n" << world.history();
  }
  [[nodiscard]] std::int64_t session() const { return world.session_of(client); }

  std::int64_t others_session_ = world.server.open_session();
  std::shared_ptr<member_node> own_ = std::make_shared<member_node>();
};

class enters_anew final : public enters {
 public:
  enters_anew() : enters(false) {}
};
class enters_with_a_forgotten_ready final : public enters {
 public:
  enters_with_a_forgotten_ready() : enters(true) {}
};

/// Leaves a barrier in which two others are, under this name.
class leaves : public story {
 public:
  explicit leaves(const std::string& name) : own_path_("/b/" + name) {
    world.allowed_failures = {errc::session_lost, errc::ownership_lost};
    world.server.put("/b", "");
    for (const auto* other : {"/b/h", "/b/n"}) world.server.put(other, "", others_session_);
    world.server.put(own_path_, "", world.session_of(client));
    world.server.put("/b/ready", "");
    start(std::make_unique<leave_machine>(own_path_, world.session_of(client)));
    for (const auto* other : {"/b/n", "/b/h"}) {
      others_do.emplace_back([this, other] { world.server.erase(other); });
    }
  }

 private:
  void check(bool well) override {
    if (!well) return;
    EXPECT_FALSE(there("/b/h") || there("/b/n")) << "it ended before all had left:\n" << world.history();
    EXPECT_FALSE(there(own_path_) || (there("/b/ready") && !ready_is_anothers)) << "left behind:\n" << world.history();
  }
  const std::string own_path_;
  std::int64_t others_session_ = world.server.open_session();
};

class leaves_as_the_lowest final : public leaves {
 public:
  leaves_as_the_lowest() : leaves("a") {}
};
class leaves_from_between final : public leaves {
 public:
  leaves_from_between() : leaves("k") {}
};
class leaves_as_the_highest final : public leaves {
 public:
  leaves_as_the_highest() : leaves("z") {}
};

using end = machine_world::after_session;

template <typename Story>
beginning<story> make() {
  return [] { return std::make_unique<Story>(); };
}

faults<story> all_faults() {
  faults<story> all;
  for (const std::size_t applied : {0U, 1U, 2U}) {
    const auto text = ", " + std::to_string(applied) + " writes applied";
    all.emplace_back("reconnect" + text, [applied](story& in) { in.world.reconnect(in.client, applied); });
    all.emplace_back("reconnect to a lagging server" + text, [applied](story& in) {
      in.world.lagging_servers = true;
      in.world.reconnect(in.client, applied);
      in.world.lagging_servers = false;
    });
    all.emplace_back("session over" + text, [applied](story& in) {
      in.excused = true;
      in.world.end_session(in.client, applied, end::next_session);
    });
    all.emplace_back("session over for good" + text, [applied](story& in) {
      in.excused = true;
      in.world.end_session(in.client, applied, end::shut_down);
    });
  }
  all.emplace_back("cancel", [](story& in) {
    in.excused = true;
    in.world.tell(in.player, cancel{});
  });
  all.emplace_back("ready written", [](story& in) {
    if (in.world.server.nodes().count("/b/ready") == 0 || in.others_do.size() > 1) return;
    in.world.server.put("/b/ready", "x");
    in.ready_is_anothers = true;
  });
  return all;
}

struct BarrierFaults : ::testing::TestWithParam<std::pair<std::string, beginning<story>>> {
  const beginning<story>& begin = GetParam().second;
};

TEST_P(BarrierFaults, end_well_without_faults) { EXPECT_GT(length_of(begin), 3); }

TEST_P(BarrierFaults, end_well_with_every_fault_at_every_step) { with_every_fault(begin, all_faults()); }

TEST_P(BarrierFaults, end_well_with_every_pair_of_faults) {
  with_every_pair(begin, all_faults(), all_faults(), stride);
}

INSTANTIATE_TEST_SUITE_P(
    Faults, BarrierFaults,
    ::testing::Values(std::pair("waits", make<waits_at_a_barrier>()), std::pair("enters", make<enters_anew>()),
                      std::pair("enters_with_a_forgotten_ready", make<enters_with_a_forgotten_ready>()),
                      std::pair("leaves_as_the_lowest", make<leaves_as_the_lowest>()),
                      std::pair("leaves_from_between", make<leaves_from_between>()),
                      std::pair("leaves_as_the_highest", make<leaves_as_the_highest>())),
    [](const auto& of) { return of.param.first; });

}  // namespace
}  // namespace zkr::recipes::testing
