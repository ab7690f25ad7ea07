#include <functional>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "sim/one_client.hpp"
#include "support/code_of.hpp"
#include "zkrecipes/idempotent.hpp"
#include "zkrecipes/recipes/run_machine.hpp"

// Transactions whose request or reply is lost: idempotent_commit() and settled_machine::commit_once().
namespace zkr::testing::lost_commits {
namespace {

using namespace std::chrono_literals;
using recipes::committed;

struct with_rival : one_client {
  client rival = world.add_process().connect().value();

  result<committed> rival_commits(const transaction& writes) {
    return wait<committed>([&](auto done) { rival.async_commit(writes, std::move(done)); });
  }
  result<committed> commit(const transaction& writes, const idempotent_commit_options& options = {}) {
    return wait<committed>([&](auto done) { async_idempotent_commit(zk, writes, options, std::move(done)); });
  }
  /// Loses a request or its reply, and calls `meanwhile` before the client can reconnect.
  void interrupt(bool applied, std::size_t skip, const std::function<void()>& meanwhile) {
    applied ? world.lose_next_reply(process, skip) : world.lose_next_request(process, skip);
    process.refuse(0, true);
    EXPECT_TRUE(world.run_until([&] { return zk.session().state == session_state::suspended; }));
    meanwhile();
    process.refuse(0, false);
  }
  /// Loses the transaction of an idempotent_commit(), which follows the creation of its marker.
  result<committed> interrupted_commit(const transaction& writes, bool applied,
                                       const std::function<void()>& meanwhile) {
    return wait<committed>([&](auto done) {
      async_idempotent_commit(zk, writes, {}, std::move(done));
      interrupt(applied, 1, meanwhile);
    });
  }
};

const create_options sequential{.mode = create_mode::persistent_sequential};

bool is_unknown(const auto& answer) { return !answer && answer.error().outcome() == outcome::unknown; }

TEST(idempotent_commits, do_not_take_a_named_znode_for_a_deleted_sequential_one) {
  with_rival at;
  ASSERT_TRUE(at.rival_commits(transaction().create("/q")));
  const auto results =
      at.interrupted_commit(transaction().create("/q/o-", "", sequential).create("/q/o-0000009999"), true,
                            [&] { EXPECT_TRUE(at.rival_commits(transaction().remove("/q/o-0000000000"))); });
  ASSERT_EQ(code_of(results), errc::ok);
  EXPECT_EQ(results->at(0).path, "");
  EXPECT_EQ(results->at(1).path, "/q/o-0000009999");
}

TEST(idempotent_commits, are_applied_once_with_full_results_whichever_message_is_lost) {
  at_every_step<with_rival>([](with_rival& at, auto fault) {
    ASSERT_TRUE(
        at.rival_commits(transaction().create("/n").create("/old").create("/q").create("/q/j-", "", sequential)));
    fault();
    const auto results = at.commit(transaction()
                                       .set("/n", "1")
                                       .create("/q/j-", "a", sequential)
                                       .remove("/old")
                                       .create_with_stat("/new", "x")
                                       .create("/q/j-", "b", sequential));
    ASSERT_EQ(code_of(results), errc::ok);
    ASSERT_EQ(results->size(), 5U);
    EXPECT_EQ(at.world.find("/n")->stat.version, 1);
    EXPECT_EQ(results->at(0).stat, at.world.find("/n")->stat);
    EXPECT_EQ(results->at(1).path, "/q/j-0000000001");
    EXPECT_EQ(results->at(3).path, "/new");
    EXPECT_EQ(results->at(3).stat, at.world.find("/new")->stat);
    EXPECT_EQ(results->at(4).path, "/q/j-0000000002");
    EXPECT_EQ(at.world.nodes("/q/").size(), 3U);
    EXPECT_TRUE(at.world.run_until([&] { return at.world.nodes("/_commit_").empty(); }, 1s));
  });
}

TEST(idempotent_commits, report_the_rejected_operation_whichever_message_is_lost) {
  at_every_step<with_rival>([](with_rival& at, auto fault) {
    fault();
    const auto results = at.commit(transaction().create("/a").set("/missing", "1"));
    ASSERT_EQ(code_of(results), errc::no_node);
    EXPECT_EQ(results.error().outcome(), outcome::not_applied);
    EXPECT_EQ(results.error().failed_operation(), 1U);
    EXPECT_EQ(results.error().path(), "/missing");
    EXPECT_TRUE(at.world.run_until([&] { return at.world.nodes("/_commit_").empty(); }, 1s));
  });
}

TEST(idempotent_commits, do_not_take_an_identical_transaction_of_another_client_for_their_own) {
  with_rival at;
  ASSERT_TRUE(at.create("/n", "5"));
  const auto writes = transaction().set("/n", "6", 0);
  const auto results = at.interrupted_commit(writes, false, [&] { EXPECT_TRUE(at.rival_commits(writes)); });
  ASSERT_EQ(code_of(results), errc::bad_version);
  EXPECT_EQ(results.error().outcome(), outcome::not_applied);
}

TEST(idempotent_commits, succeed_although_another_client_has_overwritten_everything) {
  with_rival at;
  ASSERT_TRUE(at.rival_commits(transaction().create("/n").create("/q")));
  const auto results = at.interrupted_commit(transaction().set("/n", "1").create("/q/j-", "", sequential), true, [&] {
    EXPECT_TRUE(
        at.rival_commits(transaction().set("/n", "2").remove("/q/j-0000000000").create("/q/j-", "", sequential)));
  });
  ASSERT_EQ(code_of(results), errc::ok);
  EXPECT_EQ(results->at(0).stat, stat_t{});
  EXPECT_EQ(results->at(1).path, "");
  EXPECT_EQ(at.world.find("/n")->data, "2");
}

TEST(idempotent_commits, have_an_unknown_outcome_if_another_client_changes_the_marker) {
  for (const bool applied : {false, true}) {
    for (const bool deletes : {false, true}) {
      with_rival at;
      ASSERT_TRUE(at.create("/n"));
      EXPECT_TRUE(is_unknown(at.interrupted_commit(transaction().set("/n", "1"), applied, [&] {
        const auto marker = at.world.nodes("/_commit_").at(0);
        EXPECT_TRUE(at.rival_commits(deletes ? transaction().remove(marker) : transaction().set(marker, "")));
      })));
      EXPECT_EQ(at.world.find("/n")->stat.version, applied ? 1 : 0);
    }
  }
}

TEST(idempotent_commits, keep_their_marker_under_marker_parent) {
  with_rival at;
  const auto missing = at.commit(transaction().create("/a"), {.marker_parent = "/markers"});
  ASSERT_EQ(code_of(missing), errc::no_node);
  EXPECT_EQ(missing.error().outcome(), outcome::not_applied);
  EXPECT_THAT(missing.error().message(), ::testing::HasSubstr("marker_parent"));
  ASSERT_TRUE(at.create("/markers"));
  EXPECT_TRUE(at.commit(transaction().create("/a"), {.marker_parent = "/markers"}));
  EXPECT_TRUE(at.world.run_until([&] { return at.world.find("/markers")->stat.cversion == 2; }, 1s));
}

TEST(idempotent_commits, need_marker_parent_under_a_protected_root) {
  with_rival at;
  ASSERT_TRUE(at.create("/app"));
  ASSERT_TRUE(at.wait<void>([&](auto done) { at.zk.async_set_acl("/", read_acl(), any_version, std::move(done)); }));
  const auto refused = at.commit(transaction().create("/app/a"));
  ASSERT_EQ(code_of(refused), errc::no_auth);
  EXPECT_THAT(refused.error().message(), ::testing::HasSubstr("marker_parent"));
  EXPECT_FALSE(at.world.find("/app/a"));
  EXPECT_TRUE(at.commit(transaction().create("/app/a"), {.marker_parent = "/app"}));
}

TEST(idempotent_commits, reject_bad_input_before_they_write) {
  with_rival at;
  const auto before = at.world.find("/")->stat;
  EXPECT_EQ(code_of(at.commit({})), errc::invalid_argument);
  EXPECT_EQ(code_of(at.commit(transaction().create("a"))), errc::invalid_path);
  EXPECT_EQ(code_of(at.commit(transaction().create("/a"), {.marker_parent = ""})), errc::invalid_path);
  EXPECT_EQ(code_of(idempotent_commit(operations(), transaction().create("/a"))), errc::closed);
  EXPECT_EQ(at.world.find("/")->stat, before);
}

TEST(idempotent_commits, never_lie_or_repeat_under_random_faults) {
  int succeeded_after_fault = 0;
  int unknown = 0;
  int rejected = 0;
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    std::mt19937_64 random(seed);
    simulation world({.seed = seed, .servers = seed % 2 == 0 ? 3U : 1U});
    const std::vector<simulation::process*> processes = {&world.add_process(), &world.add_process()};
    std::vector<client> clients;
    clients.reserve(processes.size());
    for (auto* one : processes) clients.push_back(one->connect({.session_timeout = 4s}).value());
    ASSERT_TRUE(wait_for<committed>(world, [&](auto done) {
      clients[0].async_commit(transaction().create("/n").create("/log"), std::move(done));
    }));
    if (world.server_count() > 1) world.lag_server(random() % 3, 50ms);

    // Both clients write the same data to /n, in some rounds at the same version. Only the log tells them apart.
    std::vector<std::pair<std::string, result<committed>>> answers;
    for (std::size_t round = 0; round < 8; ++round) {
      const auto version = random() % 2 == 0 ? any_version : world.find("/n")->stat.version;
      for (std::size_t who = 0; who < clients.size(); ++who) {
        const auto prefix = "/log/" + std::to_string(round) + "-" + std::to_string(who) + "-";
        const auto fault = random() % 3;
        if (fault == 0) world.lose_next_reply(*processes[who], random() % 3);
        if (fault == 1) world.lose_next_request(*processes[who], random() % 3);
        auto note = [&, prefix, who, connection = clients[who].session().connection](result<committed> answer) {
          if (answer && clients[who].session().connection != connection) ++succeeded_after_fault;
          answers.emplace_back(prefix, std::move(answer));
        };
        async_idempotent_commit(clients[who], transaction().set("/n", "same", version).create(prefix, "", sequential),
                                {}, std::move(note), {.timeout = random() % 8 == 0 ? 6ms : 15000ms});
      }
      world.run_for(std::chrono::microseconds(random() % 12'000));
      const auto upset = random() % 4;
      if (upset == 0) world.expire_sessions(*processes[random() % 2]);
      if (upset == 1) world.drop_connections(*processes[random() % 2]);
      ASSERT_TRUE(world.run_until([&] { return answers.size() == 2 * (round + 1); }));
    }
    world.run_for(10s);

    for (const auto& [prefix, answer] : answers) {
      const auto entries = world.nodes(prefix);
      if (is_unknown(answer)) {
        ++unknown;
        EXPECT_LE(entries.size(), 1U) << prefix;
        continue;
      }
      if (!answer) ++rejected;
      ASSERT_EQ(entries.size(), answer ? 1U : 0U) << prefix;
      if (answer && !answer->at(1).path.empty()) {
        EXPECT_EQ(answer->at(1).path, entries[0]);
      }
    }
    EXPECT_THAT(world.nodes("/_commit_"), ::testing::IsEmpty());
  }
  EXPECT_GT(succeeded_after_fault, 100);
  EXPECT_GT(unknown, 10);
  EXPECT_GT(rejected, 50);
}

// ---- commit_once ----

using make_writes = std::function<transaction(const std::string& uuid)>;

const create_options ephemeral_marker{.mode = create_mode::ephemeral};

class committing_machine final : public recipes::settled_machine {
 public:
  committing_machine(make_writes writes, const stat_t& seen)
      : settled_machine("test", "/"), writes_(std::move(writes)), seen_(seen) {}

 private:
  void begin() override {
    commit_once(
        writes_(uuid()), [this](recipes::settled<committed> all) { all ? succeed() : fail(all.error()); }, seen_);
  }
  const make_writes writes_;
  const stat_t seen_;
};

/// Loses the request or the reply of a commit_once(), and lets another client commit `rivals` before the reconnect.
result<void> commit_once_beside(const make_writes& writes, bool applied, const transaction& rivals) {
  with_rival at;
  EXPECT_TRUE(at.rival_commits(transaction().create("/n").create("/q").create("/q/old")));
  EXPECT_TRUE(at.create("/marker", "", ephemeral_marker));
  return at.wait<void>([&](auto done) {
    recipes::run_machine(at.zk, std::make_unique<committing_machine>(writes, at.world.find("/marker")->stat),
                         std::move(done), {});
    at.interrupt(applied, 0, [&] { EXPECT_TRUE(at.rival_commits(rivals)); });
  });
}

std::vector<transaction> every_effect() {
  return {transaction().create("/effect"), transaction().set("/n", "1"), transaction().remove("/q/old"),
          transaction().create("/q/j-", "", sequential)};
}

TEST(commit_once, does_not_take_the_marker_of_another_client_for_its_own) {
  for (const auto& effect : every_effect()) {
    const auto creates = [&](const std::string&) {
      return transaction(effect).create("/done", "ours", ephemeral_marker);
    };
    const auto sets = [&](const std::string&) { return transaction(effect).set("/marker", "ours", 0); };
    for (const std::string data : {"theirs", "ours"}) {
      EXPECT_TRUE(is_unknown(commit_once_beside(creates, false, transaction().create("/done", data)))) << data;
      EXPECT_TRUE(is_unknown(commit_once_beside(sets, false, transaction().set("/marker", data)))) << data;
    }
  }
  const auto only_marker = [](const std::string& uuid) { return transaction().create("/done", uuid); };
  EXPECT_TRUE(is_unknown(commit_once_beside(only_marker, false, transaction().create("/done", "theirs"))));
  EXPECT_TRUE(is_unknown(
      commit_once_beside(only_marker, false, transaction().create("/done", "", {.mode = create_mode::ephemeral}))));
}

TEST(commit_once, recognizes_its_transaction_by_the_znodes_that_it_wrote) {
  auto effects = every_effect();
  effects.push_back(
      transaction().create("/t", "1").set("/t", "2").create("/u").remove("/u").remove("/q/old").remove("/q"));
  for (const auto& effect : effects) {
    const auto creates = [&](const std::string&) {
      return transaction(effect).create_with_stat("/done", "ours", ephemeral_marker);
    };
    const auto sets = [&](const std::string&) { return transaction(effect).set("/marker", "ours", 0); };
    for (const bool applied : {false, true}) {
      EXPECT_EQ(code_of(commit_once_beside(creates, applied, transaction().check("/"))), errc::ok);
      EXPECT_EQ(code_of(commit_once_beside(sets, applied, transaction().check("/"))), errc::ok);
    }
  }
}

TEST(commit_once, needs_only_the_marker_if_that_has_its_uuid) {
  const auto overwrite = transaction().set("/n", "2");
  const auto in_name = [](const std::string& uuid) { return transaction().set("/n", "1").create("/done-" + uuid); };
  const auto in_data = [](const std::string& uuid) { return transaction().set("/n", "1").set("/marker", uuid, 0); };
  EXPECT_EQ(code_of(commit_once_beside(in_name, true, overwrite)), errc::ok);
  EXPECT_EQ(code_of(commit_once_beside(in_data, true, overwrite)), errc::ok);
}

}  // namespace
}  // namespace zkr::testing::lost_commits
