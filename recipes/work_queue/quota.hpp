#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace zkr::recipes::tasks {

/// The ZooKeeper quota that applies to a queue, read from /zookeeper/quota. PROTOCOL.md explains how much is kept for workers.
class quota {
 public:
  /// Returns the paths on which a quota for the znode `path` can be set, the deepest last. All paths include the chroot.
  [[nodiscard]] static std::vector<std::string> candidates(const std::string& path);
  [[nodiscard]] static std::string limits_znode(const std::string& path);

  quota() = default;
  /// @param limits The data of limits_znode().
  quota(std::string path, std::string_view limits);

  [[nodiscard]] const std::string& path() const noexcept { return path_; }
  [[nodiscard]] bool is_hard() const noexcept { return most_znodes_ >= 0 || most_bytes_ >= 0; }
  [[nodiscard]] std::string usage_znode() const;
  /// @param usage The data of usage_znode().
  /// @param of_workers How many of the znodes belong to workers, which delete them if they need room.
  void set_usage(std::string_view usage, std::int64_t of_workers);

  /// Whether `added` tasks with `bytes` of data in total may join the `stored` tasks. Enough of the quota must remain for
  /// the workers to empty the queue.
  [[nodiscard]] bool has_room(std::size_t stored, std::size_t added, std::size_t bytes) const;
  /// Returns the usage and the limits, for a message.
  [[nodiscard]] std::string text() const;

 private:
  std::string path_;
  std::int64_t most_znodes_ = -1;  // Negative if there is no hard limit.
  std::int64_t most_bytes_ = -1;
  std::int64_t znodes_ = 0;
  std::int64_t bytes_ = 0;
  std::int64_t of_workers_ = 0;
};

}  // namespace zkr::recipes::tasks
