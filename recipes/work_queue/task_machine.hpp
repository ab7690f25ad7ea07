#pragma once

#include <functional>
#include <memory>
#include <string>

#include "recipes/work_queue/layout.hpp"
#include "zkrecipes/recipes/kit/conditions.hpp"
#include "zkrecipes/recipes/settled_machine.hpp"

namespace zkr::recipes::tasks {

/// The timeout of the calls that do not wait for a task.
[[nodiscard]] inline call_options with_default_timeout(call_options wait) {
  if (!wait.timeout) wait.timeout = std::chrono::seconds(15);
  return wait;
}

/// What all machines of one work_queue object share.
struct queue_setup {
  operations client;
  work_queue_options options;
  layout at{options.path};

  /// Returns true if the client is closed, or is waiting to close.
  [[nodiscard]] bool is_closed() const { return client.session().state == session_state::closed; }
};

/// The base class of the queue's machines.
class task_machine : public settled_machine {
 protected:
  /// The pause before a write is retried that the server has rejected.
  static constexpr duration pause_after_rejection = std::chrono::seconds(1);

  explicit task_machine(std::shared_ptr<const queue_setup> setup)
      : settled_machine(recipe, setup->options.path), setup_(std::move(setup)) {}

  /// Creates the queue's directories, unless they exist. `then` receives an error if that is not possible.
  void create_layout(const std::function<void(std::optional<error>)>& then);

  /// Waits until the sequential znode `own` is the first in its directory, and watches only its predecessor meanwhile.
  /// `then` receives `no_node` if the znode is gone. It is not called once `wanted` has returned false.
  void await_first(const std::string& own, const std::function<bool()>& wanted,
                   const std::function<void(std::optional<error>)>& then);

  /// The error for a znode that is missing or has unexpected data.
  [[nodiscard]] error damaged(const std::string& znode) const;
  [[nodiscard]] time_point now() const { return clock_now(setup_->client); }
  [[nodiscard]] create_options mode(create_mode kind) const { return {.mode = kind, .acl = options().acl}; }
  [[nodiscard]] const work_queue_options& options() const { return setup_->options; }
  [[nodiscard]] const layout& at() const { return setup_->at; }

  const std::shared_ptr<const queue_setup> setup_;
};

}  // namespace zkr::recipes::tasks
