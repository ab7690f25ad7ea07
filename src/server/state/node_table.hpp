#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

namespace zkr::backend {

struct node;

/// A hash table of znodes by path. In a large tree, cache misses dominate the cost of a lookup. The table therefore
/// keeps the hashes in one array with linear probing, and stores each path in the same allocation as its znode.
class node_table {
 public:
  node_table() = default;
  node_table(node_table&& other) noexcept;
  node_table& operator=(node_table&& other) noexcept;
  ~node_table();

  [[nodiscard]] node* find(std::string_view path) const noexcept;
  /// These prefetch the memory for a later lookup, and change nothing. For a batch of paths, first call `expect_slot`
  /// for each path, and then `expect_node` with each returned hash.
  [[nodiscard]] std::size_t expect_slot(std::string_view path) const noexcept;
  void expect_node(std::size_t hash) const noexcept;
  /// Creates a znode at a path that is not in use. Its address is stable until it is erased.
  node& insert(std::string_view path);
  void erase(node& which) noexcept;
  [[nodiscard]] std::size_t size() const noexcept { return size_; }

  template <typename F>
  void for_each(F look) const {
    for (const slot& one : slots_) {
      if (one.at != nullptr) look(*one.at);
    }
  }

 private:
  struct slot {
    std::size_t hash = 0;
    node* at = nullptr;
  };

  /// The first slot to probe for a hash, and the slot to probe after `index`.
  [[nodiscard]] std::size_t first(std::size_t hash) const noexcept { return hash & (slots_.size() - 1); }
  [[nodiscard]] std::size_t after(std::size_t index) const noexcept { return (index + 1) & (slots_.size() - 1); }
  void put(slot added) noexcept;
  void grow();

  std::vector<slot> slots_;  ///< Empty, or a power of two in size with at least a quarter free.
  std::size_t size_ = 0;
};

}  // namespace zkr::backend
