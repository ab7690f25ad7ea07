#include <gtest/gtest.h>

#include <cstdlib>
#include <functional>

#include "recipes/config_store/publish_machine.hpp"
#include "recipes/support/machine_world.hpp"
#include "zkrecipes/path.hpp"

// One publication against a model of a server, with every fault between every two steps: whatever it says of itself is
// compared with what the server saw, and at every moment each generation of the index is there, whole.
namespace zkr::recipes::testing {
namespace {

constexpr int many_steps = 500;
const int stride = std::getenv("ZKR_TEST_EXHAUSTIVE") != nullptr ? 1 : 211;  // of all triples of faults
const std::string path = "/s";
/// The publisher takes a new UUID if its mark loses a reply. They differ in the last digit.
const std::string our_uuids = "00000000-0000-0000-e000-";

class publish_world {
 public:
  const std::string orphan = path + "/data-00000000-0000-0000-0000-00000000dead-0";
  machine_world world;
  int client = world.add_client();
  int publisher = -1;
  bool decidable = true;  ///< Nothing happened yet that leaves it open whether it was published.
  bool tampered = false;  ///< Somebody has removed nodes of a store.
  bool clears = true;     ///< Its session and its client live until it has ended.
  bool was_ours = false;  ///< The index named our generation at some moment.
  std::shared_ptr<publish_progress> progress = std::make_shared<publish_progress>();

  publish_world() {
    world.shared_nodes = true;
    world.allowed_failures = {errc::session_lost, errc::connection_loss, errc::no_node, errc::ownership_lost};
    world.server.put(path, "");
    publish_another("00000000-0000-0000-0000-0000000000a0");
    world.server.put(orphan, "left by a publisher that is gone");
    publisher = world.add_machine(client, std::make_unique<publish_machine>(settings(), progress));
    world.start_machine(publisher);
  }

  [[nodiscard]] publish_settings settings() const {
    const auto& index = world.server.nodes().at(path);
    return {.path = path,
            .seen = parse_index(index.data).value(),
            .seen_stat = index.stat,
            .parts = {"a=1\n", "b=2\n"},
            .history = 10};
  }

  /// An administrator's copy of a publisher.
  void publish_another(const std::string& uuid) {
    if (world.server.nodes().count(path) == 0) return;
    const auto index = parse_index(world.server.nodes().at(path).data).value();
    const std::string text = "x=" + uuid + "\n";
    const config_entry next{.generation = index.current() + 1,
                            .uuid = uuid,
                            .parts = 1,
                            .bytes = text.size(),
                            .checksum = checksum_of(text),
                            .published_ms = 0};
    world.server.put(join_path(path, part_node(uuid, 0)), text);
    world.server.put(path, to_text(with_next(index, 1, next, 10)));
    if (world.server.nodes().count(orphan) != 0) world.server.erase(orphan);  // as every winner does
  }

  bool advance() {
    const bool moved = world.step() || world.idle_step();
    look();
    return moved;
  }

