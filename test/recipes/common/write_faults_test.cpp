#include <gtest/gtest.h>

#include <functional>

#include "recipes/common/write_machine.hpp"
#include "recipes/support/every_fault.hpp"
#include "recipes/support/machine_world.hpp"

// One conditional write against a model of a server, with every fault between every two steps: whatever it says of itself is
// compared with what the server saw.
namespace zkr::recipes::testing {
namespace write_faults_test {

constexpr int many_steps = 500;
const int stride = exhaustive ? 1 : 29;  // of all triples of faults
constexpr const char* path = "/v";

/// A write of "mine", by a client that has made a receipt before, or has not.
class write_world {
 public:
  machine_world world;
  int client = world.add_client();
  int writer = -1;
  bool decidable = true;  ///< Nothing happened yet that leaves it open whether the write was applied.
  bool was_mine = false;  ///< The server had our data at some moment.
  std::shared_ptr<receipts> box = std::make_shared<receipts>(operations());
  std::shared_ptr<write_progress> progress = std::make_shared<write_progress>();

  explicit write_world(bool with_receipt) {
    world.shared_nodes = true;
    world.allowed_failures = {errc::session_lost, errc::connection_loss, errc::no_node};
    world.server.put(path, "old");
    const auto seen = world.server.nodes().at(path).stat;
    const std::string kept = "/v/receipt-kept";
    if (with_receipt) {
      world.server.put(kept, "", world.session_of(client));
      box->put_back({kept, world.server.nodes().at(kept).stat});
    }
    writer = world.add_machine(
        client, std::make_unique<write_machine>(write_settings{"shared_value", path, "mine", seen}, box, progress));
    world.start_machine(writer);
  }

  bool advance() {
    const bool moved = world.step() || world.idle_step();
    look();
    return moved;
  }
  void look() {
    const auto found = world.server.nodes().find(path);
    if (found != world.server.nodes().end() && found->second.data == "mine") was_mine = true;
  }

  void run_out() {
    for (int i = 0; i < many_steps && world.broken().empty(); ++i) {
      if (!advance()) break;
    }
    ASSERT_TRUE(world.broken().empty()) << world.broken();
    ASSERT_TRUE(world.finished(writer)) << "it hangs, or never ends:\n" << world.history();
    const auto& said = world.said(writer);
    ASSERT_EQ(said.size(), 1U) << world.history();
    switch (said.front().what) {
      case write_machine::emit_written: EXPECT_TRUE(was_mine) << "it says that it wrote:\n" << world.history(); break;
      case write_machine::emit_beaten:
        EXPECT_FALSE(was_mine && decidable) << "it says that another was faster:\n" << world.history();
        break;
      default: {
        const bool unknown = said.front().problem->outcome() == outcome::unknown;
        EXPECT_TRUE(unknown || !was_mine) << "it says that it was not applied:\n" << world.history();
        EXPECT_FALSE(unknown && decidable) << "it could have been known:\n" << world.history();
      }
    }
  }
};

using end = machine_world::after_session;

faults<write_world> all_faults() {
  faults<write_world> all;
  for (const std::size_t applied : {0U, 1U}) {
    const auto text = applied == 0 ? ", not applied" : ", applied";
    all.emplace_back("reconnect" + std::string(text),
                     [applied](write_world& in) { in.world.reconnect(in.client, applied); });
    all.emplace_back("reconnect to a lagging server" + std::string(text), [applied](write_world& in) {
      in.world.lagging_servers = true;
      in.world.reconnect(in.client, applied);
      in.world.lagging_servers = false;
    });
    all.emplace_back("session over" + std::string(text), [applied](write_world& in) {
      in.decidable = false;
      in.world.end_session(in.client, applied, end::next_session);
    });
    all.emplace_back("session over for good" + std::string(text), [applied](write_world& in) {
      in.decidable = false;
      in.world.end_session(in.client, applied, end::shut_down);
    });
  }
  all.emplace_back("cancel", [](write_world& in) {
    in.decidable = false;
    in.world.tell(in.writer, cancel{});
  });
  all.emplace_back("another writes", [](write_world& in) { in.world.server.put(path, "theirs"); });
  all.emplace_back("another writes twice", [](write_world& in) {
    in.world.server.put(path, "theirs");
    in.world.server.put(path, "theirs too");
  });
  all.emplace_back("all is removed", [](write_world& in) {
    in.decidable = false;
    in.world.server.erase_all(path);
  });
  for (auto& [name, strike] : all) {
    strike = [struck = strike](write_world& in) {
      struck(in);
      in.look();
    };
  }
  return all;
}

struct Writes : ::testing::TestWithParam<bool> {};

TEST_P(Writes, say_what_became_of_them_with_every_fault_at_every_step) {
  const beginning<write_world> begin = [] { return std::make_unique<write_world>(GetParam()); };
  ASSERT_GT(length_of(begin), 1);
  with_every_fault(begin, all_faults());
}

TEST_P(Writes, say_what_became_of_them_with_every_three_faults) {
  const auto all = all_faults();
  constexpr int later = 4;
  int triple = 0;
  for (const auto& [first_name, first] : all) {
    for (const auto& [second_name, second] : all) {
      for (const auto& [third_name, third] : all) {
        for (int when = 0; when < later * later * 2; ++when) {
          if (++triple % stride != 0) continue;
          write_world in(GetParam());
          advance(in, when / (later * later));
          first(in);
          advance(in, when / later % later);
          second(in);
          advance(in, when % later);
          third(in);
          in.run_out();
          if (HasFailure()) {
            FAIL() << "with \"" << first_name << "\", \"" << second_name << "\", \"" << third_name << "\", at " << when;
          }
        }
      }
    }
  }
}

INSTANTIATE_TEST_SUITE_P(Faults, Writes, ::testing::Bool(),
                         [](const auto& of) { return of.param ? "with_a_receipt" : "without_a_receipt"; });

}  // namespace write_faults_test
}  // namespace zkr::recipes::testing
