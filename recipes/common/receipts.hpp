#pragma once

#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "zkrecipes/operations.hpp"

namespace zkr::recipes {

/// An ephemeral marker znode, which a transaction writes together with the real data. Only one call uses the marker at a
/// time, so the marker's version shows whether that call's last transaction was applied.
struct receipt {
  std::string path;
  stat_t stat;  ///< After the last write that is known to have been applied.
  /// Whether the znode must be kept until the session ends. A delayed copy of the transaction that created the znode may
  /// still arrive, and fails only as long as the znode exists.
  bool stays = false;
};

/// The pool of one object's idle receipts. The destructor deletes them.
class receipts {
 public:
  explicit receipts(operations client) : client_(std::move(client)) {}
  receipts(const receipts&) = delete;
  receipts& operator=(const receipts&) = delete;
  ~receipts();

  /// Returns an idle receipt of this session, if there is one. Forgets the receipts of earlier sessions.
  [[nodiscard]] std::optional<receipt> take(std::int64_t session_id);
  void put_back(receipt one);

 private:
  operations client_;
  std::mutex mutex_;
  std::vector<receipt> idle_;  // guarded by mutex_
};

}  // namespace zkr::recipes
