#pragma once

#include <memory>

#include "client/multi_step_operation.hpp"
#include "recipes/common/versioned_node.hpp"

namespace zkr::recipes {

/// Reads a versioned_node, computes new data, and writes that data. If another client has written first, the loop starts
/// again. A missing znode is created. The result is the znode after the write, or after the read if nothing had to change.
class update_loop final : public zkr::detail::multi_step_operation<node> {
 public:
  /// The loop calls these functions on its strand.
  struct hooks {
    /// Returns how long to pause before the next attempt. It is called once no earlier attempt can still be applied.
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
