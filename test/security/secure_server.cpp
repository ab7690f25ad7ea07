#include "security/secure_server.hpp"

#include <unistd.h>

#include <cstdlib>
#include <fstream>
#include <stdexcept>

namespace zkr::testing {

using namespace std::chrono_literals;

bool secure_server::is_apache() {
  const char* const kind = std::getenv("ZKR_TEST_SERVER");
  return kind != nullptr && std::string_view(kind) == "apache";
}

secure_server::secure_server(secure_wish wish) : wish_(std::move(wish)) {
  auto pattern = (std::filesystem::temp_directory_path() / "zkr-secure-XXXXXX").string();
  if (::mkdtemp(pattern.data()) == nullptr) throw std::runtime_error("no temporary folder");
  folder_ = pattern;
  std::ofstream(folder_ / "users") << "user_bob=\"secret\"\nuser_jörg=\"gr\\\"ün€\"\n";
  std::ofstream(folder_ / "jaas.conf") << "Server {\n  org.apache.zookeeper.server.auth.DigestLoginModule required\n"
                                          "  user_bob=\"secret\"\n  user_jörg=\"gr\\\"ün€\";\n};\n";
  start();
}

secure_server::~secure_server() {
  stop();
  std::error_code ignored;
  std::filesystem::remove_all(folder_, ignored);
}

void secure_server::stop() {
  apache_.reset();
  bundled_.reset();
}

void secure_server::start() {
  if (!is_apache()) {
    server_options options{.port = port_, .tick_time = 250ms, .max_session_timeout = 30s, .data_dir = folder_ / "data"};
    if (!wish_.certificate.empty()) {
      options.tls = tls_options{.ca_file = wish_.trusted, .certificate_file = wish_.certificate};
      options.certificates = wish_.clients;
      options.tls_port = secure_port_;
    }
    if (wish_.sasl) options.sasl_users_file = folder_ / "users";
    options.require_sasl = wish_.login_required;
    bundled_.emplace(server::start(options).value());
    port_ = bundled_->port();
    secure_port_ = bundled_->secure_port();
    return;
  }
  // Java takes its time to start again, the more the busier the machine is.
  std::vector<std::string> settings{"dataDir=" + (folder_ / "data").string(), "maxSessionTimeout=30000"};
  std::vector<std::string> properties{"file.encoding=UTF-8"};
  if (port_ != 0) settings.push_back("clientPort=" + std::to_string(port_));
  if (!wish_.certificate.empty()) {
    if (secure_port_ == 0) secure_port_ = free_port();
    const auto clients = wish_.clients == client_certificates::demanded ? "need"
                         : wish_.clients == client_certificates::taken  ? "want"
                                                                        : "none";
    settings.insert(settings.end(),
                    {"serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory",
                     "secureClientPort=" + std::to_string(secure_port_), "secureClientPortAddress=127.0.0.1",
                     "ssl.keyStore.location=" + wish_.certificate, "ssl.enabledProtocols=TLSv1.2,TLSv1.3",
                     "ssl.ciphersuites=TLS_AES_128_GCM_SHA256,TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
                     std::string("ssl.clientAuth=") + clients});
    if (!wish_.trusted.empty()) settings.push_back("ssl.trustStore.location=" + wish_.trusted);
  }
  if (wish_.sasl) {
    settings.emplace_back("authProvider.sasl=org.apache.zookeeper.server.auth.SASLAuthenticationProvider");
    properties.emplace_back("zookeeper.fips-mode=false");
    properties.push_back("java.security.auth.login.config=" + (folder_ / "jaas.conf").string());
  }
  if (wish_.login_required) settings.emplace_back("sessionRequireClientSASLAuth=true");
  apache_ = std::make_unique<apache_server>(250ms, properties, settings);
  port_ = apache_->port();
}

std::string secure_server::hosts() const {
  return "localhost:" + std::to_string(wish_.certificate.empty() ? port_ : secure_port_);
}

std::string secure_server::plain_hosts() const { return "localhost:" + std::to_string(port_); }

}  // namespace zkr::testing
