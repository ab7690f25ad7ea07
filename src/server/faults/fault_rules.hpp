#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "zkrecipes/clock.hpp"
#include "zkrecipes/faults.hpp"

namespace zkr::backend {

/// A connection, handshake or request, as the fault rules see it.
struct fault_subject {
  fault_point at = fault_point::any_request;  ///< `any_request` means a request type without a fault point of its own.
  std::int64_t session_id = 0;
  std::vector<std::string_view> paths = {};
};

/// The table of fault rules, which decides what rule applies to a subject. It uses no clock or I/O, and
/// is not thread-safe.
class fault_rules {
 public:
  struct decision {
    fault_id id = 0;
    fault_action action = fault_action::drop_reply;
    duration delay{};
  };

  /// Returns why a rule is invalid, or null if it is valid.
  [[nodiscard]] static const char* why_invalid(const fault_rule& about);

  /// Adds a rule, which must be valid.
  fault_id add(const fault_rule& rule);
  bool remove(fault_id which);
  void clear() { entries_.clear(); }

  /// Increments the match count of every rule that matches `what`. Returns the first such rule whose `skip` and `times`
  /// allow it to fire. Call `done` after injecting the fault.
  [[nodiscard]] std::optional<decision> match(const fault_subject& what);
  void done(fault_id which);

  [[nodiscard]] bool empty() const noexcept { return entries_.empty(); }
  [[nodiscard]] std::vector<fault_report> report() const;
  /// Returns how often a rule has fired, or nothing if the rule does not exist.
  [[nodiscard]] std::optional<std::uint64_t> fired(fault_id which) const;

 private:
  struct entry {
    fault_report counted;
    std::uint64_t begun = 0;  ///< How often the rule has fired or is about to fire.
  };

  std::vector<entry> entries_;
  fault_id last_ = 0;
};

}  // namespace zkr::backend
