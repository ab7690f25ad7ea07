#include <gmock/gmock.h>

#include <future>

#include "support/code_of.hpp"
#include "support/eventually.hpp"
#include "support/transport_choice.hpp"
#include "zkrecipes/client.hpp"
#include "zkrecipes/node_lease.hpp"
#include "zkrecipes/recipes/kit/contender_data.hpp"
#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/server.hpp"

// lease_node() and own_lock_pattern on each transport.
namespace zkr::testing::of_sharing {
namespace {

using namespace std::chrono_literals;

constexpr const char* numbered = "/leader0000000000";

struct sharing : ::testing::TestWithParam<client_transport> {
  server zk = server::start({}).value();
  client one = connect();
  client two = connect();

  [[nodiscard]] client connect() const {
    return client::connect({.hosts = zk.connect_string(), .session_timeout = 30s, .transport = GetParam()}).value();
  }
  static created claim(client& by, const char* path = "/leader") {
    return by.create(path, "", {.mode = create_mode::ephemeral}).value();
  }
  static transaction guarded(const grant& by) {
    transaction writes;
    writes.only_while(by).set("/", "written");
    return writes;
  }
  /// Disconnects the client `one` until the faults are cleared.
  void cut_off() {
    ASSERT_TRUE(zk.faults().add(
        {.at = fault_point::connection, .action = fault_action::close_before, .times = fault_rule::always}));
    ASSERT_TRUE(zk.faults().add({.at = fault_point::set, .action = fault_action::close_before}));
    ASSERT_FALSE(one.set("/", ""));
    ASSERT_TRUE(eventually([&] { return one.session().state == session_state::suspended; }));
  }
  /// Runs `story` with each of its requests lost, and then with each reply lost.
  void at_every_request(const std::function<void()>& prepare, const std::function<void()>& story) {
    for (const auto how : {fault_action::close_before, fault_action::close_after}) {
      std::uint64_t skip = 0;
      for (bool hit = true; hit; ++skip) {
        SCOPED_TRACE(skip);
        one = connect();
        prepare();
        const auto rule = zk.faults().add({.action = how, .session_id = one.session().id, .skip = skip}).value();
        story();
        hit = zk.faults().wait(rule, 1, 0ms);
        zk.faults().clear();
      }
      EXPECT_GT(skip, 3U);
    }
  }
};

TEST_P(sharing, only_an_ephemeral_znode_of_this_session_can_be_leased) {
  claim(two);
  one.create("/persistent").value();
  for (const auto& [path, code] : {std::pair{"/leader", errc::ownership_lost},
                                   {"/persistent", errc::invalid_argument},
                                   {"/missing", errc::no_node},
                                   {"relative", errc::invalid_path}}) {
    EXPECT_EQ(code_of(lease_node(one, path, {.remove_on_release = true})), code) << path;
  }
  one.close();
  EXPECT_TRUE(two.exists("/leader").has_value() && two.exists("/persistent").has_value());
  EXPECT_EQ(code_of(lease_node(one, "/leader")), errc::closed);
  EXPECT_EQ(code_of(lease_node(client(), "/leader")), errc::closed);
}

TEST_P(sharing, a_lease_survives_writes_and_leaves_its_znode) {
  const auto made = claim(one);
  for (int round = 0; round < 2; ++round) {
    auto lease = lease_node(one, "/leader").value();
    EXPECT_EQ(lease.fencing_token(), made.stat.czxid);
    two.set("/leader", "new").value();
    const auto writes = guarded(lease);
    EXPECT_TRUE(one.commit(writes));
    EXPECT_TRUE(lease.held());
    EXPECT_EQ(code_of(two.commit(writes)), errc::invalid_argument);
    EXPECT_TRUE(lease.release({}));
    EXPECT_EQ(code_of(one.commit(writes)), errc::ownership_lost);
  }
}

TEST_P(sharing, a_recreated_znode_ends_the_lease_and_is_not_deleted) {
  for (const bool offline : {false, true}) {
    claim(one, numbered);
    auto lease = lease_node(one, numbered, {.remove_on_release = true}).value();
    one.exists(numbered).value();  // The watch is set by now.
    if (offline) cut_off();
    transaction replace;
    replace.remove(numbered).create(numbered, "", {.mode = create_mode::ephemeral});
    two.commit(replace).value();
    zk.faults().clear();
    EXPECT_TRUE(eventually([&] { return lease.lost().stop_requested(); }, 10s));
    EXPECT_EQ(code_of(lease.release({})), errc::ownership_lost);
    EXPECT_TRUE(one.remove(numbered));
  }
}

TEST_P(sharing, a_guarded_write_is_not_sent_in_the_next_session) {
  claim(one);
  const auto lease = lease_node(one, "/leader").value();
  const auto session = one.session().id;
  cut_off();
  std::promise<errc> ended;
  one.async_commit(guarded(lease),
                   [&](const result<std::vector<transaction_result>>& end) { ended.set_value(code_of(end)); });
  zk.expire_session(session);
  claim(two);
  zk.faults().clear();
  EXPECT_EQ(ended.get_future().get(), errc::session_lost);
}

TEST_P(sharing, the_mark_of_a_break_ends_the_lease) {
  one = client::connect({.hosts = zk.connect_string(), .session_timeout = 4s * time_factor(), .transport = GetParam()})
            .value();
  claim(one);
  const auto lease = lease_node(one, "/leader").value();
  two.set("/leader", detail::with_mark("")).value();
  EXPECT_TRUE(eventually([&] { return lease.lost().stop_requested(); }));
  EXPECT_EQ(code_of(lease_node(one, "/leader")), errc::ownership_lost);
}

TEST_P(sharing, remove_on_release_rejects_a_fixed_name) {
  claim(one);
  EXPECT_EQ(code_of(lease_node(one, "/leader", {.remove_on_release = true})), errc::invalid_argument);
  EXPECT_TRUE(lease_node(one, "/leader"));
}

TEST_P(sharing, a_lease_that_deletes_its_znode_is_the_only_one) {
  for (const bool first : {false, true}) {
    for (const bool second : {false, true}) {
      const auto path = one.create("/n", "", {.mode = create_mode::ephemeral_sequential}).value().path;
      const auto can_lease = [&] { return lease_node(one, path, {.remove_on_release = second}).has_value(); };
      auto lease = lease_node(one, path, {.remove_on_release = first}).value();
      EXPECT_EQ(can_lease(), !first && !second);
      EXPECT_TRUE(lease.held());
      (void)lease.release();
      EXPECT_EQ(can_lease(), !first);
    }
  }
}

TEST_P(sharing, remove_on_release_deletes_the_znode_whatever_is_lost) {
  at_every_request([&] { claim(one, numbered); },
                   [&] {
                     EXPECT_TRUE(lease_node(one, numbered, {.remove_on_release = true}).value().release({}));
                     EXPECT_EQ(code_of(two.exists(numbered)), errc::no_node);
                   });
}

TEST_P(sharing, an_own_pattern_names_one_znode_whatever_is_lost) {
  const auto has_one = [&](const char* ending) {
    EXPECT_THAT(two.children("/l").value().names, ::testing::ElementsAre(::testing::ContainsRegex(ending)));
  };
  at_every_request([&] { (void)two.remove("/l"); },
                   [&] {
                     auto lock = mutex(one, {.path = "/l", .own_lock_pattern = "__lock__"}).acquire().value();
                     has_one("-lock-as-__lock__[0-9]{10}$");
                     EXPECT_FALSE(mutex(two, {.path = "/l"}).try_acquire().value().has_value())
                         << "a mutex without the pattern waits too";
                     EXPECT_TRUE(eventually([&] { return two.children("/l").value().names.size() == 1; }));
                     lock.release({}).value();
                     auto lead = leader_election(one, {.path = "/l", .own_lock_pattern = "n_"}).campaign().value();
                     has_one("-latch-as-n_[0-9]{10}$");
                     lead.resign().value();
                   });
}

TEST_P(sharing, a_contender_that_does_not_know_an_own_pattern_waits_for_it) {
  const auto lock = mutex(one, {.path = "/l", .own_lock_pattern = "n_"}).acquire().value();
  EXPECT_FALSE(mutex(two, {.path = "/l"}).try_acquire().value().has_value());
}

TEST_P(sharing, an_unusable_own_pattern_is_rejected) {
  for (const char* bad : {"a/b", "n0", "-", "__READ__", "__rlock__", "lease-", "\x01"}) {
    EXPECT_EQ(code_of(mutex(one, {.path = "/l", .own_lock_pattern = bad}).acquire()), errc::invalid_argument) << bad;
    EXPECT_EQ(code_of(leader_election(one, {.path = "/l", .own_lock_pattern = bad}).campaign()), errc::invalid_argument)
        << bad;
  }
}

INSTANTIATE_TEST_SUITE_P(Transports, sharing, ::testing::ValuesIn(client_transports()), [](const auto& of) {
  return of.param == client_transport::native ? "native" : "libzookeeper";
});

}  // namespace
}  // namespace zkr::testing::of_sharing
