#pragma once

#include <algorithm>
#include <atomic>
#include <forward_list>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>

#include "core/thread.hpp"
#include "zkrecipes/operations.hpp"
#include "zkrecipes/recipes/machine.hpp"
#include "zkrecipes/scheduler.hpp"

namespace zkr::detail {

/// Until when one session is certain to live. Shared by its grants, which read it without a lock.
struct lease_cell {
  std::atomic<time_point> valid_until{time_point::min()};
  /// held() has ended a grant, which stays ended even if a renewal has just moved `valid_until`.
  std::atomic<bool> holder_saw_end{false};
};

/// What a grant is: shared by its handle, the lease keeper and the recipe's driver.
class grant_state {
 public:
  struct origin {
    std::string path;
    std::int64_t fencing_token = 0;
    std::string check_path;
    std::int32_t check_version = any_version;

    friend bool operator==(const origin&, const origin&) = default;
  };
  /// Called by the handle: gives the node back, or what `what` says; `done` may be empty.
  using releaser = std::function<void(recipes::release_of what, handler<void> done)>;
  /// A further end of a turn, which its owner may move (grant_limit.hpp).
  using deadline = std::shared_ptr<const std::atomic<time_point>>;

  grant_state(origin from, operations client, scheduler& clock, std::shared_ptr<lease_cell> lease,
              std::uint64_t generation, releaser give_back)
      : first_(std::move(from)),
        client_(std::move(client)),
        clock_(clock),
        lease_(std::move(lease)),
        generation_(generation),
        give_back_(std::move(give_back)) {}
  /// A turn of `base` (recipes::make_turn): held at most as long.
  grant_state(std::shared_ptr<grant_state> base, releaser give_back, unique_function<void()> on_loss,
              deadline limit = nullptr)
      : grant_state(base->from(), base->client_, base->clock_, base->lease_, base->generation_, std::move(give_back)) {
    base_ = std::move(base);
    on_loss_ = std::move(on_loss);
    limit_ = std::move(limit);
  }

  [[nodiscard]] bool held() const noexcept {
    if (ended_.load() || forked()) return false;
    if (base_ && !base_->held()) return false;
    if (clock_.now() < ends_at()) return !ended_.load();
    ended_.store(true);  // a renewal that is being written down at this moment comes too late
    lease_->holder_saw_end.store(true);
    return false;
  }
  [[nodiscard]] duration remaining() const noexcept;
  [[nodiscard]] time_point valid_until() const noexcept { return ended_.load() || forked() ? clock_.now() : ends_at(); }
  /// Whether this is a child's copy of what its parent has.
  [[nodiscard]] bool forked() const noexcept { return process_number() != process_; }
  /// For good. @return true for the first to say so.
  bool end() noexcept { return !ended_.exchange(true); }
  [[nodiscard]] bool ended() const noexcept { return ended_.load(); }

  /// Gives it back once; later calls give ownership_lost.
  result<void> release(handler<void> done) noexcept;
  [[nodiscard]] bool released() const noexcept { return released_.load(); }
  /// Returns true if the grant is over, but the server may pass its check. The znode of a released turn can belong to the next
  /// turn. An epoch znode that was recreated or restored can return to the version of an earlier grant. A forked child knows only
  /// whether the grant had ended before the fork.
  [[nodiscard]] bool ended_unnoticed() const noexcept {
    return (base_ && released()) || (from().check_version != any_version && (forked() ? ended() : !held()));
  }
  /// Records that the znode can outlast the grant, and that another session may create a znode with the same name.
  void note_reusable_name() noexcept { has_reusable_name_.store(true); }
  [[nodiscard]] bool has_reusable_name() const noexcept {
    return base_ ? base_->has_reusable_name() : has_reusable_name_.load();
  }
  /// Records that the holder has been asked to hand the grant off.
  void mark_yielding() noexcept { yielding_.store(true); }
  [[nodiscard]] bool yielding() const noexcept { return yielding_.load() || (base_ && base_->yielding()); }
  /// Asks for it to go on as a shared one.
  void share(handler<void> done);

