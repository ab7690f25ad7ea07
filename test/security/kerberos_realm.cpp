#include "security/kerberos_realm.hpp"

#include <signal.h>
#include <unistd.h>

#include <cstdlib>
#include <fstream>
#include <stdexcept>

namespace zkr::testing {
namespace {

const std::string names = "TEST.EXAMPLE";

}  // namespace

kerberos_realm::kerberos_realm() {
  auto pattern = (std::filesystem::temp_directory_path() / "zkr-kerberos-XXXXXX").string();
  if (::mkdtemp(pattern.data()) == nullptr) throw std::runtime_error("no temporary folder");
  folder_ = pattern;
  const auto at = "127.0.0.1:" + std::to_string(free_port());
  std::ofstream(folder_ / "krb5.conf") << "[libdefaults]\n default_realm = " << names
                                       << "\n dns_lookup_kdc = false\n dns_lookup_realm = false\n"
                                          " dns_canonicalize_hostname = false\n rdns = false\n"
                                          " udp_preference_limit = 1\n default_ccache_name = FILE:"
                                       << (folder_ / "tickets").string() << "\n[realms]\n " << names
                                       << " = {\n  kdc = " << at << "\n }\n";
  std::ofstream(folder_ / "kdc.conf") << "[kdcdefaults]\n kdc_listen = " << at << "\n kdc_tcp_listen = " << at
                                      << "\n[realms]\n " << names
                                      << " = {\n  database_name = " << (folder_ / "keys").string()
                                      << "\n  key_stash_file = " << (folder_ / "stash").string()
                                      << "\n  acl_file = " << (folder_ / "none").string()
                                      << "\n }\n[logging]\n kdc = FILE:" << (folder_ / "log").string() << "\n";
  ::setenv("KRB5_CONFIG", (folder_ / "krb5.conf").c_str(), 1);
  ::setenv("KRB5_KDC_PROFILE", (folder_ / "kdc.conf").c_str(), 1);
  run("kdb5_util create -s -P only-for-tests");
  for (const char* const who : {"alice", "bob", "zookeeper/localhost"}) {
    run(std::string("kadmin.local addprinc -randkey ") + who);
  }
  run("kadmin.local ktadd -k users.keytab alice bob");
  run("kadmin.local ktadd -k server.keytab zookeeper/localhost");
  tickets_ = std::make_unique<child_process>(std::vector<std::string>{"/usr/sbin/krb5kdc", "-n"});
  std::ofstream(folder_ / "jaas.conf")
      << "Server {\n com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true"
         " useTicketCache=false\n keyTab=\""
      << (folder_ / "server.keytab").string() << "\" principal=\"zookeeper/localhost@" << names << "\";\n};\n";
  start_server();
}

kerberos_realm::~kerberos_realm() {
  silence(false);
  server_.reset();
  tickets_.reset();
  std::error_code ignored;
  std::filesystem::remove_all(folder_, ignored);
}

void kerberos_realm::run(const std::string& command) const {
  const auto whole = "cd '" + folder_.string() + "' && PATH=$PATH:/usr/sbin " + command + " >>setup.log 2>&1";
  if (std::system(whole.c_str()) != 0) throw std::runtime_error(command + " fails; see " + folder_.string());
}

void kerberos_realm::get_tickets(const std::string& lifetime) {
  run("kinit -k -t users.keytab -l " + lifetime + " alice");
}

void kerberos_realm::restart_server() {
  server_.reset();
  start_server();
}

void kerberos_realm::change_server_key() {
  server_.reset();
  std::filesystem::remove(folder_ / "server.keytab");
  run("kadmin.local ktadd -k server.keytab zookeeper/localhost");
  start_server();
}

void kerberos_realm::start_server() {
  std::vector<std::string> settings{"authProvider.sasl=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
                                    "dataDir=" + (folder_ / "data").string(), "maxSessionTimeout=30000"};
  if (port_ != 0) settings.push_back("clientPort=" + std::to_string(port_));
  server_ =
      std::make_unique<apache_server>(std::chrono::milliseconds(500),
                                      std::vector{"java.security.auth.login.config=" + (folder_ / "jaas.conf").string(),
                                                  "java.security.krb5.conf=" + (folder_ / "krb5.conf").string()},
                                      settings);
  port_ = server_->port();
}

void kerberos_realm::silence(bool on) { tickets_->signal(on ? SIGSTOP : SIGCONT); }

}  // namespace zkr::testing
