#pragma once

#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>

#include "support/apache_server.hpp"
#include "support/child_process.hpp"

namespace zkr::testing {

/// A Kerberos realm of its own, TEST.EXAMPLE, on 127.0.0.1, and Apache's server in it. This process and its children use no other
/// while it lives. There are alice and bob, with their keys in a keytab.
class kerberos_realm {
 public:
  kerberos_realm();
  kerberos_realm(const kerberos_realm&) = delete;
  kerberos_realm& operator=(const kerberos_realm&) = delete;
  ~kerberos_realm();

  [[nodiscard]] std::string hosts() const { return "localhost:" + std::to_string(server_->port()); }
  [[nodiscard]] std::string keytab() const { return (folder_ / "users.keytab").string(); }
  /// Alice's tickets, for a while, in the cache that programs find by themselves.
  void get_tickets(const std::string& lifetime);
  void restart_server();
  /// Gives the server a new key, removes the old one from its keytab, and restarts it.
  void change_server_key();
  /// The one who gives tickets says nothing any more, or says it late.
  void silence(bool on);

 private:
  void run(const std::string& command) const;
  void start_server();

  std::filesystem::path folder_;
  std::uint16_t port_ = 0;
  std::unique_ptr<child_process> tickets_;
  std::unique_ptr<apache_server> server_;
};

}  // namespace zkr::testing
