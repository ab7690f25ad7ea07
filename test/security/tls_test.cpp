#include "wire/tls.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <atomic>
#include <thread>

#include "client/core/access.hpp"
#include "security/secure_server.hpp"
#include "support/code_of.hpp"
#include "support/eventually.hpp"
#include "support/native_client.hpp"
#include "wire/tcp.hpp"
#include "zkrecipes/client.hpp"
#include "zkrecipes/recipes/mutex.hpp"

// Clients that speak TLS: whom they trust, who is trusted, and what they say where it does not work.
namespace zkr::testing {
namespace {

using namespace std::chrono_literals;
using ::testing::Contains;
using ::testing::HasSubstr;

struct tls : ::testing::Test {
  ~tls() override { std::filesystem::remove_all(folder); }

  const std::filesystem::path folder = [] {
    std::filesystem::path made = ::testing::TempDir() + "zkr-tls-" + std::to_string(::getpid());
    std::filesystem::create_directories(made);
    return made;
  }();
  const test_authority ours{folder, "ours"};
  const test_authority another{folder, "another"};
  const std::string server_file = ours.issue("server", {.subject = "O=Example,CN=server"});
  const std::string alice = ours.issue("alice");

  secure_wish wish(client_certificates clients = client_certificates::demanded) const {
    return {.certificate = server_file, .trusted = ours.file(), .clients = clients};
  }
  client_options options(const std::string& hosts) const {
    return {.hosts = hosts,
            .session_timeout = 30s,
            .tls = tls_options{.ca_file = ours.file(), .certificate_file = alice},
            .default_acl = open_acl()};
  }
  static result<client> connect(const client_options& how) { return connect_natively(how, {.timeout = 60s}); }
  /// Why there is no session. It is known at once: nobody waits for a time-out.
  static std::string refusal(const client_options& how) {
    const auto before = boot_clock::now();
    const auto refused = connect(how);
    EXPECT_LT(boot_clock::now() - before, 25s);
    EXPECT_EQ(code_of(refused), errc::auth_failed) << how.hosts;
    return refused ? "" : refused.error().detail();
  }
};

const identity alice_by_certificate{"x509", "CN=alice,OU=dev,O=Example"};

TEST_F(tls, client_with_a_certificate_is_known_by_it) {
  const secure_server zookeeper(wish());
  client zk = connect(options(zookeeper.hosts())).value();
  EXPECT_THAT(zk.who_am_i().value(), Contains(alice_by_certificate));
  EXPECT_TRUE(zk.capabilities().tls && zk.capabilities().sasl);
  auto by_address = options(zookeeper.hosts());
  by_address.hosts.replace(0, 9, "127.0.0.1");
  EXPECT_TRUE(connect(by_address));
}

TEST_F(tls, follow_servers_adds_the_published_tls_ports_and_warns_if_there_are_none) {
  struct warning_counter : observer {
    void on_log(log_level, std::string_view line) override {
      count += line.find("TLS port") != std::string_view::npos ? 1 : 0;
    }
    std::atomic<int> count = 0;
  };
  const server_options settings{.tick_time = 200ms,
                                .super_digest = digest_id("super", "secret"),
                                .tls = tls_options{.ca_file = ours.file(), .certificate_file = server_file}};
  auto one = server::start(settings).value();
  const auto next = server::start(settings).value();
  auto admin =
      connect({.hosts = one.connect_string(), .auth = {{"digest", "super:secret"}}, .default_acl = open_acl()}).value();
  const std::string line = "server.1=localhost:1:2:participant;0.0.0.0:" + std::to_string(next.port());
  ASSERT_TRUE(admin.set("/zookeeper/config", line + "\nversion=1"));

  auto how = options("localhost:" + std::to_string(one.secure_port()));
  const auto warnings = std::make_shared<warning_counter>();
  how.observer = warnings;
  how.follow_servers = true;
  how.session_timeout = 2s;
  const auto unaware = connect(how).value();
  EXPECT_TRUE(eventually([&] { return warnings->count == 1; }));

  ASSERT_TRUE(admin.set("/zookeeper/config", line + ";0.0.0.0:" + std::to_string(next.secure_port()) + "\nversion=2"));
  const auto zk = connect(how).value();
  const auto listed = how.hosts + ",localhost:" + std::to_string(next.secure_port());
  const auto& core = recipe_access::core(zk);
  EXPECT_TRUE(eventually([&] { return core->read(&detail::session_manager::servers) == listed; }));
}

TEST_F(tls, a_folder_of_authorities_will_do) {
  const secure_server zookeeper(wish());
  const auto authorities = folder / "authorities";
  std::filesystem::create_directory(authorities);
  std::filesystem::copy(ours.file(), authorities / ours.hashed_name());
  auto how = options(zookeeper.hosts());
  how.tls = tls_options{.ca_folder = authorities, .certificate_file = alice, .key_file = alice};
  EXPECT_TRUE(connect(how));
}

TEST_F(tls, a_node_for_a_certificate_is_for_no_other) {
  const secure_server zookeeper(wish());
  client zk = connect(options(zookeeper.hosts())).value();
  const acl_list hers{{perms::all, "x509", alice_by_certificate.name}};
  ASSERT_TRUE(zk.create("/hers", "secret", {.acl = hers}));
  ASSERT_TRUE(zk.create("/also", "secret", {.acl = creator_all_acl()}));
  auto other = options(zookeeper.hosts());
  other.tls->certificate_file = ours.issue("bob", {.subject = "O=Example,CN=bob"});
  client bob = connect(other).value();
  for (const char* path : {"/hers", "/also"}) {
    EXPECT_TRUE(zk.get(path));
    EXPECT_EQ(code_of(bob.get(path)), errc::no_auth);
  }
}

TEST_F(tls, servers_that_are_not_trusted_are_refused_with_the_reason) {
  const secure_server zookeeper(wish(client_certificates::ignored));
  auto how = options(zookeeper.hosts());
  how.tls->ca_file = another.file();
  EXPECT_THAT(refusal(how), HasSubstr("the certificate of the server localhost was rejected"));
  how.tls = tls_options{};  // the system does not know them either
  EXPECT_THAT(refusal(how), HasSubstr("issuer"));
}

TEST_F(tls, expired_certificates_are_refused) {
  auto expired = wish(client_certificates::ignored);
  expired.certificate = ours.issue("expired", {.expired = true});
  const secure_server zookeeper(expired);
  EXPECT_THAT(refusal(options(zookeeper.hosts())), HasSubstr("expired"));
}

TEST_F(tls, certificates_for_another_name_are_refused_unless_names_do_not_matter) {
  auto other = wish(client_certificates::ignored);
  other.certificate = ours.issue("other", {.names = "DNS:other.example"});
  const secure_server zookeeper(other);
  auto how = options(zookeeper.hosts());
  EXPECT_THAT(refusal(how), HasSubstr("ostname mismatch"));
  how.tls->check_names = false;
  EXPECT_TRUE(connect(how));
}

TEST_F(tls, clients_that_are_not_trusted_learn_that_it_is_their_certificate) {
  const secure_server zookeeper(wish());
  auto how = options(zookeeper.hosts());
  const std::string ours_is_refused = "rejected our certificate, or requires one";
  how.tls->certificate_file = ours.issue("old", {.expired = true});
  EXPECT_THAT(refusal(how), HasSubstr(ours_is_refused));
  how.tls->certificate_file = another.issue("stranger");
  EXPECT_THAT(refusal(how), HasSubstr(ours_is_refused));
  how.tls->certificate_file.clear();
  EXPECT_THAT(refusal(how), HasSubstr(ours_is_refused));
}

TEST_F(tls, clients_without_a_certificate_come_in_where_none_is_demanded) {
  for (const auto clients : {client_certificates::taken, client_certificates::ignored}) {
    const secure_server zookeeper(wish(clients));
    auto how = options(zookeeper.hosts());
    how.tls->certificate_file.clear();
    client zk = connect(how).value();
    const auto all = zk.who_am_i().value();
    EXPECT_TRUE(std::none_of(all.begin(), all.end(), [](const identity& one) { return one.scheme == "x509"; }));
  }
}

TEST_F(tls, ports_of_the_other_kind_are_named_as_what_they_may_be) {
  const secure_server zookeeper(wish());
  // A server that is slow to close the connection has said nothing by then.
  const auto says = [](const client_options& how, const char* text) {
    return eventually([&] {
      const auto refused = connect_natively(how, {.timeout = 500ms});
      return code_of(refused) == errc::timed_out && refused.error().detail().find(text) != std::string::npos;
    });
  };
  auto how = options(zookeeper.plain_hosts());
  EXPECT_TRUE(says(how, "check that this is a TLS port"));
  how.hosts = zookeeper.hosts();
  how.tls.reset();
  EXPECT_TRUE(says(how, "this port requires TLS"));
}

TEST_F(tls, a_port_that_says_nothing_is_waited_for_no_longer_than_asked) {
  detail::event_loop silent;
  const auto listening = wire::listen_tcp(silent, {"127.0.0.1", 0}).value();
  const auto how = options("127.0.0.1:" + std::to_string(listening->local().port));
  EXPECT_EQ(code_of(connect_natively(how, {.timeout = 300ms})), errc::timed_out);
}

TEST_F(tls, an_abandoned_attempt_tells_a_late_close_from_a_late_reply_and_sends_nothing) {
  struct late_peer final : wire::stream {
    void when_readable(handler /*then*/) override {}
    void when_writable(handler /*then*/) override {}
    progress read(char* /*into*/, std::size_t /*size*/) override { return std::exchange(next, {}); }
    progress write(std::string_view bytes) override {
      ++writes;
      return {bytes.size(), false};
    }
    void close() override {}
    progress next;
    int writes = 0;
  };
  detail::boot_scheduler clock{"zkr-test-clock"};
  const auto wrapper = wire::find_tls()({.files = {.ca_file = ours.file()}}, clock);
  for (const bool closes : {true, false}) {
    const auto peer = std::make_shared<late_peer>();
    const auto secure = wrapper->wrap(peer, "localhost");
    const int writes = peer->writes;
    peer->next = {closes ? 0U : 1U, closes};
    EXPECT_EQ(secure->peer_has_closed(), closes);
    EXPECT_EQ(peer->writes, writes);
  }
}

TEST_F(tls, large_and_many_requests_from_several_threads) {
  const secure_server zookeeper(wish());
  client zk = connect(options(zookeeper.hosts())).value();
  std::string large(1'000'000, '\0');
  for (std::size_t i = 0; i < large.size(); ++i) large[i] = static_cast<char>(i * 31 >> 3U);
  ASSERT_TRUE(zk.create("/large", large));
  std::vector<std::thread> threads;
  threads.reserve(4);
  for (int t = 0; t < 4; ++t) {
    threads.emplace_back([&, t] {
      const auto path = "/" + std::to_string(t);
      EXPECT_TRUE(zk.create(path));
      for (int i = 0; i < 200; ++i) {
        EXPECT_EQ(zk.set(path, std::to_string(i)).value().version, i + 1);
        EXPECT_EQ(zk.get(path).value().data, std::to_string(i));
        if (i % 50 == 0) {
          EXPECT_EQ(zk.get("/large").value().data, large);
        }
      }
    });
  }
  for (auto& one : threads) one.join();
  std::atomic<int> answered = 0;
  for (int i = 0; i < 1000; ++i) {
    zk.async_get("/0", [&](const result<node>& got) { answered += got && got->data == "199" ? 1 : 0; });
  }
  EXPECT_TRUE(eventually([&] { return answered == 1000; }));
}

TEST_F(tls, session_and_lock_live_on_behind_a_new_certificate_of_the_server) {
  secure_server zookeeper(wish());
  client zk = connect(options(zookeeper.hosts())).value();
  ASSERT_TRUE(zk.create("/mine", "", {.mode = create_mode::ephemeral}));
  mutex lock(zk, {.path = "/lock"});
  const auto held = lock.acquire().value();
  std::atomic<int> seen = 0;
  const auto watching = zk.watch("/mine", [&](const node_change&) { ++seen; });
  EXPECT_TRUE(eventually([&] { return seen == 1; }));
  const auto session = zk.session().id;
  zookeeper.stop();
  ours.issue("server", {.subject = "O=Example,CN=next"});
  zookeeper.start();
  EXPECT_TRUE(zk.set("/mine", "x"));
  EXPECT_EQ(zk.session().id, session);
  EXPECT_TRUE(held.held());
  EXPECT_TRUE(eventually([&] { return seen == 2; }));
}

TEST_F(tls, a_new_certificate_is_used_for_the_next_connection) {
  secure_server zookeeper(wish());
  client zk = connect(options(zookeeper.hosts())).value();
  ours.issue("alice", {.subject = "O=Example,CN=alice-2"});
  zookeeper.stop();
  zookeeper.start();
  EXPECT_TRUE(eventually([&] {
    const auto all = zk.who_am_i();
    return all && std::count(all->begin(), all->end(), identity{"x509", "CN=alice-2,O=Example"}) == 1;
  }));
}

TEST_F(tls, encrypted_keys_take_their_password_and_never_ask_for_it) {
  const secure_server zookeeper(wish());
  auto how = options(zookeeper.hosts());
  how.tls->certificate_file = ours.issue("locked", {.password = "open sesame"});
  how.tls->key_password = "open sesame";
  EXPECT_TRUE(connect(how));
  how.tls->key_password = "guess";
  EXPECT_THAT(refusal(how), HasSubstr("with the given password"));
  how.tls->key_password.clear();
  EXPECT_THAT(refusal(how), HasSubstr("without a password"));
  how.tls->certificate_file = "/nowhere.pem";
  EXPECT_THAT(refusal(how), HasSubstr("/nowhere.pem"));
}

TEST_F(tls, closing_leaves_no_node) {
  const secure_server zookeeper(wish());
  {
    client zk = connect(options(zookeeper.hosts())).value();
    ASSERT_TRUE(zk.create("/mine", "", {.mode = create_mode::ephemeral}));
  }
  client zk = connect(options(zookeeper.hosts())).value();
  EXPECT_EQ(code_of(zk.exists("/mine")), errc::no_node);
}

TEST_F(tls, samples_of_the_manual) {
  auto demanding = wish();
  demanding.sasl = true;
  const secure_server zookeeper(demanding);
  const std::string ca_path = ours.file();
  const std::string certificate_path = alice;
  const std::string hosts = zookeeper.hosts();
  const std::string password = "secret";
  // sample tls
  zkr::client_options options{.hosts = hosts};                           // "zk1:2281,zk2:2281"
  options.tls = zkr::tls_options{.ca_file = ca_path,                     // "/etc/zk/ca.pem"
                                 .certificate_file = certificate_path};  // with its key, if the servers require it
  options.default_acl = zkr::creator_all_acl();                          // a certificate is a credential
  // end
  // sample login
  options.login = zkr::login_options{.user = "bob", .password = password};
  // end
  client zk = connect(options).value();
  EXPECT_THAT(zk.who_am_i().value(), Contains(alice_by_certificate));
}

TEST_F(tls, options_out_of_texts) {
  const auto made = client_options::from_uri(
                        "zk://zk1:2281?tls_ca_file=%2Fca.pem&tls_check_names=false&login_user=bob&login_password=x%26y")
                        .value();
  ASSERT_TRUE(made.tls && made.login);
  EXPECT_EQ(made.tls->ca_file, "/ca.pem");
  EXPECT_FALSE(made.tls->check_names);
  EXPECT_EQ(made.login->password, "x&y");
  EXPECT_TRUE(client_options::from_uri("zk://zk1?tls=true").value().tls);
  for (const char* bad : {"tls=false", "login_user=bob", "tls_ca_file=", "transport=libzookeeper&tls=true"}) {
    EXPECT_EQ(code_of(client_options::from_uri(std::string("zk://zk1?") + bad)), errc::invalid_argument) << bad;
  }
}

}  // namespace
}  // namespace zkr::testing
