#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <functional>
#include <set>

#include "recipes/change_notifications/change_reader_machine.hpp"
#include "recipes/change_notifications/publication_machine.hpp"
#include "recipes/support/every_fault.hpp"
#include "recipes/support/machine_world.hpp"

// Notifications against a model of a server, with every fault between every two steps: what a publisher says is compared
// with what the server saw, and what readers tell with what was published.
namespace zkr::recipes::testing {
namespace change_faults_test {

constexpr int many_steps = 1000;
constexpr const char* entity = "/e";
constexpr const char* directory = "/c";
constexpr const char* receipts_directory = "/c-receipts";

using end = machine_world::after_session;

// ---- publishing -----------------------------------------------------------------------------------------------------

enum class beginning_with { nothing, directories, a_receipt };

/// A publication of "mine".
class publication_world {
 public:
  machine_world world;
  int client = world.add_client();
  int publisher = -1;
  bool decidable = true;             ///< Nothing happened yet that leaves it open whether it was published.
  bool tampered = false;             ///< Somebody has removed receipts.
  std::set<std::int64_t> announced;  ///< Transactions that did so.
  std::shared_ptr<receipts> box = std::make_shared<receipts>(operations());

  explicit publication_world(beginning_with what) {
    world.shared_nodes = true;
    world.allowed_failures = {errc::session_lost, errc::connection_loss, errc::bad_version};
    world.server.put(entity, "old");
    if (what != beginning_with::nothing) {
      world.server.put(directory, "");
      world.server.put(receipts_directory, "");
    }
    if (what == beginning_with::a_receipt) {
      const auto kept = std::string(receipts_directory) + "/receipt-kept";
      world.server.put(kept, "", world.session_of(client));
      box->put_back({kept, world.server.nodes().at(kept).stat});
    }
    publisher = world.add_machine(client, std::make_unique<publication_machine>(
                                              publication_settings{.path = directory,
                                                                   .prefix = "change_",
                                                                   .receipts = receipts_directory,
                                                                   .data = "mine",
                                                                   .update = transaction().set(entity, "mine", 0)},
                                              box));
    world.start_machine(publisher);
  }

  bool advance() {
    const bool moved = world.step() || world.idle_step();
    look();
    return moved;
  }
  void look() {
    for (const auto& name : model_server::names_of(world.server.nodes(), directory)) {
      const auto& one = world.server.nodes().at(std::string(directory) + "/" + name);
      if (one.data != "mine") continue;
      announced.insert(one.stat.czxid);
      const auto& changed = world.server.nodes().at(entity);
      EXPECT_TRUE(changed.data != "mine" || changed.stat.mzxid == one.stat.czxid) << world.history();
    }
  }

  void run_out() {
    for (int i = 0; i < many_steps && world.broken().empty(); ++i) {
      if (!advance()) break;
    }
    ASSERT_TRUE(world.broken().empty()) << world.broken();
    ASSERT_TRUE(world.finished(publisher)) << "it hangs, or never ends:\n" << world.history();
    const auto& said = world.said(publisher);
    ASSERT_EQ(said.size(), 1U) << world.history();
    EXPECT_LE(announced.size(), tampered ? 2U : 1U) << "announced twice:\n" << world.history();
    if (said.front().what == publication_machine::emit_published) {
      EXPECT_EQ(announced.count(said.front().number), 1U) << "it says that it was published:\n" << world.history();
      return;
    }
    const bool unknown = said.front().problem->outcome() == outcome::unknown;
    EXPECT_TRUE(unknown || announced.empty() || tampered) << "it says that it was not applied:\n" << world.history();
    EXPECT_FALSE(unknown && decidable) << "it could have been known:\n" << world.history();
  }
};

faults<publication_world> faults_of_publications() {
  faults<publication_world> all;
  for (const std::size_t applied : {0U, 1U, 9U}) {
    const auto text = ", " + std::to_string(applied) + " writes applied";
    all.emplace_back("reconnect" + text, [applied](auto& in) { in.world.reconnect(in.client, applied); });
    all.emplace_back("reconnect to a lagging server" + text, [applied](auto& in) {
      in.world.lagging_servers = true;
      in.world.reconnect(in.client, applied);
      in.world.lagging_servers = false;
    });
    all.emplace_back("session over" + text, [applied](auto& in) {
      in.decidable = false;
      in.world.end_session(in.client, applied, end::next_session);
    });
    all.emplace_back("session over for good" + text, [applied](auto& in) {
      in.decidable = false;
      in.world.end_session(in.client, applied, end::shut_down);
    });
  }
  all.emplace_back("cancel", [](auto& in) {
    in.decidable = false;
    in.world.tell(in.publisher, cancel{});
  });
  all.emplace_back("another changes it", [](auto& in) { in.world.server.put(entity, "theirs"); });
  all.emplace_back("the directory is removed", [](auto& in) { in.world.server.erase_all(directory); });
  all.emplace_back("the receipts are removed", [](auto& in) {
    in.decidable = false;
    in.tampered = true;
    in.world.server.erase_all(receipts_directory);
  });
  for (auto& [name, strike] : all) {
    strike = [struck = strike](publication_world& in) {
      struck(in);
      in.look();
    };
  }
  return all;
}

struct Publications : ::testing::TestWithParam<beginning_with> {
  const beginning<publication_world> begin = [] { return std::make_unique<publication_world>(GetParam()); };
};

TEST_P(Publications, announce_once_and_say_what_became_of_it_with_every_fault_at_every_step) {
  ASSERT_GT(length_of(begin), 1);
  with_every_fault(begin, faults_of_publications());
}

TEST_P(Publications, announce_once_and_say_what_became_of_it_with_every_two_faults) {
  const auto all = faults_of_publications();
  with_every_pair(begin, all, all, 3);
}

INSTANTIATE_TEST_SUITE_P(Faults, Publications,
                         ::testing::Values(beginning_with::nothing, beginning_with::directories,
                                           beginning_with::a_receipt));

// ---- reading --------------------------------------------------------------------------------------------------------

/// Two readers of what an administrator publishes. Where `purging`, one of them removes all but the newest.
class reading_world {
 public:
  machine_world world;
  bool removed = false;  ///< Somebody has removed notifications, maybe before they were read.

