#pragma once

#include <memory>
#include <optional>
#include <string>

#include "zkrecipes/testing/simulation.hpp"

namespace zkr::testing {

/// Returns the transaction that gives a top-level znode a hard quota, as zkCli's `setquota` does. -1 means no limit.
[[nodiscard]] inline transaction quota_creation(const std::string& tree, std::int64_t znodes, std::int64_t bytes = -1) {
  const auto directory = "/zookeeper/quota" + tree;
  transaction writes;
  writes.create(directory);
  writes.create(directory + "/zookeeper_limits", "count=-1,bytes=-1=;byteHardLimit=" + std::to_string(bytes) +
                                                     ";countHardLimit=" + std::to_string(znodes));
  writes.create(directory + "/zookeeper_stats", "count=0,bytes=0");
  return writes;
}

/// Returns the transaction that undoes quota_creation().
[[nodiscard]] inline transaction quota_removal(const std::string& tree) {
  const auto directory = "/zookeeper/quota" + tree;
  transaction writes;
  writes.remove(directory + "/zookeeper_limits").remove(directory + "/zookeeper_stats").remove(directory);
  return writes;
}

/// Simulates an operator who sets and lifts a quota, and retries after a lost request or the restore of a snapshot.
class quota_keeper {
 public:
  quota_keeper(simulation& world, std::string tree)
      : world_(world), tree_(std::move(tree)), client_(world.add_process().connect().value()) {}

  void limit(std::size_t znodes) { znodes_ = static_cast<std::int64_t>(znodes); }
  void lift() { znodes_.reset(); }
  [[nodiscard]] bool is_done() const {
    return !*is_writing_ && world_.find("/zookeeper/quota" + tree_).has_value() == znodes_.has_value();
  }

  /// To be called after every event of the simulation.
  void look() {
    if (*is_writing_ || is_done()) return;
    *is_writing_ = true;
    client_.async_commit(znodes_ ? quota_creation(tree_, *znodes_) : quota_removal(tree_),
                         [is_writing = is_writing_](const auto& /*results*/) { *is_writing = false; });
  }

 private:
  simulation& world_;
  const std::string tree_;
  std::optional<std::int64_t> znodes_;
  const std::shared_ptr<bool> is_writing_ = std::make_shared<bool>(false);
  client client_;
};

}  // namespace zkr::testing