  void look() {
    const auto found = world.server.nodes().find(path);
    if (found == world.server.nodes().end()) return;
    const auto index = parse_index(found->second.data);
    ASSERT_TRUE(index) << found->second.data;
    for (const auto& entry : index->entries) {
      was_ours = was_ours || entry.uuid.starts_with(our_uuids);
      const auto whose = named_.emplace(entry.generation, entry.uuid).first->second;
      ASSERT_TRUE(tampered || whose == entry.uuid) << "a generation was overwritten:\n" << world.history();
      std::vector<std::string> parts;
      for (const auto& part : part_paths(path, entry)) {
        const auto at = world.server.nodes().find(part);
        if (at != world.server.nodes().end()) parts.push_back(at->second.data);
      }
      ASSERT_TRUE(tampered || assemble(parts, entry)) << "a generation is not whole:\n" << world.history();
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
    switch (said.front().what) {
      case publish_machine::emit_published:
        EXPECT_TRUE(was_ours) << "it says that it was published:\n" << world.history();
        break;
      case publish_machine::emit_beaten:
        EXPECT_FALSE(was_ours) << "it says that another was faster:\n" << world.history();
        break;
      default: {
        const bool unknown = said.front().problem->outcome() == outcome::unknown;
        EXPECT_TRUE(unknown || !was_ours) << "it says that it was not applied:\n" << world.history();
        EXPECT_FALSE(unknown && decidable) << "it could have been known:\n" << world.history();
      }
    }
    if (clears && !tampered) expect_cleared();
  }

  void expect_cleared() const {
    const auto index = parse_index(world.server.nodes().at(path).data).value();
    const auto children = model_server::names_of(world.server.nodes(), path);
    EXPECT_TRUE(leftovers(children, index).empty()) << leftovers(children, index).front() << "\n" << world.history();
    for (const auto& name : children) EXPECT_FALSE(name.starts_with(publisher_node(our_uuids))) << world.history();
  }

 private:
  std::map<std::uint64_t, std::string> named_;  // whose each generation is that the index ever named
};

using fault = std::pair<std::string, std::function<void(publish_world&)>>;
using end = machine_world::after_session;

std::vector<fault> all_faults() {
  std::vector<fault> all;
  for (const std::size_t applied : {0U, 1U, 2U}) {
    const auto text = ", " + std::to_string(applied) + " applied";
    all.emplace_back("reconnect" + text, [applied](publish_world& in) { in.world.reconnect(in.client, applied); });
    all.emplace_back("reconnect to a lagging server" + text, [applied](publish_world& in) {
      in.world.lagging_servers = true;
      in.world.reconnect(in.client, applied);
      in.world.lagging_servers = false;
    });
    all.emplace_back("session over" + text, [applied](publish_world& in) {
      if (!in.world.finished(in.publisher)) in.clears = false;
      in.world.end_session(in.client, applied, end::next_session);
    });
    all.emplace_back("session over for good" + text, [applied](publish_world& in) {
      in.decidable = in.clears = false;
      in.world.end_session(in.client, applied, end::shut_down);
    });
  }
  all.emplace_back("cancel", [](publish_world& in) { in.world.tell(in.publisher, cancel{}); });
  all.emplace_back("another publishes",
                   [](publish_world& in) { in.publish_another("00000000-0000-0000-0000-0000000000a1"); });
  all.emplace_back("another publishes twice", [](publish_world& in) {
    in.publish_another("00000000-0000-0000-0000-0000000000a1");
    in.publish_another("00000000-0000-0000-0000-0000000000a2");
  });
  all.emplace_back("the mark is removed", [](publish_world& in) {
    for (const auto& name : model_server::names_of(in.world.server.nodes(), path)) {
      if (name.starts_with(publisher_node(our_uuids))) in.world.server.erase(join_path(path, name));
    }
  });
  all.emplace_back("all is removed", [](publish_world& in) {
    in.decidable = false;
    in.tampered = true;
    in.world.server.erase_all(path);
  });
  return all;
}

TEST(Publications, say_what_became_of_them_with_every_fault_at_every_step) {
  publish_world undisturbed;
  int steps = 0;
  while (undisturbed.advance()) ++steps;
  ASSERT_GT(steps, 8);
  for (const auto& [name, strike] : all_faults()) {
    for (int at = 0; at <= steps; ++at) {
      publish_world in;
      for (int i = 0; i < at; ++i) in.advance();
      strike(in);
      in.look();
      in.run_out();
      if (::testing::Test::HasFailure()) FAIL() << "with \"" << name << "\" at step " << at;
    }
  }
}

TEST(Publications, say_what_became_of_them_with_every_three_faults) {
  const auto faults = all_faults();
  constexpr int later = 4;
  int triple = 0;
  for (const auto& [first_name, first] : faults) {
    for (const auto& [second_name, second] : faults) {
      for (const auto& [third_name, third] : faults) {
        for (int when = 0; when < later * later * later * 2; ++when) {
          if (++triple % stride != 0) continue;
          publish_world in;
          const auto pass = [&](int steps) {
            for (int i = 0; i < steps; ++i) in.advance();
          };
          pass(when / (later * later));
          first(in);
          in.look();
          pass(when / later % later);
          second(in);
          in.look();
          pass(when % later);
          third(in);
          in.look();
          in.run_out();
          if (::testing::Test::HasFailure()) {
            FAIL() << "with \"" << first_name << "\", \"" << second_name << "\", \"" << third_name << "\", at " << when;
          }
        }
      }
    }
  }
}

// The switch takes the publisher's mark away: where that is gone, a switch that comes late changes nothing.
TEST(Publications, are_not_switched_to_late_by_a_session_that_was_given_up) {
  constexpr int steps = 12;
  constexpr int later = 16;
  int denied = 0;
  for (int at = 0; at <= steps; ++at) {
    for (int wait = 0; wait <= later; ++wait) {
      publish_world in;
      in.clears = false;  // what the former session makes late is cleared away by the next publication
      for (int i = 0; i < at; ++i) in.advance();
      const bool switch_sent = in.world.history().find("commit [set") != std::string::npos;
      in.world.give_up_session(in.client);
      for (int i = 0; i < wait; ++i) in.advance();
      in.world.end_given_up_sessions();
      in.look();
      in.run_out();
      if (::testing::Test::HasFailure()) FAIL() << "given up at step " << at << ", arrived " << wait << " later";
      if (switch_sent && !in.was_ours) ++denied;
    }
  }
  EXPECT_GT(denied, 0);
}

}  // namespace
}  // namespace zkr::recipes::testing
