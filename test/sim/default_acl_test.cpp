#include "sim/one_client.hpp"
#include "zkrecipes/recipes/kit/helpers.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/recipes/partition_group.hpp"
#include "zkrecipes/recipes/shared_mutex.hpp"
#include "zkrecipes/tree.hpp"

// client_options::default_acl, and the clients that must set it.
namespace zkr::testing::default_acl_test {
namespace {

using ::testing::HasSubstr;

const acl_list only_ann{{perms::all, "digest", digest_id("ann:secret")}};

struct anns_client : one_client {
  explicit anns_client(acl_list acl = creator_all_acl())
      : one_client({.auth = {{"digest", "ann:secret"}}, .default_acl = std::move(acl)}) {}

  acl_list acl_of(const std::string& path) {
    return wait<node_acl>([&](auto done) { zk.async_get_acl(path, std::move(done)); }).value().acl;
  }
};

TEST(default_acl, is_required_of_a_client_with_credentials_before_it_connects) {
  simulation world;
  for (auto options :
       {client_options{.auth = {{"ensemble", "prod"}, {"digest", "ann:secret"}}},
        client_options{.tls = tls_options{.certificate_file = "ann.pem"}},
        client_options{.login = login_options{"ann", "secret"}}, client_options{.kerberos = kerberos_options{}}}) {
    const auto refused = world.add_process().connect(std::move(options));
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().code(), errc::invalid_argument);
    EXPECT_THAT(refused.error().detail(), HasSubstr("default_acl"));
  }
}

TEST(default_acl, is_required_by_add_auth_which_then_sends_nothing) {
  anns_client at;
  ASSERT_TRUE(at.create("/hers"));
  auto plain = at.world.add_process().connect().value();
  const auto added = at.wait<void>([&](auto done) { plain.async_add_auth("digest", "ann:secret", std::move(done)); });
  ASSERT_FALSE(added);
  EXPECT_EQ(added.error().code(), errc::invalid_argument);
  EXPECT_THAT(added.error().detail(), HasSubstr("default_acl"));
  EXPECT_EQ(at.wait<node>([&](auto done) { plain.async_get("/hers", std::move(done)); }).error().code(), errc::no_auth);
}

TEST(default_acl, is_not_required_of_a_client_without_an_identity) {
  simulation world;
  EXPECT_TRUE(world.add_process().connect({.auth = {{"ensemble", "prod"}}}).has_value());
  EXPECT_TRUE(world.add_process().connect({.tls = tls_options{.ca_file = "ca.pem"}}).has_value());
}

TEST(default_acl, goes_to_every_znode_that_has_no_acl_of_its_own) {
  anns_client at;
  ASSERT_TRUE(at.create("/plain"));
  ASSERT_TRUE(at.create("/own", "", {.acl = read_acl()}));
  ASSERT_TRUE(at.wait<void>([&](auto done) { async_ensure_path(at.zk, "/a/b", {}, std::move(done)); }));
  transaction writes;
  writes.create("/multi").create_with_stat("/stat").create("/multi-own", "", {.acl = read_acl()});
  ASSERT_TRUE(
      at.wait<std::vector<transaction_result>>([&](auto done) { at.zk.async_commit(writes, std::move(done)); }));
  for (const char* path : {"/plain", "/a", "/a/b", "/multi", "/stat"}) EXPECT_EQ(at.acl_of(path), only_ann) << path;
  for (const char* path : {"/own", "/multi-own"}) EXPECT_EQ(at.acl_of(path), read_acl()) << path;
}

// The ACL of the contenders may be read-only, or may admit only one of the users who share the parents.
TEST(default_acl, goes_to_the_parents_of_a_recipe_instead_of_its_acl) {
  anns_client at;
  mutex lock(at.zk, {.path = "/apps/lock", .acl = read_acl()});
  const auto held = at.wait<held_lock>([&](auto done) { lock.async_acquire(std::move(done)); }).value();
  EXPECT_EQ(at.acl_of(held.path()), read_acl());
  EXPECT_EQ(at.acl_of("/apps/lock"), only_ann);
  EXPECT_EQ(at.acl_of("/apps"), only_ann);
}

TEST(default_acl, counts_towards_the_size_of_a_request) {
  anns_client at(acl_list(100, {perms::all, "sasl", std::string(100, 'a')}));
  const transaction::operation create = transaction::create_op{"/a", "", {}};
  EXPECT_GT(recipes::encoded_bytes(at.zk, create), 100U * 100U);
}

TEST(default_acl, without_write_permission_still_allows_a_downgrade) {
  anns_client at({{perms::all & ~perms::write, "auth", ""}});
  shared_mutex lock(at.zk, {.path = "/lock"});
  auto held = at.wait<held_lock>([&](auto done) { lock.async_acquire(std::move(done)); }).value();
  const auto shared = at.wait<void>([&](auto done) { lock.async_downgrade(held, std::move(done)); });
  EXPECT_TRUE(shared) << shared.error().message();
}

TEST(default_acl, must_not_shut_the_running_members_out_of_a_partition_group) {
  anns_client at;
  auto plain = at.world.add_process().connect().value();
  partition_group running(plain, {.path = "/group", .id = "plain", .initial_count = 2});
  partition_group joining(at.zk, {.path = "/group", .id = "ann", .initial_count = 2});
  const auto join = [&](partition_group& member) {
    return at.wait<void>([&](auto done) { member.async_join({.on_assigned = [](partition) {}}, std::move(done)); });
  };
  ASSERT_TRUE(join(running));
  const auto refused = join(joining);
  ASSERT_FALSE(refused);
  EXPECT_THAT(refused.error().detail(), HasSubstr("the group is open"));
}

}  // namespace
}  // namespace zkr::testing::default_acl_test
