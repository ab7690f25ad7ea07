#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "client/session/ephemeral_query.hpp"

namespace zkr::detail {

/// Remembers which ephemeral znodes the recipes of a client have had in the current session, in bounded memory.
///
/// Most of these znodes have a UUID in their name. mark() gives all UUIDs of one client some common digits, so these
/// znodes can be recognized without a record. All other paths are remembered one by one. The class does no I/O and is
/// not synchronized.
class recipe_znodes {
 public:
  /// The most paths and directories that are remembered. At this limit, the older half is forgotten.
  static constexpr std::size_t most_records = 4096;

  /// Overwrites a part of a random UUID with digits that identify this client.
  void mark(std::string& uuid);

  /// A recipe has created the znode, or may have, in a transaction that is later than `zxid`.
  void created(std::string_view path, std::int64_t zxid);
  /// Records that a sequential create has lost its reply. The servers may still apply it at any time in the session.
  void sequential_create_lost(std::string_view prefix);
  /// Records that a read has found a znode of this session. A higher czxid than before means that the znode was deleted and
  /// recreated. The client has no other evidence of these two writes if both replies were lost.
  void seen(std::string_view path, std::int64_t czxid);
  /// Forgets the path, because the application has created a znode there itself. That znode must not be deleted as a
  /// leftover.
  void disown(std::string_view path);
  /// An ephemeral znode of the session is gone.
  void deleted(std::string_view path);
  void session_over();

  /// Whether the znode's name contains a UUID from mark().
  [[nodiscard]] bool is_marked(std::string_view path) const noexcept;
  [[nodiscard]] bool is_of_a_recipe(std::string_view path) const;
  /// Whether a znode at this path may be a recipe's leftover. A leftover appears if the servers return to a state
  /// before the znode's deletion, or apply a delayed create.
  [[nodiscard]] bool may_return(std::string_view path) const;
  /// Whether a znode is older than the latest one that a recipe has created at its path.
  [[nodiscard]] bool is_superseded(std::string_view path, std::int64_t czxid) const;
  /// Returns the reads that check whether any of the recorded deleted znodes has reappeared.
  [[nodiscard]] std::vector<ephemeral_query> places() const;
  /// Whether records were dropped at the limit `most_records`, so that the result of places() is incomplete.
  [[nodiscard]] bool has_forgotten() const noexcept { return has_forgotten_; }

 private:
  struct record {
    std::uint64_t used = 0;  ///< Higher for the records that were used more recently.
    std::int64_t created_after = 0;
    std::int64_t newest_czxid = 0;
    bool was_deleted = false;
  };

  record& use(std::string_view key);

  std::string mark_;
  /// The key is the znode's path. For names with a UUID from mark(), the key is the parent's path with a final slash.
  std::map<std::string, record, std::less<>> records_;
  std::uint64_t uses_ = 0;
  bool has_forgotten_ = false;
};

}  // namespace zkr::detail
