#pragma once

#include <limits>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "recipes/common/cache/cache_machine.hpp"
#include "recipes/common/moved_from.hpp"
#include "recipes/common/publisher.hpp"
#include "zkrecipes/recipes/tree_cache.hpp"

namespace zkr::recipes {

/// Runs a cache's machine, publishes its snapshots, and completes the calls that wait for them.
class cache_hub final : public driver::listener, public std::enable_shared_from_this<cache_hub> {
 public:
  using snapshot_handler = unique_function<void(const tree_snapshot&)>;

  /// @param invalid An error in the options, which start() returns.
  cache_hub(operations client, cache_settings settings, std::optional<error> invalid = std::nullopt);

  void begin();
  /// Validates the options, calls begin(), and waits until the cache is fresh.
  void start(handler<void> done, call_options wait);
  /// `done` runs on the thread that completes the wait, not on the user's executor.
  void when_fresh(handler<void> done) { await(waits_for::fresh, std::move(done)); }
  /// `done` runs on the thread that completes the wait, not on the user's executor.
  void wait_for(std::int64_t zxid, handler<void> done, call_options wait);
  /// Like wait_for(), but waits for all committed changes. It compares every znode, so it also finds changes without an event.
  void refresh(handler<void> done, call_options wait);
  /// Stops the cache without blocking.
  void stop() noexcept;
  [[nodiscard]] subscription observe(snapshot_handler handler) {
    return current_.subscribe(client_, std::move(handler));
  }
  [[nodiscard]] std::shared_ptr<const tree_snapshot> current() const { return current_.load(); }
  /// Returns current(), with a problem if the cache has not been started.
  [[nodiscard]] std::shared_ptr<const tree_snapshot> snapshot() const;
  [[nodiscard]] const operations& client() const noexcept { return client_; }
  [[nodiscard]] const std::string& path() const noexcept { return settings_.path; }

  void on_begin(const std::weak_ptr<driver>& runs) override;
  void on_emit(const emit_action& what) override;
  void on_wait_ended(const error& why) override;
  void on_finish() override;

 private:
  enum class waits_for {
    fresh,
    settled,  ///< Waits for a wave (group of requests) to complete. Used only on the client's inner strand.
    /// refresh() waits until the machine begins to compare the tree with the server. The wait then becomes a `settled` wait.
    /// Used only on the client's inner strand.
    compared,
  };
  struct waiting {
    waits_for what;
    read_waves::number wave;  ///< For `settled`: the wave that must be complete.
    handler<void> done;
  };

  void catch_up(std::int64_t zxid, waits_for what, handler<void> done, call_options wait);
  void await(waits_for what, handler<void> done);
  void on_comparing();
  /// Returns the wait's result, if it has one yet.
  [[nodiscard]] std::optional<result<void>> verdict(waits_for what, read_waves::number wave) const;
  void publish();

  const operations client_;
  const cache_settings settings_;
  const std::optional<error> invalid_;
  publisher<tree_snapshot> current_;

  mutable std::mutex mutex_;
  // Guarded by mutex_:
  std::weak_ptr<driver> driver_;
  bool started_ = false;
  bool stopped_ = false;
  std::int64_t confirmed_ = -1;  ///< The zxid up to which the cache has caught up, or -1 unless it is fresh.
  std::optional<error> ended_;
  std::vector<waiting> waiting_;

  const std::shared_ptr<cache_view> view_;  // on the client's inner strand
};

/// The state of a public cache object. The destructor stops the hub, because background work would keep the hub alive.
struct cache_handle {
  explicit cache_handle(operations client, cache_settings settings, std::optional<error> invalid = std::nullopt)
      : hub(std::make_shared<cache_hub>(std::move(client), std::move(settings), std::move(invalid))) {}
  cache_handle(const cache_handle&) = delete;
  cache_handle& operator=(const cache_handle&) = delete;
  ~cache_handle() { hub->stop(); }

  const std::shared_ptr<cache_hub> hub;
};

/// Returns the cache's hub. For a cache that was moved from, it returns a hub whose calls fail.
[[nodiscard]] inline const std::shared_ptr<cache_hub>& hub_of(const std::unique_ptr<cache_handle>& own) {
  const auto empty = [] {
    return std::make_unique<cache_handle>(operations(), cache_settings{"cache", moved_from_path});
  };
  return unless_moved_from(own, empty)->hub;
}

/// The blocking and asynchronous forms of the waits that all caches share.
result<void> start_cache(const std::shared_ptr<cache_hub>& hub, call_options wait);
void async_start_cache(const std::shared_ptr<cache_hub>& hub, handler<void> done, call_options wait);
result<void> wait_for_cache(const std::shared_ptr<cache_hub>& hub, std::int64_t zxid, call_options wait);
void async_wait_for_cache(const std::shared_ptr<cache_hub>& hub, std::int64_t zxid, handler<void> done,
                          call_options wait);
result<void> refresh_cache(const std::shared_ptr<cache_hub>& hub, call_options wait);
void async_refresh_cache(const std::shared_ptr<cache_hub>& hub, handler<void> done, call_options wait);

}  // namespace zkr::recipes
