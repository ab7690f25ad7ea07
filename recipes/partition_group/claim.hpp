#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>

#include "zkrecipes/recipes/kit/driver.hpp"
#include "zkrecipes/recipes/kit/helpers.hpp"

namespace zkr::recipes::partitions {

/// One ownership of one partition. The member's machine and the application's zkr::partition share it.
struct claim : std::enable_shared_from_this<claim> {
  // Constant once the claim is shared:
  int number = 0;
  std::int64_t token = 0;
  std::int32_t epoch = 0;  ///< The version of the partition's epoch znode.
  std::string checkpoint;  ///< Left by an earlier owner.
  std::weak_ptr<driver> member;

  std::stop_source revoked;  ///< Asks the application to release the partition.
  std::stop_source over;     ///< Ends the grant.
  bool assigned = false;     ///< Between `on_assigned` and `on_revoked`. Used only on the client's executor.
  std::optional<std::stop_callback<std::function<void()>>> on_risk;
  std::optional<std::stop_callback<std::function<void()>>> on_loss;

  /// Replaces the checkpoint that the release will store, and returns the previous one.
  std::optional<std::string> stage(std::optional<std::string> data) {
    const std::scoped_lock lock(mutex_);
    return std::exchange(staged_, std::move(data));
  }
  /// From now on, a closing client first releases the partition, which stores its checkpoints.
  void store_before_close(const operations& client);
  /// The member has nothing more to store.
  void settle() {
    std::shared_ptr<void> open;
    const std::scoped_lock lock(mutex_);
    is_settled_ = true;
    open.swap(open_);
  }

 private:
  std::mutex mutex_;
  // Guarded by mutex_:
  std::optional<std::string> staged_;
  std::shared_ptr<void> open_;
  bool is_settled_ = false;
};

/// The handler of a save or a release. If the machine drops it, the caller learns that the partition is lost.
class claim_waiter {
 public:
  explicit claim_waiter(handler<void> done) : done_(std::move(done)) {}
  claim_waiter(const claim_waiter&) = delete;
  claim_waiter& operator=(const claim_waiter&) = delete;
  ~claim_waiter() {
    if (!done_) return;
    done_(error(errc::ownership_lost, "partition", {}, "the partition was lost before the server confirmed the write")
              .set_sent(outcome::unknown));
  }

  void answer(result<void> how) { std::exchange(done_, nullptr)(std::move(how)); }

 private:
  handler<void> done_;
};

/// A message to the member's machine: store `checkpoint`, or release the partition if it is unset.
struct claim_request {
  int number = 0;
  std::int64_t token = 0;
  std::optional<std::string> checkpoint = std::nullopt;
  std::shared_ptr<claim_waiter> waiter = nullptr;
};

inline void tell_member(const claim& of, std::optional<std::string> checkpoint, handler<void> done) {
  claim_request request{of.number, of.token, std::move(checkpoint), std::make_shared<claim_waiter>(std::move(done))};
  if (const auto member = of.member.lock()) member->tell(std::move(request));
}

inline void claim::store_before_close(const operations& client) {
  const std::scoped_lock lock(mutex_);
  if (is_settled_ || open_.use_count() != 0) return;
  open_ = keep_open(client, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) tell_member(*self, std::nullopt, {});
  });
}

}  // namespace zkr::recipes::partitions
