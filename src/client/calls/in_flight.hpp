#pragma once

#include <memory>
#include <vector>

#include "client/calls/call.hpp"

namespace zkr::detail {

/// The requests that a transport holds, indexed by the IDs in its replies. It is not thread-safe.
class in_flight_table {
 public:
  std::uint64_t add(std::shared_ptr<call> one) {
    if (one->internal) {
      ++internal_;
    } else {
      ++users_;
    }
    std::uint32_t index = 0;
    if (free_.empty()) {
      index = static_cast<std::uint32_t>(slots_.size());
      slots_.emplace_back();
    } else {
      index = free_.back();
      free_.pop_back();
    }
    auto& place = slots_[index];
    place.internal = one->internal;
    place.used = true;
    count(*one, true);
    place.what = std::move(one);
    return std::uint64_t{place.use} << 32U | index;
  }

  /// Frees an ID and returns its call. Returns null if the ID is not in use.
  std::shared_ptr<call> take(std::uint64_t id) {
    const auto index = static_cast<std::uint32_t>(id);
    if (index >= slots_.size() || !slots_[index].used || slots_[index].use != id >> 32U) return nullptr;
    auto& place = slots_[index];
    place.used = false;
    ++place.use;
    free_.push_back(index);
    --(place.internal ? internal_ : users_);
    count(*place.what, false);
    return std::move(place.what);
  }

  /// Frees all IDs and returns the calls in the order of their slots, which need not be the order of sending.
  std::vector<std::shared_ptr<call>> take_all() {
    std::vector<std::shared_ptr<call>> all;
    for (std::uint32_t index = 0; index < slots_.size(); ++index) {
      if (slots_[index].used) all.push_back(take(std::uint64_t{slots_[index].use} << 32U | index));
    }
    return all;
  }

  template <typename Visitor>
  void for_each(Visitor&& visit) const {
    for (const auto& place : slots_) {
      if (place.used && place.what) visit(place.what);
    }
  }

  [[nodiscard]] std::size_t users() const noexcept { return users_; }
  [[nodiscard]] std::size_t internal() const noexcept { return internal_; }
  [[nodiscard]] const traffic& load() const noexcept { return load_; }
  /// Returns the total load of the requests in flight, apart from the urgent ones.
  [[nodiscard]] request_weight weight() const noexcept { return weight_; }

 private:
  void count(const call& one, bool added) noexcept {
    if (one.urgent) return;
    const auto change = [added](std::size_t& number, std::size_t by = 1) {
      number = added ? number + by : number - by;
    };
    const auto weight = one.weight();
    change(weight_.reads, weight.reads);
    change(weight_.large_reads, weight.large_reads);
    change(weight_.bytes, weight.bytes);
    change(load_.all);
    if (wire::is_transaction(one.type)) change(load_.writes);
    if (one.role == support_role::trial) change(load_.trials);
    if (one.role > support_role::trial) change(load_.alone);
  }

  struct slot {
    std::shared_ptr<call> what;
    std::uint32_t use = 1;
    bool used = false;
    bool internal = false;
  };
  std::vector<slot> slots_;
  std::vector<std::uint32_t> free_;
  std::size_t users_ = 0;
  std::size_t internal_ = 0;
  traffic load_;
  request_weight weight_;
};

}  // namespace zkr::detail
