#pragma once

#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "recipes/common/per_client.hpp"

namespace zkr::recipes {

/// Serializes one client's calls on a path, in the order of their requests. The call that holds the turn may proceed.
class call_turn {
 public:
  /// Starts a call. It returns true if the call keeps its turn, and will call pass().
  using starter = unique_function<bool(const call_turn&)>;

  /// Calls `start` inside this call if no other call has the turn, and otherwise inside a later pass().
  static void request(const operations& client, std::string path, starter start) {
    call_turn turn(per_client<all_queues>(client), std::move(path));
    {
      const std::scoped_lock lock(turn.all_->mutex);
      auto& known = turn.all_->by_path[turn.path_];
      if (const auto busy = known.lock()) return busy->push_back(std::move(start));
      known = turn.waiting_;
      turn.waiting_->push_back(std::move(start));
    }
    turn.pass();
  }

  void pass() const {
    while (auto next = take_next()) {
      if (next(*this)) return;
    }
  }

 private:
  using queue = std::deque<starter>;
  struct all_queues {
    std::mutex mutex;  // It also guards the queues.
    /// The turns own the queues, because waiting calls have handles of the client.
    std::map<std::string, std::weak_ptr<queue>> by_path;
  };

  call_turn(std::shared_ptr<all_queues> all, std::string path) : all_(std::move(all)), path_(std::move(path)) {}

  [[nodiscard]] starter take_next() const {
    const std::scoped_lock lock(all_->mutex);
    if (waiting_->empty()) {
      all_->by_path.erase(path_);
      return nullptr;
    }
    auto next = std::move(waiting_->front());
    waiting_->pop_front();
    return next;
  }

  std::shared_ptr<all_queues> all_;
  std::string path_;
  std::shared_ptr<queue> waiting_ = std::make_shared<queue>();
};

}  // namespace zkr::recipes
