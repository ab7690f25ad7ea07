#include "recipes/semaphore/room.hpp"

#include <algorithm>
#include <limits>
#include <vector>

#include "client/session/uuid_layout.hpp"
#include "recipes/common/contenders/lock_patterns.hpp"
#include "recipes/common/integer_in.hpp"

namespace zkr::recipes::semaphore_room {
namespace {

constexpr std::string_view limit_prefix = "permits=";
constexpr std::string_view count_infix = "of";
constexpr std::size_t uuid_at = std::string_view("_c_").size();

struct demand {
  std::int32_t count = 0;
  std::int32_t permits = 0;
};

std::optional<demand> demand_in(std::string_view name) {
  const auto end = name.rfind(mutex_pattern);
  if (end == std::string_view::npos || end == 0) return std::nullopt;
  name = name.substr(0, end - 1);
  name.remove_prefix(name.rfind('-') + 1);
  const auto at = name.find(count_infix);
  if (at == std::string_view::npos) return std::nullopt;
  const auto count = integer_in<std::int32_t>(name.substr(0, at), 1);
  const auto permits = integer_in<std::int32_t>(name.substr(at + count_infix.size()), 1);
  if (!count || !permits) return std::nullopt;
  return demand{*count, *permits};
}

/// Returns the first three groups of the UUID, which the znodes of one contender have in common.
std::string_view owner_of(std::string_view name) {
  if (name.size() < uuid_at + zkr::detail::uuid_layout::length) return name;
  return name.substr(uuid_at, zkr::detail::uuid_layout::client_mark.end());
}

}  // namespace

std::string waiter_suffix(std::size_t count, std::int32_t permits) {
  return std::to_string(count).append(count_infix).append(std::to_string(permits)).append("-").append(mutex_pattern);
}

bool is_waiter(std::string_view lock_name) { return demand_in(lock_name).has_value(); }

std::string lease_stem(std::string uuid, std::string_view lock_name, std::int32_t permits) {
  const auto owner = owner_of(lock_name);
  if (uuid.size() == zkr::detail::uuid_layout::length) uuid.replace(0, owner.size(), owner);
  return protected_name(uuid, (std::string(limit_prefix) + std::to_string(permits) + "-").append(lease_pattern));
}

std::optional<std::int32_t> permits_in(std::string_view lease_name) {
  const auto at = lease_name.find(limit_prefix);
  if (at == std::string_view::npos) return std::nullopt;
  lease_name.remove_prefix(at + limit_prefix.size());
  return integer_in<std::int32_t>(lease_name.substr(0, lease_name.find('-')), 1);
}

std::size_t count_fitting(std::span<const contender> queue, std::span<const std::string> leases) {
  auto limit = std::numeric_limits<std::int32_t>::max();
  std::vector<std::string_view> owners;
  owners.reserve(leases.size());
  for (const auto& name : leases) {
    limit = std::min(limit, permits_in(name).value_or(limit));
    owners.push_back(owner_of(name));
  }
  std::sort(owners.begin(), owners.end());

  std::int64_t needed = std::ssize(leases);
  std::size_t fitting = 0;
  for (const auto& one : queue) {
    const auto wants = demand_in(one.name);
    if (!wants) break;
    const auto [first, last] = std::equal_range(owners.begin(), owners.end(), owner_of(one.name));
    needed += std::max<std::int64_t>(wants->count - (last - first), 0);
    limit = std::min(limit, wants->permits);
    if (needed > limit) break;
    ++fitting;
  }
  return fitting;
}

}  // namespace zkr::recipes::semaphore_room
