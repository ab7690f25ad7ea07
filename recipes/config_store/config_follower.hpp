#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "recipes/common/contention.hpp"
#include "recipes/common/publisher.hpp"
#include "recipes/config_store/last_known_good.hpp"
#include "zkrecipes/recipes/machine.hpp"

namespace zkr::recipes {

/// Maintains a store's current configuration. When the cache of the index names a new generation, it loads, validates
/// and publishes that generation.
///
/// "The strand" below is that of client(), which comes from with_own_strand().
class config_follower : public std::enable_shared_from_this<config_follower> {
 public:
  config_follower(operations client, operations steps, config_store_options options);

  [[nodiscard]] const operations& client() const noexcept { return client_; }
  /// The handle on which the application's handlers run.
  [[nodiscard]] const operations& handlers() const noexcept { return handlers_; }
  [[nodiscard]] const config_store_options& options() const noexcept { return options_; }
  [[nodiscard]] std::shared_ptr<const config_view> current() const { return current_.load(); }
  /// The backoff of this store's publications.
  [[nodiscard]] const std::shared_ptr<contention>& races() const noexcept { return races_; }
  /// Returns an error if the options are invalid or the client is closed.
  [[nodiscard]] std::optional<error> why_refused() const;

  /// Reads the last-known-good file on the strand. Only the first call has an effect.
  void begin();
  [[nodiscard]] bool has_begun() const {
    const std::scoped_lock lock(mutex_);
    return begun_;
  }
  /// Stops following the store. Waits for a validator call that the follower is running on another thread.
  void stop() noexcept;
  /// Waits for a running step and prevents further steps. It completes no handler, so the caller must call stop() later.
  void mute() const noexcept { zkr::detail::mute(following_); }
  [[nodiscard]] subscription observe(unique_function<void(const config_view&)> handler);
  /// Calls `done` once the servers' configuration is known, or the reason why there is none.
  void await(handler<void> done);
  /// Returns the result that start() would have now.
  [[nodiscard]] result<void> verdict() const;

  // On the strand:
  void arrive(const node_snapshot& index);
  /// Runs the validator. An exception counts as a rejection.
  [[nodiscard]] result<void> check(const config_content& what);
  /// Makes a generation that this object has published the current one, unless a later generation is already current.
  void show_published(config_version what);
  /// Returns the current generation if it came from the servers, and otherwise null. It saves a publication one load.
  [[nodiscard]] const config_version* shown() const noexcept { return from_servers_ ? &shown_ : nullptr; }

 private:
  void read_file();
  void write_file();
  void report_on_file(const error& problem);
  void take_index(const node& index);
  void take(const config_version& named);
  void confirm(const config_version& older);
  void fail_waiting();
  void load();
  void start_load(const config_version& named);
  void retry_later(const config_version& which);
  void on_loaded(const config_version& which, result<config_content> content);
  void look_again(const config_version& which);
  void refuse(const config_version& which, const error& why);
  void show(config_version what);
  void publish();

  const operations handlers_;
  const operations client_;
  config_store_options options_;  // without the validator
  const std::shared_ptr<unique_function<result<void>(const config_content&)>> validate_;
  publisher<config_view> current_;
  std::stop_source stop_;
  const std::shared_ptr<contention> races_ = std::make_shared<contention>(handlers_);

  // On the strand only:
  config_version shown_;
  bool from_servers_ = false;                // shown_ came from the servers, not from the file
  std::optional<node_snapshot> index_ = {};  // as the cache shows it
  std::optional<config_version> wanted_;     // the generation that the index names, without its content
  std::optional<config_version> doubted_;    // looks older than shown_, and waits for confirm()
  std::optional<error> refused_;             // why wanted_ cannot be shown
  bool load_has_failed_ = false;  // refused_ is a server's error that is not caused by the generation or its ACL
  bool is_own_ = false;           // this store published shown_, so the cache may lag behind
  bool reported_foreign_file_ = false;
  bool confirming_ = false;
  bool loading_ = false;
  // Whether the index's cache has been up to date, and shown_ has not changed, since the current load began.
  bool load_is_current_ = false;
  int missed_loads_ = 0;  // consecutive failed loads, usually of a generation that had left the history
  // Whether this object has published a generation, but the index's cache has not seen any index yet.
  bool is_ahead_ = false;
  // Whether we have applied or rejected the index's generation since the index's cache last became up to date.
  bool caught_up_ = false;

  mutable std::mutex mutex_;
  bool begun_ = false;  // This and the next two members are guarded by mutex_.
  bool known_ = false;
  std::vector<handler<void>> waiting_;

  const report_gate gate_;  // runs the steps that call the validator
  subscription following_;  // the handle of gate_
};

/// Loads a generation's content. `done` runs on the client's inner strand.
///
/// @par Errors  no_node if its parts were deleted, and data_inconsistency if they are damaged.
void load_generation(const operations& client, const std::string& path, const config_entry& which,
                     handler<config_content> done, call_options wait);

}  // namespace zkr::recipes
