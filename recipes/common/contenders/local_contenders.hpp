#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "recipes/common/contenders/contender_listing.hpp"
#include "zkrecipes/recipes/machine.hpp"

// One client may have thousands of contenders in a queue. If each of them listed the queue, the traffic would grow with
// the square of their number. These *local* contenders therefore share their listings, and what they know of the
// queue's end. contender_machine::shares_listings() decides when.
namespace zkr::recipes {

/// Remembers what has been reported, so that a lasting condition is not reported at every acquisition.
class once_reports {
 public:
  /// Returns true at the first call with a topic. To bound its memory, the object forgets all topics if there are many.
  [[nodiscard]] bool is_news(std::string topic) {
    constexpr std::size_t most_topics = 1024;
    if (topics_.contains(topic)) return false;
    if (topics_.size() == most_topics) topics_.clear();
    topics_.insert(std::move(topic));
    return true;
  }

 private:
  std::set<std::string> topics_;
};

/// One listing of a queue, for all local contenders that need one while it is in flight.
struct shared_listing {
  std::optional<result<contender_listing>> reply;
};

/// A shared listing of the lease znodes of a semaphore.
using shared_leases = std::optional<result<reply_value>>;

/// The state that the contenders of one client in one queue share.
struct local_contenders {
  std::size_t count = 0;
  std::weak_ptr<shared_listing> listing;  ///< The latest listing of the queue.
  std::weak_ptr<shared_leases> leases;    ///< The latest listing of a semaphore's lease znodes.
  std::vector<contender> newest;          ///< This client's latest znodes with consecutive numbers, newest first.
  std::uint64_t interruptions = 0;        ///< Changes at each reconnect, and at the end of a session.

  /// Forgets the client's latest znodes, because servers that were restored from a backup may reuse their sequence numbers.
  void interrupt() {
    newest.clear();
    ++interruptions;
  }
};

/// The queues in which one client has contenders. It needs no lock, because a client's machines run one at a time.
class local_queues {
 public:
  /// The parent's path, and the patterns by which its children are sorted.
  using queue_name = std::pair<std::string, std::vector<std::string>>;

  /// Counts a contender. The reference is valid until that contender calls leave().
  [[nodiscard]] local_contenders& join(queue_name queue) {
    auto& joined = all_[std::move(queue)];
    ++joined.count;
    return joined;
  }
  void leave(const queue_name& queue) {
    if (--all_.at(queue).count == 0) all_.erase(queue);
  }

  /// The topics that the client's contenders have reported. They are kept after those contenders have left.
  [[nodiscard]] once_reports& reports() noexcept { return reports_; }

 private:
  once_reports reports_;
  std::map<queue_name, local_contenders> all_;
};

}  // namespace zkr::recipes
