#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "kit/acl_inheritance.hpp"
#include "recipes/config_store/config_index.hpp"
#include "sim/wait_for.hpp"
#include "support/code_of.hpp"

// A store whose znode was overwritten, and a publisher that has forgotten the store's ACL.
namespace zkr::testing::config_mistakes {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

config_content numbered(std::uint64_t generation) {
  return {{"k", std::string(100, 'x') + std::to_string(generation)}};
}

struct mistaken_store : ::testing::Test {
  result<config_published> replace(std::uint64_t number) {
    return wait_for<config_published>(world,
                                      [&](auto done) { store.async_replace(numbered(number), {}, std::move(done)); });
  }
  result<config_published> rollback(std::uint64_t to) {
    return wait_for<config_published>(world, [&](auto done) { store.async_rollback(to, {}, std::move(done)); });
  }
  result<config_content> content(std::uint64_t which) {
    return wait_for<config_content>(world, [&](auto done) { store.async_content(which, std::move(done)); });
  }
  result<std::vector<std::uint64_t>> history() {
    const auto all =
        wait_for<std::vector<config_generation>>(world, [&](auto done) { store.async_history(std::move(done)); });
    if (!all) return all.error();
    std::vector<std::uint64_t> numbers;
    for (const auto& one : *all) numbers.push_back(one.number);
    return numbers;
  }
  void publish_up_to(std::uint64_t last) {
    for (std::uint64_t number = 1; number <= last; ++number) ASSERT_TRUE(replace(number));
    world.run_for(1s);
  }
  void overwrite(const std::string& data) {
    ASSERT_TRUE(wait_for<stat_t>(world, [&](auto done) { zk.async_set("/c", data, any_version, std::move(done)); }));
  }
  void create(const std::string& path, const std::string& data, const acl_list& acl = {}) {
    ASSERT_TRUE(
        wait_for<created>(world, [&](auto done) { zk.async_create(path, data, {.acl = acl}, std::move(done)); }));
  }
  void set_acl(const acl_list& acl) {
    ASSERT_TRUE(wait_for<void>(world, [&](auto done) { zk.async_set_acl("/c", acl, any_version, std::move(done)); }));
  }
  acl_list acl_of(const std::string& path) {
    return wait_for<node_acl>(world, [&](auto done) { zk.async_get_acl(path, std::move(done)); }).value().acl;
  }

