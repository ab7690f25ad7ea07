#pragma once

#include <list>
#include <unordered_map>
#include <utility>

namespace zkr::detail {

/// Keeps values in the order of their insertion, and finds or removes one by its key in constant time. The order does not depend on
/// the keys, so a simulation stays repeatable if the keys are addresses. A value keeps its address until it is removed.
template <typename Key, typename Value>
class indexed_list {
 public:
  /// Replaces a value that has the same key.
  Value& push_back(const Key& key, Value value) {
    erase(key);
    values_.push_back(std::move(value));
    index_.emplace(key, std::prev(values_.end()));
    return values_.back();
  }
  [[nodiscard]] Value* find(const Key& key) {
    const auto found = index_.find(key);
    return found == index_.end() ? nullptr : &*found->second;
  }
  /// Iterators to the other values stay valid.
  void erase(Key key) {
    if (const auto found = index_.extract(key)) values_.erase(found.mapped());
  }
  void clear() noexcept {
    index_.clear();
    values_.clear();
  }

  [[nodiscard]] bool empty() const noexcept { return values_.empty(); }
  [[nodiscard]] std::size_t size() const noexcept { return values_.size(); }
  [[nodiscard]] auto begin() noexcept { return values_.begin(); }
  [[nodiscard]] auto end() noexcept { return values_.end(); }

 private:
  std::list<Value> values_;
  std::unordered_map<Key, typename std::list<Value>::iterator> index_;
};

}  // namespace zkr::detail
