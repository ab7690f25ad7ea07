#pragma once

#include <stop_token>
#include <vector>

#include "testing/exploration/participant.hpp"
#include "zkrecipes/testing/exploration_work.hpp"

namespace zkr::testing {

/// A participant in a workload. It tracks its pending calls and their deadlines.
class worker final : public participant {
 public:
  using participant::participant;

  [[nodiscard]] state now() const noexcept override;
  /// Its current client, as the workload sees it.
  [[nodiscard]] work_place place();
  /// Performs one step of the workload. The step's `span` is the timeout of its calls, unless it is 0.
  bool act(exploration_work& in, const step& what);
  /// Cancels all its pending calls through their stop token.
  bool withdraw();

  void look(bool sessions_ended, duration answer);

 private:
  struct call {
    std::size_t task;
    time_point due;
    bool stoppable;
  };

  void hurry() override;
  void excuse() override;
  std::function<void(errc)> begins(std::string_view what);

  std::vector<call> calls_;
  std::stop_source stop_;
  time_point due_ = no_deadline;  ///< The deadline for calls that begin now.
  bool acting_ = false;
  time_point awake_since_ = into().now();
};

}  // namespace zkr::testing
