#pragma once

#include <krb5/krb5.h>

#include <atomic>
#include <memory>
#include <string>

namespace zkr::kerberos {

/// An in-memory credential cache for the tickets obtained with one keytab and principal. All clients of a process share
/// it, so that a reconnect does not need the KDC. It is thread-safe.
class ticket_cache {
 public:
  /// Returns the current cache, or an empty one if the last was discarded. It may read Kerberos's configuration files.
  [[nodiscard]] static std::shared_ptr<ticket_cache> of(const std::string& keytab, const std::string& principal);

  explicit ticket_cache(std::string name);
  ticket_cache(const ticket_cache&) = delete;
  ticket_cache& operator=(const ticket_cache&) = delete;
  /// Erases the tickets.
  ~ticket_cache();

  /// The name by which the Kerberos library knows the cache.
  [[nodiscard]] const std::string& name() const noexcept { return name_; }
  [[nodiscard]] bool has_tickets() const noexcept { return has_tickets_; }
  void note_ticket() noexcept { has_tickets_ = true; }
  /// Makes later authentications use a new cache. Those that are in progress keep this one.
  void discard() noexcept { discarded_ = true; }

 private:
  const std::string name_;
  krb5_context library_ = nullptr;
  std::atomic<bool> has_tickets_ = false;
  std::atomic<bool> discarded_ = false;
};

}  // namespace zkr::kerberos
