#pragma once

#include <list>
#include <memory>
#include <stop_token>
#include <vector>

#include "recipes/common/versioned_node.hpp"

namespace zkr::recipes {

/// The waiting updates of one versioned_node. One update_loop at a time serves them in order, because concurrent loops
/// would conflict with each other.
///
/// With versioned_node_settings::merges, each attempt applies all waiting changes and writes only the last result. If a
/// call times out, the loop continues for the others. It stops when no call is left.
///
/// Everything except add() runs on the strand of `steps_`.
class update_queue {
 public:
  explicit update_queue(versioned_node& of);

  /// `how` and `done` run on the strand, and `how` never after `done`. `wait` must have a timeout.
  void add(versioned_node::change how, update_kind kind, handler<node> done, const call_options& wait);

 private:
  struct call;
  using calls = std::vector<std::shared_ptr<call>>;

  [[nodiscard]] std::shared_ptr<update_queue> shared();
  [[nodiscard]] calls first_calls(std::size_t most);
  void start_loop();
  [[nodiscard]] duration prepare();
  [[nodiscard]] versioned_node::next_data plan(const node& seen);
  [[nodiscard]] versioned_node::next_data apply(call& one, const node& now) const;
  void on_loop_end(const result<node>& end);
  void give_up(call& one, errc why);
  static void finish(call& one, result<node> outcome);

  versioned_node& of_;
  const operations steps_;
  const std::size_t calls_per_attempt_;
  std::list<std::weak_ptr<call>> calls_;     // Their timers own them, so that an executor can discard their handlers.
  std::stop_source stop_{std::nostopstate};  // It has a state while a loop runs.
};

}  // namespace zkr::recipes
