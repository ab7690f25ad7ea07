#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "zkrecipes/recipes/cached_tree.hpp"
#include "zkrecipes/recipes/kit/helpers.hpp"

namespace zkr::recipes {

/// The values that a subscriber receives if its executor falls behind.
enum class report_mode : std::uint8_t {
  each,    ///< All values, in order.
  latest,  ///< The value that is current when a report runs, unless the subscriber has already received it.
  /// Like `latest`, but at most one report is queued. Use this mode if new values do not wait for the subscriber's executor.
  coalesced,
};

/// Holds the current value of a view, and reports it to subscribers on their executors. It is thread-safe, but with
/// report_mode::each, the owner must not let subscribe() overlap with store() and notify().
template <typename T>
class publisher {
 public:
  using report_handler = unique_function<void(const T&)>;

  explicit publisher(report_mode mode, std::shared_ptr<const T> first = nullptr)
      : mode_(mode), state_(std::make_shared<state>(std::move(first))) {}

  [[nodiscard]] std::shared_ptr<const T> load() const { return state_->value.load(); }
  /// Replaces the value. It runs no handler, so the caller may hold a lock.
  void store(std::shared_ptr<const T> next) { state_->value.store(std::move(next)); }
  /// Returns true in a forked child, where a thread of the parent may have held any lock.
  [[nodiscard]] bool inherited() const noexcept { return state_->value.inherited(); }

  /// Adds a subscriber, and reports the current value to it if there is one. The subscription owns `handler` and
  /// `on_end`, as report_gate describes. `on_end` may own this publisher.
  [[nodiscard]] subscription subscribe(const operations& client, report_handler handler,
                                       unique_function<void()> on_end = {}) {
    const auto id = ++state_->last_id;
    const report_gate gate(client, [weak = std::weak_ptr(state_), id, on_end = std::move(on_end)]() mutable {
      if (const auto shared = weak.lock()) shared->forget(id);
      if (on_end) on_end();
    });
    const auto added = std::make_shared<subscriber>(gate, gate.keep(std::move(handler)));
    auto handle = gate.handle();
    if (!inherited()) {
      const std::scoped_lock lock(state_->mutex);
      state_->subscribers.emplace(id, added);
    }
    if (load()) report(added);
    return handle;
  }

  /// Reports the current value to all subscribers.
  void notify() {
    if (inherited()) return;
    std::vector<std::shared_ptr<subscriber>> all;
    {
      const std::scoped_lock lock(state_->mutex);
      for (const auto& one : state_->subscribers) all.push_back(one.second);
    }
    for (const auto& one : all) report(one);
  }

  void publish(T next) {
    store(std::make_shared<const T>(std::move(next)));
    notify();
  }

 private:
  struct subscriber {
    subscriber(report_gate to, report_handler* kept) : gate(std::move(to)), handler(kept) {}

    const report_gate gate;
    report_handler* const handler;
    std::atomic<bool> has_waiting_report = false;
    std::shared_ptr<const T> last;  ///< Only the subscriber's strand uses it.
  };

  /// The publisher shares this state with the reports that are queued on executors, because they can outlive the publisher.
  struct state {
    explicit state(std::shared_ptr<const T> first) : value(std::move(first)) {}

    void forget(std::uint64_t id) {
      if (value.inherited()) return;
      const std::scoped_lock lock(mutex);
      subscribers.erase(id);  // This destroys no handler, because the subscription still exists.
    }

    zkr::detail::latest<T> value;
    std::atomic<std::uint64_t> last_id = 0;
    std::mutex mutex;
    std::map<std::uint64_t, std::shared_ptr<subscriber>> subscribers;  ///< Guarded by `mutex`.
  };

  void report(const std::shared_ptr<subscriber>& to) const {
    if (mode_ == report_mode::each) return to->gate.run([to, now = load()] { (*to->handler)(*now); });
    if (mode_ == report_mode::coalesced && to->has_waiting_report.exchange(true)) return;
    to->gate.run([to, shared = state_] {
      to->has_waiting_report = false;  // This comes before the load, so that a later value gets its own report.
      const auto now = shared->value.load();
      if (std::exchange(to->last, now) != now) (*to->handler)(*now);
    });
  }

  const report_mode mode_;
  const std::shared_ptr<state> state_;
};

}  // namespace zkr::recipes
