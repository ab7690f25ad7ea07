#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <unordered_map>

#include "zkrecipes/acl.hpp"

namespace zkr::backend {

using acl_id = std::int64_t;

/// world:anyone:31, never stored (Apache's OPEN_UNSAFE_ACL_ID).
inline constexpr acl_id open_acl_id = -1;
/// world:anyone:1, the ACL of /zookeeper/config. It is always in the table.
inline constexpr acl_id read_only_acl_id = 1;

/// A placeholder that grants nothing, for an ACL that a snapshot refers to but does not contain. Apache writes a snapshot's
/// ACLs first and its znodes later, while clients keep writing. An ACL that is added in between is only in the log.
[[nodiscard]] const acl_list& missing_acl();

/// The ACLs of all znodes. Each is stored once, and znodes hold its ID. Reference counts remove unused ACLs.
class acl_table {
 public:
  acl_table();

  /// Returns the ACL's ID, and adds a reference.
  acl_id acquire(const acl_list& list);
  void release(acl_id id) noexcept;
  [[nodiscard]] const acl_list& list(acl_id id) const noexcept;
  [[nodiscard]] std::size_t size() const noexcept { return entries_.size(); }
  /// Calls `visit(id, list)` for every ACL except the open ACL.
  template <typename Visitor>
  void for_each(Visitor visit) const {
    for (const auto& [id, one] : entries_) visit(id, one.list);
  }

 private:
  struct entry {
    acl_list list;
    std::size_t users = 0;
  };
  [[nodiscard]] static std::string key_of(const acl_list& list);

  std::unordered_map<acl_id, entry> entries_;
  std::unordered_map<std::string, acl_id> ids_;
  acl_id last_id_ = 0;
};

}  // namespace zkr::backend
