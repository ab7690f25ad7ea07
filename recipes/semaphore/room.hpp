#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "zkrecipes/recipes/kit/sequence.hpp"

// The information in the names of a semaphore's znodes, and how many waiters fit into the free permits. PROTOCOL.md has
// the rules.
namespace zkr::recipes::semaphore_room {

/// Waiters are woken together (see wake_up_machine) only if at least this many permits are free. With fewer, the waiters get
/// their permits just as quickly one after the other.
inline constexpr std::size_t least_for_wake_up = 4;

/// Returns the part after the UUID in the name of a waiter's lock znode, such as `1of10-lock-`.
[[nodiscard]] std::string waiter_suffix(std::size_t count, std::int32_t permits);
/// Whether a lock znode's name has a waiter_suffix(). Try-locks, Curator and earlier releases do not add that suffix.
[[nodiscard]] bool is_waiter(std::string_view lock_name);
/// Returns the name for a new lease znode, without its sequence number. The name repeats a part of the UUID in `lock_name`,
/// so that other clients can tell which waiter owns the lease.
[[nodiscard]] std::string lease_stem(std::string uuid, std::string_view lock_name, std::int32_t permits);
/// Returns the number of permits that the name of a lease znode shows, if any.
[[nodiscard]] std::optional<std::int32_t> permits_in(std::string_view lease_name);

/// Returns how many contenders at the front of `queue` can get their permits at once, beside the existing `leases`. Counting
/// stops at the first contender for which is_waiter() is false. List the leases after the queue, so that no holder is
/// missed.
[[nodiscard]] std::size_t count_fitting(std::span<const contender> queue, std::span<const std::string> leases);

}  // namespace zkr::recipes::semaphore_room
