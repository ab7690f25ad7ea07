#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>

#include "security/kerberos_realm.hpp"
#include "support/code_of.hpp"
#include "support/eventually.hpp"
#include "support/native_client.hpp"
#include "zkrecipes/recipes/mutex.hpp"

// Logins by Kerberos, at Apache's server.
namespace zkr::testing {
namespace {

using namespace std::chrono_literals;
using ::testing::Contains;
using ::testing::HasSubstr;

struct kerberos : ::testing::Test {
  kerberos_realm realm;

  [[nodiscard]] client_options with(kerberos_options who) const {
    return {.hosts = realm.hosts(), .session_timeout = 30s, .kerberos = std::move(who), .default_acl = open_acl()};
  }
  [[nodiscard]] client_options with_keys(const std::string& whose) const {
    return with({.principal = whose, .keytab = realm.keytab()});
  }
  static result<client> connect(const client_options& how, duration limit = 60s) {
    return connect_natively(how, {.timeout = limit});
  }
};

TEST_F(kerberos, makes_several_known_in_one_process_and_again_after_a_restart) {
  auto alice = connect(with_keys("alice")).value();
  auto bob = connect(with_keys("bob")).value();
  EXPECT_THAT(alice.who_am_i().value(), Contains(identity{"sasl", "alice@TEST.EXAMPLE"}));
  ASSERT_TRUE(alice.create("/hers", "x", {.acl = {{perms::all, "sasl", "alice@TEST.EXAMPLE"}}}));
  EXPECT_EQ(code_of(bob.get("/hers")), errc::no_auth);
  const auto session = alice.session().id;
  realm.restart_server();
  EXPECT_TRUE(alice.get("/hers", {}, {.timeout = 60s}));
  EXPECT_EQ(alice.session().id, session);
}

TEST_F(kerberos, takes_a_service_with_a_realm_and_recovers_when_the_key_of_the_server_changes) {
  for (const char* service :
       {"zookeeper/localhost@TEST.EXAMPLE", "zookeeper/_HOST@TEST.EXAMPLE", "zookeeper@TEST.EXAMPLE"}) {
    EXPECT_TRUE(connect(with({.principal = "bob", .keytab = realm.keytab(), .service = service}))) << service;
  }
  auto alice = connect(with_keys("alice")).value();
  const auto session = alice.session().id;
  ASSERT_TRUE(connect(with_keys("bob")));
  realm.change_server_key();
  EXPECT_TRUE(alice.exists("/", {}, {.timeout = 60s}));
  EXPECT_EQ(alice.session().id, session);
  EXPECT_TRUE(connect(with_keys("bob"))) << "a new client, in a process that has an old ticket";
}

TEST_F(kerberos, as_the_manual_has_it) {
  const auto hosts = realm.hosts();
  const auto keytab_path = realm.keytab();
  // sample kerberos
  zkr::client_options options{.hosts = hosts};  // use the host names of the servers' Kerberos principals
  options.kerberos = zkr::kerberos_options{.principal = "alice", .keytab = keytab_path};
  options.default_acl = zkr::creator_all_acl();
  // end
  EXPECT_TRUE(connect(options));
}

TEST_F(kerberos, without_tickets_is_one_error_that_says_so) {
  const auto refused = connect(with({}));
  EXPECT_EQ(code_of(refused), errc::auth_failed);
  EXPECT_THAT(refused.error().detail(), HasSubstr("zookeeper@localhost failed: No Kerberos credentials available"));
  const auto unknown = connect(with({.principal = "alice", .keytab = realm.keytab(), .service = "zoo/nowhere"}));
  EXPECT_EQ(code_of(unknown), errc::auth_failed);
  EXPECT_THAT(unknown.error().detail(), HasSubstr("zoo/nowhere@TEST.EXAMPLE not found in Kerberos database"));
}

TEST_F(kerberos, a_ticket_that_has_ended_is_waited_for_as_long_as_the_session_lives) {
  realm.get_tickets("3s");
  auto alice = connect(with({})).value();
  const auto session = alice.session();
  const auto over = boot_clock::now() + 4s;
  EXPECT_TRUE(eventually([&] { return boot_clock::now() > over; }));
  EXPECT_TRUE(alice.exists("/")) << "the connection keeps who it is";
  realm.restart_server();
  EXPECT_EQ(code_of(alice.exists("/", {}, {.timeout = 1s})), errc::timed_out);
  realm.get_tickets("1h");
  EXPECT_TRUE(alice.exists("/", {}, {.timeout = 60s}));
  EXPECT_EQ(alice.session().id, session.id);
}

TEST_F(kerberos, a_silent_kdc_costs_nobody_a_session_or_a_lock) {
  auto other = connect({.hosts = realm.hosts(), .session_timeout = 8s}).value();
  auto alice = connect(with_keys("alice")).value();
  mutex lock(alice, {.path = "/lock"});
  const auto held = lock.acquire().value();
  const auto before = std::pair(other.session().id, alice.session().id);
  realm.silence(true);
  auto how = with_keys("bob");
  how.start = start_mode::background;
  auto bob = connect(how).value();
  const auto until = boot_clock::now() + 10s;  // longer than the other's session
  while (boot_clock::now() < until) {
    ASSERT_TRUE(other.exists("/"));
    ASSERT_TRUE(held.held());
  }
  EXPECT_NE(bob.session().state, session_state::connected);
  EXPECT_TRUE(connect(with_keys("alice"), 30s)) << "her tickets are here";
  EXPECT_EQ(std::pair(other.session().id, alice.session().id), before);
  realm.silence(false);
  EXPECT_TRUE(eventually([&] { return bob.session().state == session_state::connected; }, 60s));
  EXPECT_THAT(bob.who_am_i().value(), Contains(identity{"sasl", "bob@TEST.EXAMPLE"}));
}

TEST_F(kerberos, is_not_the_login_of_those_with_passwords) {
  auto how = with_keys("alice");
  how.kerberos.reset();
  how.login = login_options{.user = "bob", .password = "secret"};
  EXPECT_EQ(code_of(connect(how)), errc::auth_failed);
}

}  // namespace
}  // namespace zkr::testing
