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
/// Most of their names contain a UUID. A part of these UUIDs is the same for the whole client, so such a name needs no record
/// to be recognized. All other paths are remembered one by one. The class does no I/O and is not synchronized.
class recipe_znodes {
 public:
  /// The most paths and directories that are remembered. At this limit, the older half is forgotten.
  static constexpr std::size_t most_records = 4096;

  /// Puts the client's mark into a random UUID.
  void mark(std::string& uuid);

  /// A recipe has created the znode, or may have, in a transaction that is later than `zxid`.
  void created(std::string_view path, std::int64_t zxid);
  /// The servers may create a znode with this prefix at any time in the session.
  void sequential_create_lost(std::string_view prefix);
  /// A read has shown a znode of this session. If the replies to a deletion and to the next create were both lost, its
  /// czxid is the only sign of them.
  void seen(std::string_view path, std::int64_t czxid);
  /// The application has created the znode itself.
  void disown(std::string_view path);
  /// An ephemeral znode of the session is gone.
  void deleted(std::string_view path);
  void session_over();

  /// Whether the znode's name contains a UUID from mark().
  [[nodiscard]] bool is_marked(std::string_view path) const noexcept;
  [[nodiscard]] bool is_of_a_recipe(std::string_view path) const;
  /// Whether a recipe's znode at this path may have been deleted before, or may be a late copy.
  [[nodiscard]] bool may_return(std::string_view path) const;
  /// Whether a znode is older than the latest one that a recipe has created at its path.
  [[nodiscard]] bool is_superseded(std::string_view path, std::int64_t czxid) const;
  /// Returns the reads that would find the remembered deleted znodes if they reappear.
  [[nodiscard]] std::vector<ephemeral_query> places() const;
  /// Whether places() is incomplete.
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
  /// By the path of a znode without the mark, or by the directory of marked znodes, including its final slash.
  std::map<std::string, record, std::less<>> records_;
  std::uint64_t uses_ = 0;
  bool has_forgotten_ = false;
};

}  // namespace zkr::detail