  explicit reading_world(bool purging) : removed(purging) {
    world.shared_nodes = true;
    world.remarks = {change_reader_machine::emit_report_ready};
    world.server.put(directory, "");
    publish(1);
    for (const bool purges : {purging, false}) {
      auto& one = readers_.emplace_back();
      const auto retention = purges ? std::optional(duration::zero()) : std::nullopt;
      one.client = world.add_client();
      one.player = world.add_machine(one.client, std::make_unique<change_reader_machine>(
                                                     change_reader_settings{directory, "n_", retention}, one.reports));
      world.start_machine(one.player);
    }
  }

  /// So many notifications, in one transaction.
  void publish(int count) {
    if (world.server.nodes().count(directory) == 0) world.server.put(directory, "");
    transaction all;
    for (int i = 0; i < count; ++i) {
      all.create(std::string(directory) + "/n_", std::to_string(published_++),
                 {.mode = create_mode::persistent_sequential});
    }
    ASSERT_TRUE(world.server.apply(0, -1, commit{all}));
  }
  void remove_oldest() {
    removed = true;
    const auto names = model_server::names_of(world.server.nodes(), directory);
    if (!names.empty()) world.server.erase(std::string(directory) + "/" + names.front());
  }
  void remove_all() {
    removed = true;
    world.server.erase_all(directory);
  }

  bool advance() {
    const bool moved = world.step() || world.idle_step();
    listen();
    if (moved) return true;
    if (++stories_ > 3) return false;
    publish(stories_ == 2 ? 2 : 1);
    return true;
  }

  void run_out() {
    for (int i = 0; i < many_steps && world.broken().empty(); ++i) {
      if (!advance()) break;
    }
    for (const auto& one : readers_) {
      world.tell(one.player, release{});
      EXPECT_TRUE(world.finished(one.player));
      for (int number = one.covered; number < published_; ++number) {
        EXPECT_EQ(one.told.count(number), 1U) << "number " << number << " was never told:\n" << world.history();
      }
      if (removed) continue;
      EXPECT_EQ(static_cast<int>(one.told.size()), published_) << world.history();
      EXPECT_EQ(one.missed, 1) << "only in the first report:\n" << world.history();
    }
    ASSERT_TRUE(world.broken().empty()) << world.broken();
  }

  /// One of the readers' clients.
  [[nodiscard]] int client() const { return readers_.back().client; }

 private:
  struct reader {
    int client = -1;
    int player = -1;
    std::shared_ptr<std::vector<change_report>> reports = std::make_shared<std::vector<change_report>>();
    std::set<int> told = {};
    int covered = 0;  ///< How many were published when it said last that it may have missed some.
    int missed = 0;
  };

  void listen() {
    for (auto& one : readers_) {
      for (const auto& report : *one.reports) {
        for (const auto& change : report.changes) {
          const int number = std::stoi(change.data);
          EXPECT_TRUE(one.told.empty() || *one.told.rbegin() < number) << "twice, or out of order:\n"
                                                                       << world.history();
          one.told.insert(number);
        }
        EXPECT_FALSE(report.problem);
        if (!report.may_have_missed) continue;
        ++one.missed;
        one.covered = published_;
      }
      one.reports->clear();
    }
  }

  std::deque<reader> readers_;
  int published_ = 0;
  int stories_ = 0;
};

faults<reading_world> faults_of_reading() {
  faults<reading_world> all;
  all.emplace_back("reconnect", [](auto& in) { in.world.reconnect(in.client(), 0); });
  all.emplace_back("reconnect to a lagging server", [](auto& in) {
    in.world.lagging_servers = true;
    in.world.reconnect(in.client(), 0);
    in.world.lagging_servers = false;
  });
  all.emplace_back("session over", [](auto& in) { in.world.end_session(in.client(), 0, end::next_session); });
  all.emplace_back("published", [](auto& in) { in.publish(1); });
  all.emplace_back("the oldest is removed", [](auto& in) { in.remove_oldest(); });
  all.emplace_back("published, and removed", [](auto& in) {
    in.publish(1);
    in.remove_all();
    in.publish(1);
  });
  all.emplace_back("the directory is removed", [](auto& in) { in.remove_all(); });
  return all;
}

struct Readers : ::testing::TestWithParam<bool> {
  const beginning<reading_world> begin = [] { return std::make_unique<reading_world>(GetParam()); };
};

TEST_P(Readers, tell_each_change_once_and_in_order_with_every_fault_at_every_step) {
  ASSERT_GT(length_of(begin), 10);
  with_every_fault(begin, faults_of_reading());
}

TEST_P(Readers, tell_each_change_once_and_in_order_with_every_two_faults) {
  const auto all = faults_of_reading();
  with_every_pair(begin, all, all, 7);
}

INSTANTIATE_TEST_SUITE_P(Faults, Readers, ::testing::Bool(),
                         [](const auto& of) { return of.param ? "that_remove" : "that_remove_nothing"; });

}  // namespace change_faults_test
}  // namespace zkr::recipes::testing
