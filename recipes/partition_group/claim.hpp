#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>

#include "zkrecipes/recipes/kit/driver.hpp"

namespace zkr::recipes::partitions {

/// One ownership of one partition. The member's machine and the application's zkr::partition share it.
struct claim {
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

 private:
  std::mutex mutex_;
  std::optional<std::string> staged_;  // guarded by mutex_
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

}  // namespace zkr::recipes::partitions
