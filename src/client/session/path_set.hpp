#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace zkr::detail {

/// A set of znode paths that needs half the memory of a `std::unordered_set`, because it has no allocation per path. A client
/// keeps one path for each waiting contender.
///
/// Each bucket is one string in which a NUL byte ends each path. A valid path contains none.
class path_set {
 public:
  [[nodiscard]] bool empty() const noexcept { return size_ == 0; }
  [[nodiscard]] bool contains(std::string_view path) const {
    return size_ != 0 && find(buckets_[index_of(path)], path) != std::string::npos;
  }

  /// Returns false if the path was in the set already.
  bool insert(std::string_view path) {
    if (contains(path)) return false;
    if (size_ >= paths_per_bucket * buckets_.size()) grow();
    append(path);
    ++size_;
    return true;
  }

  /// Returns false if the path was not in the set.
  bool erase(std::string_view path) {
    if (size_ == 0) return false;
    std::string& bucket = buckets_[index_of(path)];
    const std::size_t at = find(bucket, path);
    if (at == std::string::npos) return false;
    bucket.erase(at, path.size() + 1);
    --size_;
    return true;
  }

  template <typename Visit>
  void for_each(Visit visit) const {
    for (std::string_view rest : buckets_) {
      while (!rest.empty()) {
        const std::size_t end = rest.find('\0');
        visit(rest.substr(0, end));
        rest.remove_prefix(end + 1);
      }
    }
  }

 private:
  static constexpr std::size_t paths_per_bucket = 16;

  static std::size_t find(std::string_view bucket, std::string_view path) noexcept {
    for (std::size_t at = 0; at < bucket.size();) {
      const std::size_t end = bucket.find('\0', at);
      if (bucket.substr(at, end - at) == path) return at;
      at = end + 1;
    }
    return std::string::npos;
  }

  [[nodiscard]] std::size_t index_of(std::string_view path) const noexcept {
    return std::hash<std::string_view>()(path) % buckets_.size();
  }

  void append(std::string_view path) {
    std::string& bucket = buckets_[index_of(path)];
    if (const std::size_t needed = bucket.size() + path.size() + 1; needed > bucket.capacity()) {
      std::string larger;  // Growing the bucket itself would double its capacity.
      larger.reserve(needed);
      bucket = std::move(larger.append(bucket));
    }
    bucket.append(path).push_back('\0');
  }

  void grow() {
    path_set larger;
    larger.buckets_.resize(std::max<std::size_t>(1, 2 * buckets_.size()));
    for_each([&larger](std::string_view path) { larger.append(path); });
    buckets_ = std::move(larger.buckets_);
  }

  std::vector<std::string> buckets_;
  std::size_t size_ = 0;
};

}  // namespace zkr::detail
