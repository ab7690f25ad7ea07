#include "cli/breaking/tree_deletion.hpp"

#include <algorithm>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "cli/common/future_handler.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::cli {
namespace {

/// Sends batches of deletions in order, a few at a time.
class batch_deleter {
 public:
  using paths = std::span<const std::string_view>;
  /// What to do if a transaction fails.
  enum class if_rejected { delete_singly, leave };

  batch_deleter(operations on, const std::function<bool()>& is_stopped) : on_(std::move(on)), is_stopped_(is_stopped) {}

  void send(paths all, std::size_t most_bytes, if_rejected then) {
    while (!all.empty()) {
      if (sent_.size() == most_batches) await_oldest();
      if (is_stopped_()) note(error(errc::cancelled, "remove", std::string(all.front()), "interrupted by a signal"));
      if (failure_) return;
      transaction writes;
      std::size_t count = 0;
      for (std::size_t bytes = 0; count < all.size() && bytes < most_bytes; ++count) {
        bytes += all[count].size() + bytes_beside_path;
        writes.remove(std::string(all[count]));
      }
      auto& one = sent_.emplace_back(batch{all.first(count), then});
      on_.async_commit(std::move(writes), future_handler(one.reply), {.timeout = duration::max()});
      all = all.subspan(count);
    }
  }

  result<bool> finish() {
    while (!sent_.empty()) await_oldest();
    return failure_ ? result<bool>(*failure_) : is_complete_;
  }

 private:
  static constexpr std::size_t most_batches = 4;
  static constexpr std::size_t bytes_beside_path = 17;  // the operation's header, the path's length, and the version

  struct batch {
    paths members;
    if_rejected then;
    std::future<result<std::vector<transaction_result>>> reply = {};
  };

  void await_oldest() {
    auto one = std::move(sent_.front());
    sent_.pop_front();
    const auto reply = one.reply.get();
    if (reply || failure_) return;
    if (one.then == if_rejected::leave) return note(reply.error());
    std::vector<std::future<result<void>>> replies(one.members.size());
    for (std::size_t i = 0; i < replies.size(); ++i) {
      on_.async_remove(std::string(one.members[i]), any_version, future_handler(replies[i]),
                       {.timeout = duration::max()});
    }
    for (auto& each : replies) {
      if (const auto gone = each.get(); !gone && gone.error().code() != errc::no_node) note(gone.error());
    }
  }

  void note(const error& why) {
    is_complete_ = false;
    const auto code = why.code();
    const bool may_pass = code == errc::no_node || code == errc::not_empty || code == errc::connection_loss ||
                          code == errc::session_moved || code == errc::throttled || code == errc::too_large;
    if (!may_pass && !failure_) failure_ = why;
  }

  operations on_;
  const std::function<bool()>& is_stopped_;
  std::deque<batch> sent_;
  bool is_complete_ = true;
  std::optional<error> failure_;
};

}  // namespace

result<bool> delete_scanned(const operations& on, const scanned_tree& tree, std::int64_t own_session,
                            const std::function<bool()>& is_stopped) {
  constexpr std::size_t bulk_bytes = std::size_t{32} * 1024;
  constexpr std::size_t last_bytes = std::size_t{512} * 1024;  // half of the servers' usual limit

  std::set<std::string_view> in_use;
  for (const auto& [path, stat] : tree.ephemerals) {
    std::string_view at = path;
    while (at.size() > 1 && in_use.insert(at).second) at = parent_path(at);
  }
  std::vector<std::string_view> bulk;
  std::vector<std::string_view> last;
  bulk.reserve(tree.znodes.size());
  for (auto one = tree.znodes.rbegin(); one != tree.znodes.rend(); ++one) {
    (in_use.contains(one->path) ? last : bulk).emplace_back(one->path);
  }
  // If these need several transactions, no waiter may outlast the znodes that hold it back.
  std::stable_partition(last.begin(), last.end(), [&](std::string_view path) {
    const auto found = tree.ephemerals.find(path);
    return found != tree.ephemerals.end() && found->second.ephemeral_owner != own_session;
  });

  batch_deleter deleter(on, is_stopped);
  deleter.send(bulk, bulk_bytes, batch_deleter::if_rejected::delete_singly);
  deleter.send(last, last_bytes, batch_deleter::if_rejected::leave);
  return deleter.finish();
}

}  // namespace zkr::cli
