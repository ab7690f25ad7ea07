#pragma once

#include <memory>

#include "client/multi_step_operation.hpp"
#include "recipes/common/versioned_node.hpp"

namespace zkr::recipes {

/// Reads a versioned_node, computes new data, and writes it, retrying whenever another client wrote first. It creates a
/// missing znode. The result is the znode as it was written, or as it was read if there was no change.
class update_loop final : public zkr::detail::multi_step_operation<node> {
 public:
  /// The loop calls these functions on its strand.
  struct hooks {
    /// Called before each attempt, when no earlier attempt can be applied. It returns how long to pause first.
    unique_function<duration()> prepare;
    /// Computes the new data, and passes it to `resume` on the strand. Destroying `resume` without a call abandons the loop.
    unique_function<void(const node& seen, unique_function<void(versioned_node::next_data)> resume)> change;
  };

  update_loop(std::shared_ptr<versioned_node> on, operations steps, hooks calls, call_options wait);

 private:
  void begin() override;
  void read_value();
  void create();
  void change(node seen);
  void write_value(std::string data, const stat_t& seen);

  const std::shared_ptr<versioned_node> on_;
  hooks hooks_;
  time_point attempt_began_;
};

}  // namespace zkr::recipes
