#pragma once

#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "zkrecipes/operations.hpp"

namespace zkr::recipes {

/// An ephemeral node of ours that is written by the transactions of one write at a time, and by nobody else: its version
/// says whether the last of them was applied.
struct receipt {
  std::string path;
  stat_t stat;  ///< After the last write that is known to have been applied.
  bool stays =
      false;  ///< It stops a late copy of the transaction that has created it, so it goes only with the session.
};

/// The receipts of one object between its writes. Removes them in the end.
class receipts {
 public:
  explicit receipts(operations client) : client_(std::move(client)) {}
  receipts(const receipts&) = delete;
  receipts& operator=(const receipts&) = delete;
  ~receipts();

  /// One of this session, if there is one that no write has; those of former sessions are forgotten.
  [[nodiscard]] std::optional<receipt> take(std::int64_t session_id);
  void put_back(receipt one);

 private:
  operations client_;
  std::mutex mutex_;
  std::vector<receipt> idle_;  // guarded by mutex_
};

}  // namespace zkr::recipes
