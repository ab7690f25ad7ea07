#pragma once

#include <algorithm>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/common/acl_text.hpp"
#include "cli/trees/node_line.hpp"
#include "client/holder_names.hpp"

namespace zkr::cli {

using detail::counts_as_ephemeral;

/// The znodes that a copy has to create, parents first. Their paths are held in memory, and their data is read on
/// demand.
class node_source {
 public:
  static constexpr std::size_t no_parent = std::numeric_limits<std::size_t>::max();
  struct entry {
    std::string path;                ///< The path in the target.
    std::uint64_t offset = 0;        ///< The offset of its line, if the source is a file.
    std::size_t line = 0;            ///< That line's number.
    std::size_t parent = no_parent;  ///< The parent's index in `entries`.
    std::int64_t next_sequence = 0;
    std::int32_t children = 0;      ///< The number of entries whose parent this is.
    std::int32_t public_perms = 0;  ///< The permissions that its ACL gives to world:anyone.
    bool has_data = false;
    bool has_descendants = false;
    bool has_pieces = false;  ///< A child is named like a piece of a configuration store.
    bool has_acl = true;      ///< See exported_node::has_acl.

    /// Whether the znode has had children that are not copied, because they were deleted or are ephemeral.
    [[nodiscard]] bool has_gap() const noexcept { return next_sequence > children; }
    /// Returns the permissions that the importer needs on this znode to create its descendants, to raise its sequence
    /// counter, and to write its data last if it is the index of a configuration store.
    [[nodiscard]] std::int32_t needed_perms() const noexcept {
      const std::int32_t for_children = has_gap() ? perms::create | perms::remove : has_descendants ? perms::create : 0;
      return has_pieces ? for_children | perms::read | perms::write : for_children;
    }
    /// Whether the ACL withholds any of needed_perms() from world:anyone.
    [[nodiscard]] bool is_restricted() const noexcept { return (public_perms & needed_perms()) != needed_perms(); }
  };

  virtual ~node_source() = default;

  [[nodiscard]] const std::vector<entry>& entries() const noexcept { return entries_; }
  /// Returns the index of the entry with this path.
  [[nodiscard]] std::optional<std::size_t> find(std::string_view path) const;
  /// The number of ephemeral znodes that were left out, because they end with their sessions.
  [[nodiscard]] std::size_t ephemerals() const noexcept { return ephemerals_; }
  /// Whether the source has no record of the counters, so that they were inferred from the names of sequential znodes.
  [[nodiscard]] bool has_inferred_counters() const noexcept { return has_inferred_counters_; }
  /// An upper bound of the fencing tokens that were issued in the subtree. It is 0 if there cannot have been a lock, and
  /// unset if the source does not have zxids.
  [[nodiscard]] std::optional<std::int64_t> highest_token() const noexcept { return highest_token_; }

  /// Makes sure that the copy of a znode gets at least this counter.
  void require_counter(std::size_t which, std::int64_t least) {
    entries_[which].next_sequence = std::max(entries_[which].next_sequence, least);
  }

  /// Announces the indexes of `entries` that `read` will be called with, in that order.
  virtual void expect(std::vector<std::size_t> which) = 0;
  /// Returns the complete znode. @par Errors  no_node: it has been deleted meanwhile.
  [[nodiscard]] virtual result<exported_node> read(std::size_t which) = 0;
  /// Returns the znode's ACL. Unlike `read`, this function needs no call of `expect`.
  [[nodiscard]] virtual result<acl_list> acl(std::size_t which) = 0;

 protected:
  node_source() = default;
  node_source(node_source&&) noexcept = default;
  node_source& operator=(node_source&&) noexcept = default;

  /// Sets the parent of each entry. The entries must be sorted.
  /// @return the index of the second of two entries with the same path, or `no_parent` if there are no duplicates.
  std::size_t link_parents();

  std::vector<entry> entries_;
  std::size_t ephemerals_ = 0;
  bool has_inferred_counters_ = false;
  std::optional<std::int64_t> highest_token_;
};

}  // namespace zkr::cli
