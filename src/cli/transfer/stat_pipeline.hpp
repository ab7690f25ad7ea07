#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <future>
#include <string>
#include <utility>

#include "cli/common/future_handler.hpp"
#include "zkrecipes/operations.hpp"

namespace zkr::cli {

/// Reads the stats of many znodes with several requests in flight, and hands over the replies in order.
class stat_pipeline {
 public:
  /// Takes the reply for the znode with this index. It returns an error to make ask() or finish() fail.
  using receiver = std::function<result<void>(std::size_t index, const result<stat_t>& found)>;

  stat_pipeline(operations on, std::size_t most_in_flight, receiver take)
      : on_(std::move(on)), most_in_flight_(most_in_flight), take_(std::move(take)) {}

  /// Sends a request. If too many are in flight, it first waits for the oldest.
  [[nodiscard]] result<void> ask(std::size_t index, std::string path) {
    if (asked_.size() == most_in_flight_) {
      if (auto taken = take_oldest(); !taken) return taken;
    }
    asked_.emplace_back(index, std::future<result<stat_t>>());
    on_.async_exists(std::move(path), future_handler(asked_.back().second));
    return {};
  }

  /// Waits for the remaining replies.
  [[nodiscard]] result<void> finish() {
    while (!asked_.empty()) {
      if (auto taken = take_oldest(); !taken) return taken;
    }
    return {};
  }

 private:
  result<void> take_oldest() {
    auto [index, reply] = std::move(asked_.front());
    asked_.pop_front();
    return take_(index, reply.get());
  }

  operations on_;
  std::size_t most_in_flight_;
  receiver take_;
  std::deque<std::pair<std::size_t, std::future<result<stat_t>>>> asked_;
};

}  // namespace zkr::cli
