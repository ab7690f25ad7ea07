#pragma once

#include <memory>
#include <optional>
#include <stop_token>

#include "recipes/common/versioned_node.hpp"

namespace zkr::recipes {

/// versioned_node::async_update: reads, changes and writes, one step after the other. All but run() happens on the strand of
/// the client's handlers.
class update_loop : public std::enable_shared_from_this<update_loop> {
 public:
  update_loop(std::shared_ptr<versioned_node> on, versioned_node::change how, when_unknown policy, handler<node> done);

  void run(call_options wait);

 private:
  void start_next();
  void read();
  void on_read(result<node> seen);
  void create();
  void change(node seen);
  void on_written(node next, const result<std::optional<stat_t>>& answer);
  void end(result<node> how);
  void finish(const result<void>& why);
  [[nodiscard]] call_options step_options() const { return {.timeout = timeout_, .stop = stop_.get_token()}; }

  const std::shared_ptr<versioned_node> on_;
  versioned_node::change how_;
  const when_unknown policy_;
  handler<node> done_;
  duration timeout_{};                   // of all: no step takes longer
  std::stop_source stop_;                // ends the step that is under way
  handler<void> ended_;                  // tells the end of all; goes with it
  std::optional<result<node>> outcome_;  // set before ended_ is called
  bool writing_ = false;                 // a write is under way, or nobody knows whether it was applied
  bool has_turn_ = false;
  bool over_ = false;
};

}  // namespace zkr::recipes
