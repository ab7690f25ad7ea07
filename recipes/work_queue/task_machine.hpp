#pragma once

#include <algorithm>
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

/// The size limit of a transaction for several tasks. It is half of the lowest allowed `max_request_bytes`.
inline constexpr std::size_t most_shared_bytes = std::size_t{128} * 1024;

/// Returns how many tasks may share a transaction if each adds this many bytes to it.
[[nodiscard]] inline std::size_t most_sharing(std::size_t bytes_each, std::size_t at_most) {
  return std::clamp<std::size_t>(most_shared_bytes / bytes_each, 1, at_most);
}

/// What all machines of one work_queue object share.
struct queue_setup {
  operations client;
  work_queue_options options;
  layout at{options.path};
  /// Upper bounds of the request bytes for deleting a znode of the queue, and for creating one without data.
  std::size_t remove_bytes = encoded_bytes(client, transaction::remove_op{longest_path(), any_version});
  std::size_t create_bytes = encoded_bytes(client, transaction::create_op{longest_path(), {}, {.acl = options.acl}});

  [[nodiscard]] std::string longest_path() const { return at.taken + std::string(70, '0'); }
  /// Returns true if the client is closed, or is waiting to close.
  [[nodiscard]] bool is_closed() const { return client.session().state == session_state::closed; }
};

class task_machine : public settled_machine {
 protected:
  /// The delay before retrying a write that the server has rejected.
  static constexpr duration pause_after_rejection = std::chrono::seconds(1);

  explicit task_machine(std::shared_ptr<const queue_setup> setup)
      : settled_machine(recipe, setup->options.path), setup_(std::move(setup)) {}

  /// Creates the queue's directories, unless they exist. `then` receives an error if that is not possible.
  void create_layout(const std::function<void(std::optional<error>)>& then);

  /// A claim that ends without finishing its task.
  struct failed_claim {
    claim_name name;
    failure why;
    std::int64_t now_ms = 0;  ///< By the ZooKeeper leader's clock.
    std::string guard;  ///< The znode of the worker that stores the failure. The transaction checks that it exists.
  };
  /// Receives the result of store_failure(): an error, if any, and whether the claim's znode is gone.
  using on_failure_stored = std::function<void(const std::optional<error>&, bool)>;
  /// Replaces a claim by a delayed task or a dead letter. If a quota forbids that, the task returns to the head.
  void store_failure(const failed_claim& one, const on_failure_stored& then, bool with_data = true);
  /// Reports that this client has made a task a dead letter.
  void report_dead_letter(const task_ref& task);
  /// Calls report_dead_letter() if the dead letter exists. Use it when a write fails because the claim is gone. An earlier
  /// copy of that write, whose reply was lost, may have deleted the claim and created the dead letter.
  void report_if_dead_letter(const task_ref& task, const std::function<void()>& then);

  /// Identifies the current connection, or returns 0 if there is none.
  [[nodiscard]] std::uint64_t connection() const;
  /// Whether the client is still on the connection `number`. A head that was read on an earlier connection must not be
  /// written back. The servers may have been restored from a backup since, and the head can then have other data at the same
  /// version.
  [[nodiscard]] bool is_still_on(std::uint64_t number) const { return number != 0 && number == connection(); }

  /// The error for a znode that is missing or has unexpected data.
  [[nodiscard]] error damaged(const std::string& znode) const;
  [[nodiscard]] time_point now() const { return clock_now(setup_->client); }
  [[nodiscard]] create_options mode(create_mode kind) const { return {.mode = kind, .acl = options().acl}; }
  [[nodiscard]] const work_queue_options& options() const { return setup_->options; }
  [[nodiscard]] const layout& at() const { return setup_->at; }

  const std::shared_ptr<const queue_setup> setup_;

 private:
  void on_failure_written(const failed_claim& one, const on_failure_stored& then);
  void return_to_head(const failed_claim& one, const on_failure_stored& then);
  void move_from_head(const failed_claim& one, const node& before, const on_failure_stored& then);
  [[nodiscard]] error returned_to_head(const failed_claim& one) const;
};

}  // namespace zkr::recipes::tasks
