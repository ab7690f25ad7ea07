#pragma once

/// @file
/// The types that the lock recipes return.

#include <cstdint>
#include <optional>
#include <string>

#include "zkrecipes/grant.hpp"

namespace zkr {

/// A lock that this process holds. Destroying it releases the lock. zkr::grant has its member functions.
class [[nodiscard]] held_lock : public grant {
 public:
  using grant::grant;
  /// Creates an empty object, which holds no lock.
  held_lock() noexcept = default;
  /// Takes over a grant.
  explicit held_lock(grant&& given) noexcept : grant(std::move(given)) {}

  /// Returns 0, or for a step of a reservation a number that is larger than those of its earlier steps. The steps share
  /// their fencing_token(), so a resource has to compare the token first, and this number if the tokens are equal.
  [[nodiscard]] std::int64_t step() const;
};

/// A process that holds or waits for a lock, as its znode shows it.
struct lock_contender {
  std::string id;    ///< The ID from the contender's options, which is the data of its znode.
  std::string path;  ///< The path of the contender's znode.
  /// The fencing token that the contender has, or will have when it acquires the lock.
  std::int64_t fencing_token = 0;
  /// True if the znodes show it as a holder. Only the holder's own grant::held() is authoritative.
  bool holds = false;
  bool shared = false;  ///< True if it requested a shared (read) lock of a shared_mutex.
  /// True if mutex::request_revocation() or Curator's `Revoker` asked it to release the lock. The request overwrites
  /// `id`.
  bool asked_to_leave = false;
  bool being_broken = false;  ///< True if `zkr break` has marked its znode, so it is about to lose the lock.

  /// Compares all members.
  friend bool operator==(const lock_contender&, const lock_contender&) = default;
};

}  // namespace zkr
