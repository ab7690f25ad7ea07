#include "zkrecipes/client_options.hpp"

#include <gtest/gtest.h>

#include <cstdlib>

#include "client/session/host_list.hpp"

namespace zkr {
namespace {

using namespace std::chrono_literals;

std::string complaint(const result<client_options>& made) {
  if (made) return "none";
  EXPECT_EQ(made.error().code(), errc::invalid_argument);
  return made.error().detail();
}
std::string uri_complaint(std::string_view uri) { return complaint(client_options::from_uri(uri)); }

TEST(client_options_uri, names_the_crash_options) {
  auto made = client_options::from_uri("zk://h?close_on_crash=true&close_on_crash_delay=2s&session_file=/run/app");
  ASSERT_TRUE(made) << made.error().message();
  EXPECT_TRUE(made->close_on_crash);
  EXPECT_EQ(made->close_on_crash_delay, 2s);
  EXPECT_EQ(made->session_file, "/run/app");
  EXPECT_TRUE(uri_complaint("zk://h?close_on_crash_delay=40s").starts_with("close_on_crash_delay: must be less"));

  made->resume.emplace(1, session_ticket::password{}, 20s);
  EXPECT_TRUE(made->validate().error().detail().starts_with("close_on_crash: cannot be combined with resume"));
  made->close_on_crash = false;
  EXPECT_TRUE(made->validate().error().detail().starts_with("session_file: cannot be combined with resume"));
}

TEST(client_options_uri, names_hosts_chroot_and_options) {
  const auto made = client_options::from_uri(
      "zk://h1,[::1]:2182/app/%C3%A4?session_timeout=20s&operation_timeout=1500ms&handshake_timeout=1s&loss_timeout=30s"
      "&start=background&on_session_loss=stay_closed&chroot=create&auth=digest:user:pass%26word&auth=ip:&max_in_flight="
      "7&max_request_bytes=2000000&max_watch_bytes=9"
      "&close_timeout=0s&tick_time=2s&lease_margin=3s&warn_before=4s&transport=libzookeeper");
  ASSERT_TRUE(made) << made.error().message();
  EXPECT_EQ(made->hosts, "h1,[::1]:2182/app/\xc3\xa4");
  EXPECT_EQ(made->session_timeout, 20s);
  EXPECT_EQ(made->operation_timeout, 1500ms);
  EXPECT_EQ(made->handshake_timeout, 1s);
  EXPECT_EQ(made->loss_timeout, 30s);
  EXPECT_EQ(made->start, start_mode::background);
  EXPECT_EQ(made->on_session_loss, session_loss::stay_closed);
  EXPECT_EQ(made->chroot, missing_chroot::create);
  ASSERT_EQ(made->auth.size(), 2U);
  EXPECT_EQ(made->auth[0].scheme, "digest");
  EXPECT_EQ(made->auth[0].credentials, "user:pass&word");
  EXPECT_EQ(made->auth[1].scheme, "ip");
  EXPECT_EQ(made->max_in_flight, 7U);
  EXPECT_EQ(made->max_request_bytes, 2'000'000U);
  EXPECT_EQ(made->max_watch_bytes, 9U);
  EXPECT_EQ(made->close_timeout, 0s);
  EXPECT_EQ(made->tick_time, 2s);
  EXPECT_EQ(made->lease_margin, 3s);
  EXPECT_EQ(made->warn_before, 4s);
  EXPECT_EQ(made->transport, client_transport::libzookeeper);
}

TEST(client_options_uri, what_is_not_named_has_its_default) {
  const auto made = client_options::from_uri("zk://h");
  ASSERT_TRUE(made);
  EXPECT_EQ(made->hosts, "h");
  EXPECT_EQ(made->session_timeout, client_options().session_timeout);
  EXPECT_EQ(made->loss_timeout, std::nullopt);
  EXPECT_TRUE(client_options::from_uri("zk://h?"));
}

TEST(client_options_uri, what_is_wrong_is_named) {
  EXPECT_EQ(uri_complaint("http://h"), "uri: must begin with zk://");
  EXPECT_EQ(uri_complaint("zk://"), "hosts: must list at least one server");
  EXPECT_EQ(uri_complaint("zk://user:pw@h"),
            "hosts: must not contain a user or password; pass credentials in the auth option");
  EXPECT_EQ(uri_complaint("zk://h:99999"), "hosts: host list: \"h:99999\": the port is not a number from 1 to 65535");
  EXPECT_EQ(uri_complaint("zk://h,,g"), "hosts: host list: \"\": an entry is empty");
  EXPECT_EQ(uri_complaint("zk://h%1b[2J"), "hosts: host list: \"h?[2J\": not a host name or address");
  EXPECT_EQ(uri_complaint("zk://h?sesion_timeout=1s"), "uri: 'sesion_timeout' is not a known option");
  EXPECT_EQ(uri_complaint("zk://h?hosts=b"), "uri: 'hosts' is not a known option");
  EXPECT_EQ(uri_complaint("zk://h?start"), "uri: 'start' has no value");
  EXPECT_EQ(uri_complaint("zk://h?&start=wait"), "uri: '' is not a known option");
  EXPECT_EQ(uri_complaint("zk://h?start=wait&start=wait"), "uri: 'start' is given more than once");
  EXPECT_EQ(uri_complaint("zk://h?start=now"), "uri: start: must be wait or background");
  EXPECT_EQ(uri_complaint("zk://h?chroot=yes"), "uri: chroot: must be fail or create");
  EXPECT_EQ(uri_complaint("zk://h?on_session_loss="), "uri: on_session_loss: must be reopen or stay_closed");
  EXPECT_EQ(uri_complaint("zk://h?session_timeout=10"),
            "uri: session_timeout: must be an integer with a unit, such as 500ms or 10s");
  EXPECT_EQ(uri_complaint("zk://h?session_timeout=0s"), "session_timeout: must be between 1 ms and 24 days");
  EXPECT_EQ(uri_complaint("zk://h?max_in_flight=-1"), "uri: max_in_flight: must be an integer");
  EXPECT_EQ(uri_complaint("zk://h?max_in_flight=1x"), "uri: max_in_flight: must be an integer");
  EXPECT_EQ(uri_complaint("zk://h?max_in_flight=20000"), "max_in_flight: must be between 1 and 16384, not 20000");
  EXPECT_EQ(uri_complaint("zk://h?max_request_bytes=1000"),
            "max_request_bytes: must be between 262144 and 1000000000, not 1000");
  EXPECT_EQ(uri_complaint("zk://h?max_watch_bytes=0"), "max_watch_bytes: must be between 1 and 100000000, not 0");
  EXPECT_EQ(uri_complaint("zk://h?session_timeout=10s&lease_margin=10s"),
            "lease_margin: must be less than session_timeout; otherwise no lock could ever be held");
  EXPECT_EQ(uri_complaint("zk://h/a@b"), "none") << "a chroot may have one";
  EXPECT_EQ(uri_complaint("zk://h/a//b"), uri_complaint("zk://h/a%2F%2Fb"));
  for (const auto* bad : {"%", "%2", "%zz", "%00", "%+1"}) {
    EXPECT_NE(uri_complaint(std::string("zk://h?auth=a:") + bad).find("two hexadecimal digits"), std::string::npos)
        << bad;
    EXPECT_NE(uri_complaint(std::string("zk://h/") + bad).find("two hexadecimal digits"), std::string::npos) << bad;
  }
  EXPECT_EQ(uri_complaint("zk://h?a\x1b[2J=1"), "uri: 'a...' is not a known option");
}

TEST(client_options_uri, secrets_are_not_repeated) {
  for (const auto* bad : {"zk://h?auth=hunter2", "zk://h?auth=:hunter2", "zk://h?auth=digest:u:hunter2%",
                          "zk://h?auth=digest:u:hunter2&start=hunter2", "zk://u:hunter2@h"}) {
    EXPECT_EQ(uri_complaint(bad).find("hunter2"), std::string::npos) << uri_complaint(bad);
  }
}

TEST(client_options_uri, names_the_default_acl) {
  const auto acl = [](const std::string& text) {
    return client_options::from_uri("zk://h?default_acl=" + text).value().default_acl;
  };
  EXPECT_EQ(acl("creator"), creator_all_acl());
  EXPECT_EQ(acl("open"), open_acl());
  EXPECT_EQ(acl("creator,world:anyone:r"), (acl_list{creator_all_acl().front(), read_acl().front()}));
  EXPECT_EQ(acl("x509:CN=ann,O=Example:rw,%20digest:bob:aGFzaA==:r,ip:::1:c"),
            (acl_list{{perms::read | perms::write, "x509", "CN=ann,O=Example"},
                      {perms::read, "digest", "bob:aGFzaA=="},
                      {perms::create, "ip", "::1"}}));
  for (const std::string bad : {"", "private", "open,", ",open", "world:anyone", "world:anyone:", "world:anyone:x",
                                "::r", "craetor,world:anyone:r", "x509:CN=ann,O=Example"}) {
    EXPECT_TRUE(uri_complaint("zk://h?default_acl=" + bad).starts_with("uri: default_acl: must be creator")) << bad;
  }
}

TEST(client_options_uri, leaves_the_default_acl_of_a_client_with_credentials_to_the_program) {
  EXPECT_EQ(uri_complaint("zk://h?auth=digest:ann:secret"), "none");
}

TEST(client_options_hosts, have_no_default) {
  EXPECT_EQ(client_options().validate().error().detail(), "hosts: must list at least one server");
}

std::string hosts_complaint(std::string hosts, missing_chroot chroot = missing_chroot::fail) {
  const client_options made{.hosts = std::move(hosts), .chroot = chroot};
  const auto valid = made.validate();
  return valid ? "none" : valid.error().detail();
}

TEST(client_options_hosts, what_can_mean_one_thing_only_is_taken) {
  const auto parts = [](std::string hosts) {
    const auto list = detail::read_hosts({.hosts = std::move(hosts)});
    return list ? list->servers + " and " + list->chroot : list.error().detail();
  };
  EXPECT_EQ(parts("a:1,b:2/app"), "a:1,b:2 and /app");
  EXPECT_EQ(parts("a:1/app,b:2/app"), "a:1,b:2 and /app");
  EXPECT_EQ(parts("a:1/app , b:2/app,"), "a:1,b:2 and /app");
  EXPECT_EQ(parts(" a:1 , b:2 /app\n"), "a:1,b:2 and /app");
  EXPECT_EQ(parts("a:1/,b:2/"), "a:1,b:2 and ");
  EXPECT_EQ(parts("a:1,b:2,"), "a:1,b:2 and ");
  EXPECT_EQ(parts("a:1,b:2/my,app"), "a:1,b:2 and /my,app");
  EXPECT_EQ(parts("[::1]:1,b/app"), "[::1]:1,b and /app");
}

TEST(client_options_hosts, what_would_leave_servers_out_is_refused_with_the_right_form) {
  const std::string once = "hosts: write the chroot only once, after the last server, as in h1:2181,h2:2181/app";
  const std::string commas = "hosts: separate the servers with ',', as in h1:2181,h2:2181/app";
  EXPECT_EQ(hosts_complaint("a:1/app,b:2/other"), once);
  EXPECT_EQ(hosts_complaint("a:1/app,b:2"), once);
  EXPECT_EQ(hosts_complaint("a:1/app;b:2/app"), once);
  EXPECT_EQ(hosts_complaint("a/app,b", missing_chroot::create), once);
  EXPECT_EQ(hosts_complaint("a:1;b:2/app"), commas);
  EXPECT_EQ(hosts_complaint("a:1 b:2"), commas);
  EXPECT_EQ(hosts_complaint("zk://a:1,b:2/app"),
            "hosts: must not be a URI; write h1:2181,h2:2181/app, or pass a zk:// URI to client_options::from_uri");
  EXPECT_EQ(hosts_complaint("a:1/app?token=secret"),
            "hosts: must not contain '?'; if options follow it, zk:// is missing, as in zk://h1:2181/app?NAME=VALUE");
  EXPECT_EQ(hosts_complaint(" , "), "hosts: host list: \"\": an entry is empty");
  EXPECT_EQ(hosts_complaint("a,,b"), "hosts: host list: \"\": an entry is empty");
}

TEST(client_options_durations, the_longest_can_be_added_to_any_time) {
  client_options made{.hosts = "h",
                      .operation_timeout = duration::max(),
                      .handshake_timeout = std::chrono::hours::max(),
                      .loss_timeout = std::chrono::hours::max(),
                      .close_timeout = duration::max()};
  EXPECT_TRUE(made.validate());
  detail::normalize(made);
  for (const duration one : {made.operation_timeout, *made.handshake_timeout, *made.loss_timeout, made.close_timeout}) {
    EXPECT_GT(one, 24h * 365);
    EXPECT_GT(boot_clock::now() + one, boot_clock::now());
  }
}

/// An environment variable while it lives.
class variable {
 public:
  variable(std::string name, const char* value) : name_(std::move(name)) { ::setenv(name_.c_str(), value, 1); }
  variable(const variable&) = delete;
  variable& operator=(const variable&) = delete;
  ~variable() { ::unsetenv(name_.c_str()); }