  simulation world;
  simulation::process& process = world.add_process();
  client zk = process.connect({.default_acl = open_acl()}).value();
  config_store store{zk, {.path = "/c", .history = 4, .part_bytes = 64}};
};

TEST_F(mistaken_store, is_repaired_with_its_history_however_often_it_was_overwritten) {
  publish_up_to(5);
  config_store reader(zk, {.path = "/c"});
  reader.async_start({});
  for (const std::string data : {"k=1", "", "zkr-config 1\n"}) {
    overwrite(data);
    const auto changed = wait_for<config_published>(world, [&](auto done) {
      store.async_publish({{"l", "1"}}, {}, std::move(done));
    });
    ASSERT_EQ(code_of(changed), errc::data_inconsistency);
    EXPECT_THAT(changed.error().message(), HasSubstr("generations 2 to 5"));
    EXPECT_EQ(code_of(history()), errc::data_inconsistency);
    EXPECT_EQ(content(3).value(), numbered(3));
  }
  EXPECT_EQ(rollback(4).value().generation, 6U);
  world.run_for(1s);
  EXPECT_THAT(history().value(), ElementsAre(6, 5, 4, 3));
  const auto now = reader.snapshot();
  EXPECT_EQ(*now->content, numbered(4));
  EXPECT_FALSE(now->problem);

  overwrite("");
  EXPECT_EQ(replace(7).value().generation, 7U);
  world.run_for(1s);
  EXPECT_THAT(history().value(), ElementsAre(7, 6, 5, 4));
  EXPECT_EQ(content(5).value(), numbered(5));
}

TEST_F(mistaken_store, has_the_generations_of_an_earlier_release_numbered_by_its_version) {
  create("/c", "");
  for (const std::uint64_t number : {1U, 2U, 3U}) {
    const auto uuid = std::to_string(9 - number) + "0000000-0000-4000-8000-000000000000";
    if (number > 1) create("/c/" + recipes::part_node(uuid, 0), format_config(numbered(number)));
    overwrite("an index");
  }
  create("/c/" + recipes::part_node("a0000000-0000-4000-8000-000000000000", 0), "k=a crashed publisher's hal");
  overwrite("k=1");
  EXPECT_EQ(rollback(2).value().generation, 4U);
  EXPECT_THAT(history().value(), ElementsAre(4, 3, 2));
  EXPECT_EQ(content(3).value(), numbered(3));
  EXPECT_EQ(content(4).value(), numbered(2));
}

TEST_F(mistaken_store, keeps_its_history_if_a_repair_fails) {
  publish_up_to(2);
  overwrite("");
  set_acl({{perms::all & ~perms::write, "world", "anyone"}});
  EXPECT_EQ(code_of(replace(9)), errc::no_auth);
  world.run_for(1s);
  set_acl(open_acl());
  EXPECT_EQ(rollback(1).value().generation, 3U);
  EXPECT_THAT(history().value(), ElementsAre(3, 2, 1));
}

TEST_F(mistaken_store, is_repaired_as_a_copy_whose_pieces_are_younger_than_its_emptied_znode) {
  create("/c", "");
  for (const std::uint64_t number : {1U, 2U}) {  // as an earlier release has named them
    const auto uuid = std::to_string(number) + "0000000-0000-4000-8000-000000000000";
    create("/c/" + recipes::part_node(uuid, 0), format_config(numbered(number)));
  }
  EXPECT_EQ(code_of(history()), errc::data_inconsistency);
  EXPECT_EQ(rollback(1).value().generation, 3U);
  world.run_for(1s);
  EXPECT_THAT(history().value(), ElementsAre(3, 2, 1));
  EXPECT_EQ(content(2).value(), numbered(2));
}

TEST_F(mistaken_store, needs_no_repair_after_its_first_publishers_have_crashed) {
  create("/c", "");
  for (const std::string uuid : {"10000000-0000-4000-e000-000000000001", "20000000-0000-4000-e000-000000000001",
                                 "30000000-0000-4000-8000-000000000000"}) {
    create("/c/" + recipes::part_node(uuid, 0), "k=1\n");
  }
  EXPECT_THAT(history().value(), ElementsAre());
  const auto changed = wait_for<config_published>(world, [&](auto done) {
    store.async_publish({{"l", "1"}}, 0, std::move(done));
  });
  EXPECT_EQ(changed.value().generation, 1U);
  world.run_for(1s);
  EXPECT_EQ(world.nodes("/c/data-").size(), 1U);
}

TEST_F(mistaken_store, is_repaired_once_whichever_request_or_reply_is_lost) {
  publish_up_to(4);
  std::uint64_t last = 4;
  for (std::size_t skipped = 0; skipped < 20; ++skipped) {
    for (const bool loses_reply : {true, false}) {
      overwrite("k=1");
      loses_reply ? world.lose_next_reply(process, skipped) : world.lose_next_request(process, skipped);
      const auto repaired = rollback(last++);
      ASSERT_TRUE(repaired) << skipped << ": " << repaired.error().message();
      for (int i = 0; i < 20; ++i) (void)history();  // uses up the fault, if the repair has not
      ASSERT_THAT(history().value(), ElementsAre(last, last - 1, last - 2, last - 3)) << skipped;
    }
  }
}

TEST_F(mistaken_store, gives_its_acl_to_a_new_generation_unless_the_publisher_names_one) {
  const acl_list guarded{{perms::all, "digest", digest_id("ann:secret")}, {perms::read, "world", "anyone"}};
  ASSERT_TRUE(wait_for<void>(world, [&](auto done) { zk.async_add_auth("digest", "ann:secret", std::move(done)); }));
  create("/c", "", guarded);
  publish_up_to(1);
  ASSERT_EQ(world.nodes("/c/data-").size(), 2U);
  for (const auto& piece : world.nodes("/c/data-")) EXPECT_EQ(acl_of(piece), guarded);
  store = config_store(zk, {.path = "/c", .history = 1, .acl = open_acl()});
  ASSERT_TRUE(replace(2));
  world.run_for(1s);
  EXPECT_EQ(acl_of(world.nodes("/c/data-").at(0)), open_acl());
}

TEST_F(mistaken_store, publishes_nothing_if_its_acl_cannot_be_copied) {
  ASSERT_TRUE(wait_for<void>(world, [&](auto done) { zk.async_add_auth("digest", "ann:secret", std::move(done)); }));
  create(
      "/c", "",
      {{perms::all & ~perms::admin, "digest", digest_id("ann:secret")}, {perms::read, "digest", digest_id("bob:b")}});
  const auto published = replace(1);
  ASSERT_EQ(code_of(published), errc::no_auth);
  EXPECT_THAT(published.error().message(), HasSubstr("requires ADMIN permission"));
  EXPECT_THAT(world.nodes("/c/"), ElementsAre());
}

TEST_F(mistaken_store, takes_no_secret_from_a_client_with_a_private_default_acl_while_it_is_open) {
  publish_up_to(1);
  const auto ann = process.connect({.auth = {{"digest", "ann:secret"}}, .default_acl = creator_all_acl()}).value();
  store = config_store(ann, {.path = "/c"});
  const auto refused = replace(2);
  ASSERT_EQ(code_of(refused), errc::invalid_argument);
  EXPECT_THAT(refused.error().message(), HasSubstr("zkr acl set -r"));
  EXPECT_THAT(history().value(), ElementsAre(1));
  store = config_store(ann, {.path = "/c", .acl = open_acl()});
  EXPECT_TRUE(replace(2));
  set_acl({{perms::all, "digest", digest_id("ann:secret")}, read_acl().front()});
  store = config_store(ann, {.path = "/c"});
  EXPECT_TRUE(replace(3)) << "the store has public readers on purpose";
  store = config_store(zk, {.path = "/c"});
}

TEST_F(mistaken_store, can_be_replaced_after_a_change_of_password_has_locked_its_generations) {
  create("/c", "");
  store = config_store(zk, {.path = "/c", .acl = {{perms::all, "digest", digest_id("ann:old")}}});
  publish_up_to(1);
  store = config_store(zk, {.path = "/c"});
  EXPECT_THAT(rollback(1).error().message(), HasSubstr("change the ACL of the whole tree"));
  ASSERT_TRUE(replace(2));
  EXPECT_EQ(content(2).value(), numbered(2));
}

TEST_F(mistaken_store, has_its_history_shortened_only_by_a_publisher_that_sets_the_length) {
  store = config_store(zk, {.path = "/c", .history = 100});
  publish_up_to(15);
  store = config_store(zk, {.path = "/c"});
  ASSERT_TRUE(replace(16));
  EXPECT_EQ(history().value().size(), 15U);
  overwrite("");
  world.run_for(1s);
  ASSERT_TRUE(replace(17));
  EXPECT_GE(history().value().size(), 15U) << "a repair keeps it too";
  store = config_store(zk, {.path = "/c", .history = 2});
  EXPECT_EQ(replace(17).value().generation, 18U) << "the content is the same, but the history is too long";
  EXPECT_THAT(history().value(), ElementsAre(18, 17));
}

TEST_F(mistaken_store, keeps_ten_generations_by_default) {
  store = config_store(zk, {.path = "/c"});
  publish_up_to(12);
  EXPECT_EQ(history().value().size(), 10U);
}

TEST_F(mistaken_store, gets_no_generation_for_unchanged_content) {
  publish_up_to(2);
  ASSERT_EQ(rollback(1).value().generation, 3U);
  store = config_store(zk, {.path = "/c"});
  const auto publish = [&](config_store::expectation expected) {
    return wait_for<config_published>(world, [&](auto done) {
      store.async_publish({{"absent", std::nullopt}}, expected, std::move(done));
    });
  };
  for (const auto& same : {replace(1), rollback(1), publish({}), publish(3)}) {
    EXPECT_EQ(same.value().generation, 3U);
    EXPECT_TRUE(same.value().changes.empty());
  }
  EXPECT_EQ(code_of(publish(2)), errc::bad_version);
  EXPECT_THAT(history().value(), ElementsAre(3, 2, 1));
  const auto now = store.snapshot();
  EXPECT_EQ(*now->content, numbered(1));
}

TEST_F(mistaken_store, gets_a_first_generation_without_keys) {
  const auto first =
      wait_for<config_published>(world, [&](auto done) { store.async_replace({}, {}, std::move(done)); });
  EXPECT_EQ(first.value().generation, 1U);
}

TEST_F(mistaken_store, is_repaired_by_the_content_that_it_had) {
  publish_up_to(1);
  zk.async_remove(world.nodes("/c/data-").at(0), any_version, {});
  EXPECT_EQ(replace(1).value().generation, 2U) << "the snapshot still has the content";
  EXPECT_EQ(content(2).value(), numbered(1));
  overwrite("k=1");
  EXPECT_EQ(replace(1).value().generation, 3U);
  EXPECT_EQ(code_of(history()), errc::ok);
}

TEST(config_publisher, does_not_let_a_lagging_server_decide_that_nothing_changes) {
  simulation world({.seed = 3, .servers = 3});
  ASSERT_TRUE(world.run_until([&] { return world.leader().has_value(); }));
  const auto leader = world.leader().value_or(0);
  const auto follower = (leader + 1) % 3;
  const auto connect_to = [&](std::size_t server) {
    auto& process = world.add_process();
    process.use_servers({server});
    return process.connect().value();
  };
  const auto near = connect_to(leader);
  const auto far = connect_to(follower);
  const auto replace = [&](const client& on, std::uint64_t number) {
    config_store store(on, {.path = "/c"});
    return wait_for<config_published>(world,
                                      [&](auto done) { store.async_replace(numbered(number), {}, std::move(done)); })
        .value()
        .generation;
  };
  ASSERT_EQ(replace(near, 1), 1U);
  world.run_for(2s);
  world.lag_server(follower, 300ms);
  ASSERT_EQ(replace(near, 2), 2U);
  EXPECT_EQ(replace(far, 1), 3U);
}

TEST(acl_of_a_generation, is_never_a_part_of_the_stores_acl) {
  using zkr::detail::whole_acl;
  const acl_entry ann{perms::read | perms::write, "digest", "ann:x"};
  const acl_entry readers{perms::read, "ip", "10.0.0.0/8"};
  const std::vector<identity> as_ann{{"ip", "10.0.0.1"}, {"digest", "ann"}};
  EXPECT_EQ(whole_acl({readers}, {}), acl_list{readers});
  EXPECT_EQ(whole_acl({ann, readers}, as_ann), (acl_list{readers, {ann.perms, "auth", ""}}));
  EXPECT_FALSE(whole_acl({ann, read_acl().front()}, {})) << "ann would lose her access";
  EXPECT_FALSE(whole_acl({ann, {perms::write, "digest", "bob:x"}}, as_ann)) << "bob would lose his access";
  EXPECT_FALSE(whole_acl({ann}, {{"digest", "ann"}, {"digest", "bob"}})) << "bob would gain access";
  EXPECT_FALSE(whole_acl({ann, ann}, as_ann)) << "her other password would lose its access";
  EXPECT_FALSE(whole_acl({{perms::all, "digest", "ann:x"}, readers}, as_ann)) << "this client has another password";
}

TEST(config_publisher, publishes_on_every_kind_of_server) {
  for (const auto profile : server_compatibilities) {
    simulation world({.compatibility = profile});
    const auto zk = world.add_process().connect().value();
    config_store store(zk, {.path = "/c"});
    for (const std::uint64_t number : {1U, 2U}) {
      EXPECT_TRUE(wait_for<config_published>(world, [&](auto done) {
        store.async_replace(numbered(number), {}, std::move(done));
      })) << to_string(profile);
    }
  }
}

}  // namespace
}  // namespace zkr::testing::config_mistakes
