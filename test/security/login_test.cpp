#include "transport/login.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <atomic>

#include "security/secure_server.hpp"
#include "support/code_of.hpp"
#include "support/eventually.hpp"
#include "support/native_client.hpp"
#include "zkrecipes/client.hpp"

// Logins by SASL DIGEST-MD5.
namespace zkr::testing {
namespace {

using namespace std::chrono_literals;
using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::IsSupersetOf;
using step = transport::login::step;

// ---- without a server -----------------------------------------------------------------------------------------------

const std::string_view challenge =
    R"(realm="zk-sasl-md5",nonce="BeO2PqOx9z8yuImIxwxBXawLfdUxRI/Vnf93LJRG",charset=utf-8,algorithm=md5-sess)";

transport::login bobs() { return {{.user = "bob", .password = "secret"}, "3hhR+8WMxukjkR5hEyWv"}; }

TEST(login_tokens, are_those_of_a_session_that_apaches_server_took) {
  auto one = bobs();
  const auto response = one.take(errc::ok, challenge);
  EXPECT_EQ(response.is, step::kind::send);
  EXPECT_THAT(response.text, HasSubstr("response=ba32d3a29e673031e03a560aa43c447c"));
  EXPECT_EQ(one.take(errc::ok, "rspauth=264d07ea8030f4bfa855b4407d2dc524").is, step::kind::done);
}

TEST(login_tokens, no_error_is_no_success_yet) {
  EXPECT_THAT(bobs().take(errc::ok, std::nullopt).text, HasSubstr("not configured for SASL"));
  EXPECT_THAT(bobs().take(errc::ok, "\x01\x02").text, HasSubstr("Kerberos"));
  EXPECT_THAT(bobs().take(errc::auth_failed, std::nullopt).text, HasSubstr("fips-mode"));
  auto challenged = bobs();
  ASSERT_EQ(challenged.take(errc::ok, challenge).is, step::kind::send);
  EXPECT_THAT(challenged.take(errc::auth_failed, std::nullopt).text,
              HasSubstr("rejected the SASL authentication of bob"));
  for (const std::optional<std::string_view> last :
       {std::optional<std::string_view>(), std::optional<std::string_view>("rspauth=guess")}) {
    auto one = bobs();
    ASSERT_EQ(one.take(errc::ok, challenge).is, step::kind::send);
    EXPECT_EQ(one.take(errc::ok, last).is, step::kind::refused);
  }
}

// ---- with one -------------------------------------------------------------------------------------------------------

client_options as(const secure_server& to, const std::string& user, const std::string& password) {
  return {.hosts = to.hosts(),
          .session_timeout = 30s,
          .login = login_options{.user = user, .password = password},
          .default_acl = open_acl()};
}

result<client> connect(const client_options& how) { return connect_natively(how, {.timeout = 60s}); }

const acl_list only_bob{{perms::all, "sasl", "bob"}};

TEST(login, makes_a_client_known) {
  const secure_server zookeeper({.sasl = true});
  client bob = connect(as(zookeeper, "bob", "secret")).value();
  EXPECT_THAT(bob.who_am_i().value(), Contains(identity{"sasl", "bob"}));
  ASSERT_TRUE(bob.create("/his", "secret", {.acl = only_bob}));
  EXPECT_TRUE(bob.get("/his"));
  client other = connect(as(zookeeper, "jörg", "gr\"ün€")).value();
  EXPECT_EQ(code_of(other.get("/his")), errc::no_auth);
  client nobody = connect({.hosts = zookeeper.hosts()}).value();
  EXPECT_EQ(code_of(nobody.get("/his")), errc::no_auth);
}

TEST(login, that_is_refused_is_one_error_at_once) {
  const secure_server zookeeper({.sasl = true});
  const auto before = boot_clock::now();
  for (const char* user : {"bob", "nobody"}) {
    const auto refused = connect(as(zookeeper, user, "guess"));
    EXPECT_EQ(code_of(refused), errc::auth_failed);
    EXPECT_THAT(refused.error().detail(), HasSubstr("rejected the SASL authentication of " + std::string(user)));
  }
  EXPECT_LT(boot_clock::now() - before, 25s);
}

TEST(login, is_no_success_where_the_server_knows_none) {
  const secure_server zookeeper(secure_wish{});
  const auto refused = connect(as(zookeeper, "bob", "secret"));
  EXPECT_EQ(code_of(refused), errc::auth_failed);
  EXPECT_THAT(refused.error().detail(), HasSubstr("not configured for SASL"));
}

TEST(login, comes_again_before_anything_else_on_every_connection) {
  secure_server zookeeper({.sasl = true});
  auto how = as(zookeeper, "bob", "secret");
  how.auth = {{"digest", "ann:pw"}};
  client bob = connect(how).value();
  ASSERT_TRUE(bob.create("/his", "0", {.acl = only_bob}));
  std::atomic<int> seen = 0;
  const auto watching = bob.watch("/his", [&](const node_change& now) { seen += now.node ? 1 : 1000; });
  EXPECT_TRUE(eventually([&] { return seen == 1; }));
  for (int turn = 1; turn <= 3; ++turn) {
    zookeeper.stop();
    std::atomic<int> refused = 0;
    std::atomic<int> read = 0;
    for (int i = 0; i < 20; ++i) {
      bob.async_get("/his", [&](const result<node>& got) {
        ++read;
        refused += got ? 0 : 1;
      });
    }
    zookeeper.start();
    EXPECT_TRUE(bob.set("/his", std::to_string(turn)));
    EXPECT_TRUE(eventually([&] { return read == 20; }));
    EXPECT_EQ(refused, 0);
    EXPECT_TRUE(eventually([&] { return seen >= turn + 1; }));
    EXPECT_LT(seen, 1000);
    EXPECT_THAT(bob.who_am_i().value(), IsSupersetOf({identity{"sasl", "bob"}, identity{"digest", "ann"}}));
  }
}

TEST(login, is_demanded_by_some_servers) {
  const secure_server zookeeper({.sasl = true, .login_required = true});
  EXPECT_TRUE(connect(as(zookeeper, "bob", "secret")));
  const auto refused = connect({.hosts = zookeeper.hosts(), .session_timeout = 30s});
  EXPECT_EQ(code_of(refused), errc::auth_failed);
  EXPECT_THAT(refused.error().detail(), HasSubstr("only after SASL authentication"));
}

TEST(login, is_used_to_close_a_session_after_an_outage_if_the_server_requires_it) {
  secure_server zookeeper({.sasl = true, .login_required = true});
  auto how = as(zookeeper, "bob", "secret");
  how.close_timeout = 30s;
  std::atomic<bool> is_closed = false;
  auto zk = connect(how).value();
  ASSERT_TRUE(zk.create("/mine", "", {.mode = create_mode::ephemeral}));
  zookeeper.stop();
  zk.async_close([&](const result<void>& /*closed*/) { is_closed = true; });
  zookeeper.start();
  ASSERT_TRUE(eventually([&] { return is_closed.load(); }));
  EXPECT_EQ(code_of(connect(how).value().get("/mine")), errc::no_node);
}

TEST(login, inside_of_tls_gives_both_identities) {
  const std::filesystem::path folder = ::testing::TempDir() + "zkr-login-" + std::to_string(::getpid());
  std::filesystem::create_directories(folder);
  const test_authority ours(folder, "ours");
  const secure_server zookeeper(
      {.certificate = ours.issue("server", {.subject = "CN=server"}), .trusted = ours.file(), .sasl = true});
  auto how = as(zookeeper, "bob", "secret");
  how.tls = tls_options{.ca_file = ours.file(), .certificate_file = ours.issue("alice")};
  client bob = connect(how).value();
  EXPECT_THAT(bob.who_am_i().value(),
              IsSupersetOf({identity{"sasl", "bob"}, identity{"x509", "CN=alice,OU=dev,O=Example"}}));
  std::filesystem::remove_all(folder);
}

}  // namespace
}  // namespace zkr::testing