 private:
  std::string name_;
};

TEST(client_options_environment, names_hosts_and_options) {
  const variable hosts("OPTS_SERVERS", "h1,h2/app");
  const variable timeout("OPTS_SESSION_TIMEOUT", "20s");
  const variable auth("OPTS_AUTH", "digest:u:p%");
  const variable acl("OPTS_DEFAULT_ACL", "creator");
  const auto made = client_options::from_env("OPTS_");
  ASSERT_TRUE(made) << made.error().message();
  EXPECT_EQ(made->hosts, "h1,h2/app");
  EXPECT_EQ(made->default_acl, creator_all_acl());
  EXPECT_EQ(made->session_timeout, 20s);
  ASSERT_EQ(made->auth.size(), 1U);
  EXPECT_EQ(made->auth[0].credentials, "u:p%");
}

TEST(client_options_environment, must_name_the_servers) {
  EXPECT_TRUE(complaint(client_options::from_env("OPTS_")).starts_with("environment: OPTS_SERVERS is not set"));
  const variable hosts("OPTS_SERVERS", "");
  EXPECT_TRUE(complaint(client_options::from_env("OPTS_")).starts_with("environment: OPTS_SERVERS is not set"));
}

TEST(client_options_environment, variables_override_and_complete_a_uri) {
  const variable hosts("OPTS_SERVERS", "zk://h/app?session_timeout=5s&tick_time=1s&login_user=ann");
  const variable timeout("OPTS_SESSION_TIMEOUT", "20s");
  const variable password("OPTS_LOGIN_PASSWORD", "secret");
  const auto made = client_options::from_env("OPTS_");
  ASSERT_TRUE(made) << made.error().message();
  EXPECT_EQ(made->hosts, "h/app");
  EXPECT_EQ(made->session_timeout, 20s);
  EXPECT_EQ(made->tick_time, 1s);
}

TEST(client_options_environment, the_variables_of_a_kubernetes_service_are_skipped) {
  const variable hosts("OPTS_SERVERS", "h:2181");
  for (const char* name : {"OPTS_SERVICE_HOST", "OPTS_PORT", "OPTS_SERVICE_PORT", "OPTS_SERVICE_PORT_CLIENT",
                           "OPTS_PORT_2181_TCP_ADDR", "OPTS_SERVER_SERVICE_HOST", "OPTS_SERVER_PORT"}) {
    const variable link(name, "tcp://10.0.0.7:2181");
    EXPECT_TRUE(client_options::from_env("OPTS_")) << name;
  }
  for (const char* name : {"OPTS_TLS_CAFILE", "OPTS_HOST", "OPTS_TRANSPORT_", "OPTS_PORTS"}) {
    const variable misspelt(name, "x");
    EXPECT_FALSE(client_options::from_env("OPTS_")) << name;
  }
}

TEST(client_options_environment, what_is_wrong_is_named) {
  EXPECT_EQ(complaint(client_options::from_env("")), "environment: the prefix must not be empty");
  {
    const variable odd("OPTS_SESSION_TIMOUT", "1s");
    EXPECT_EQ(complaint(client_options::from_env("OPTS_")),
              "environment: 'OPTS_SESSION_TIMOUT' does not match any option");
  }
  {
    const variable odd("OPTS_start", "wait");
    EXPECT_EQ(complaint(client_options::from_env("OPTS_")), "environment: 'OPTS_start' does not match any option");
  }
  {
    const variable hosts("OPTS_SERVERS", "u:hunter2@h");
    EXPECT_EQ(complaint(client_options::from_env("OPTS_")),
              "hosts: must not contain a user or password; pass credentials in the auth option");
  }
  const variable bad("OPTS_START", "hunter2");
  EXPECT_EQ(complaint(client_options::from_env("OPTS_")), "environment: OPTS_START: must be wait or background");
}

TEST(client_options_environment, what_the_tool_gives_its_commands_is_passed_over) {
  const variable token("ZKR_FENCING_TOKEN", "1");
  const variable path("ZKR_PATH", "/a");
  const variable event("ZKR_EVENT", "changed");
  const variable other("OPTS_PATH", "/a");
  const auto made = client_options::from_env();
  EXPECT_EQ(complaint(made).find("ZKR_FENCING_TOKEN"), std::string::npos);
  EXPECT_EQ(complaint(made).find("ZKR_PATH"), std::string::npos);
  EXPECT_EQ(complaint(made).find("ZKR_EVENT"), std::string::npos);
  EXPECT_EQ(complaint(client_options::from_env("OPTS_")), "environment: 'OPTS_PATH' does not match any option");
}

}  // namespace
}  // namespace zkr
