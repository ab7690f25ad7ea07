#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "recipes/work_queue/queue_service.hpp"

// The waiting list of producers. PROTOCOL.md describes its znodes.
namespace zkr::recipes::tasks {

/// The name of a child of `offers`, without its sequence number.
struct offer_name {
  std::string marker;        ///< The name of the owner's znode in `producers`.
  std::int32_t version = 0;  ///< The version of the znode `marker` while the offer exists.
  std::size_t tasks = 0;
  std::size_t bytes = 0;   ///< The total size of the tasks' data.
  std::uint32_t kind = 0;  ///< See offer_kind().

  [[nodiscard]] std::string prefix() const;
  [[nodiscard]] static std::optional<offer_name> parse(std::string_view name);
};

/// Returns a digest of an ACL that leaves out password hashes. It is never 0.
[[nodiscard]] std::uint64_t acl_digest(const acl_list& acl);
/// Returns a digest of how a producer stores tasks. Producers with the same digest may store each other's offers.
/// @param acl The acl_digest() of the znodes that the producer creates.
/// @param acl_version The ACL version of `tasks` when the producer last proved that it may put tasks.
[[nodiscard]] std::uint32_t offer_kind(std::uint64_t acl, std::size_t capacity, std::int32_t acl_version);
/// Returns the data of the offer for these calls.
[[nodiscard]] std::string offer_data(const queue_calls& calls);
/// Returns a transaction that tests permissions and always fails. It fails at its last operation if the client may put tasks
/// and use the waiting list, and earlier otherwise.
[[nodiscard]] transaction permission_probe(const queue_setup& setup);

/// An *offer* is a batch of tasks that a producer has left in the waiting list, for the first producer in the list to store.
struct offer {
  std::string path;
  offer_name name;
  std::optional<std::string> data = {};  ///< Unset if the znode is gone, and empty if it cannot be read.
};

/// Returns the offers that the producer at `position` in the waiting list stores in one transaction. The selection starts at
/// the preceding offer, because that offer's producer may be paused. Older offers are skipped. They are the most likely to
/// be withdrawn meanwhile, and a withdrawal would make the transaction fail.
[[nodiscard]] std::vector<offer> choose_offers(const queue_setup& setup, const std::vector<std::string>& waiting_list,
                                               std::size_t position, std::uint32_t kind);

/// The queue's tail (the znode `tasks`) as last read or written. Every put raises its version, so while the version is
/// unchanged, the queue holds at most `stored` tasks.
struct known_tail {
  std::int64_t next = 0;
  std::int32_t version = 0;
  std::size_t stored = 0;
  std::int32_t acl_version = 0;
};

/// Adds the writes that delete the offers, create their tasks, and write each offer's first task ID into its owner's znode in
/// `producers`. No ID is written for an offer that is malformed or exceeds the capacity.
void add_offers(transaction& writes, const queue_setup& setup, const std::vector<offer>& offers, known_tail end);

}  // namespace zkr::recipes::tasks