  /// Its node may be replaced at any moment: heartbeats do not check it until move().
  void suspend_check() noexcept { checked_.store(false); }
  /// It rests on another node from now on, with the same token. For the driver alone; what from() gave before stays good.
  void move(std::string path, std::string check_path, std::int32_t check_version) {
    const origin next{std::move(path), first_.fencing_token, std::move(check_path), check_version};
    if (next != from()) {
      seen_version_.store(0);
      later_.push_front(next);
      from_.store(&later_.front());
    }
    checked_.store(true);
  }
  [[nodiscard]] bool checked() const noexcept { return checked_.load(); }
  /// The data version that heartbeats check. A grant that rests on no particular version checks the last one seen, so that
  /// it notices when zkr break marks its znode.
  [[nodiscard]] std::int32_t expected_version() const noexcept {
    return from().check_version == any_version ? seen_version_.load() : from().check_version;
  }
  void saw_version(std::int32_t version) noexcept { seen_version_.store(version); }

  // Fired on the loss thread.
  void warn() noexcept {
    at_risk_.request_stop();
    if (const auto now = turn(); now && !now->released()) now->warn();
  }
  void lose() noexcept {
    at_risk_.request_stop();
    lost_.request_stop();
    if (const auto now = turn()) now->lose_turn();
  }
  /// `now` is told what this is told from here on, and what it was told before.
  void set_turn(const std::shared_ptr<grant_state>& now) {
    {
      const std::scoped_lock lock(turn_mutex_);
      turn_ = now;
    }
    if (at_risk_.stop_requested() && !now->released()) now->warn();
    if (lost_.stop_requested()) now->lose_turn();
  }

  [[nodiscard]] const origin& from() const noexcept { return *from_.load(); }
  [[nodiscard]] const operations& client() const noexcept { return client_; }
  [[nodiscard]] std::uint64_t generation() const noexcept { return generation_; }
  [[nodiscard]] std::stop_token at_risk() const noexcept { return at_risk_.get_token(); }
  /// Records that the holder has asked for at_risk().
  void note_listener() noexcept { has_listener_.store(true, std::memory_order_relaxed); }
  [[nodiscard]] bool has_listener() const noexcept { return has_listener_.load(std::memory_order_relaxed); }
  [[nodiscard]] std::stop_token lost() const noexcept { return lost_.get_token(); }

 private:
  [[nodiscard]] time_point ends_at() const noexcept {
    const auto lease_end = base_ ? base_->ends_at() : lease_->valid_until.load();
    return limit_ ? std::min(lease_end, limit_->load()) : lease_end;
  }
  [[nodiscard]] std::shared_ptr<grant_state> turn() const noexcept {
    const std::scoped_lock lock(turn_mutex_);
    return turn_.lock();
  }
  void lose_turn() noexcept {
    ended_.store(true);
    if (!released()) lose();
    if (!told_.exchange(true) && on_loss_) on_loss_();
  }

  const origin first_;
  std::forward_list<origin> later_;
  std::atomic<const origin*> from_{&first_};
  std::atomic<bool> checked_{true};
  std::atomic<std::int32_t> seen_version_{0};
  const operations client_;
  scheduler& clock_;
  const std::shared_ptr<lease_cell> lease_;
  const std::uint64_t generation_;
  const unsigned process_ = process_number();
  const releaser give_back_;
  mutable std::atomic<bool> ended_{false};
  std::atomic<bool> released_{false};
  std::atomic<bool> has_listener_{false};
  std::atomic<bool> has_reusable_name_{false};
  std::stop_source at_risk_;
  std::stop_source lost_;

  // Turns: who has this at present, and whose turn this is.
  mutable std::mutex turn_mutex_;
  std::weak_ptr<grant_state> turn_;    // guarded by turn_mutex_
  std::shared_ptr<grant_state> base_;  // as the next, const from the construction on
  unique_function<void()> on_loss_;
  deadline limit_;
  std::atomic<bool> yielding_{false};
  std::atomic<bool> told_{false};
};

struct grant_access {
  [[nodiscard]] static const std::shared_ptr<grant_state>& state(const grant& of) noexcept { return of.state_; }
  /// Returns why this client must not send the only_while() conditions of a transaction. If they are valid in only one
  /// session, and `generation` is 0, it receives that session.
  [[nodiscard]] static std::optional<error> why_refuse_conditions(const transaction& writes, const client_core& sender,
                                                                  std::uint64_t& generation);
};

}  // namespace zkr::detail
