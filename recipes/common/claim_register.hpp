#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <utility>

namespace zkr::recipes {

/// Records which ephemeral znodes of one client already belong to a campaign or a registration.
///
/// If the reply to a create is lost, the state machine accepts a znode as its own if its session owns the znode. But two
/// state machines of one client share that session. So the znode belongs to the first one that calls take().
///
/// The register also remembers each write of a registration whose reply was lost, with the path and version that the write
/// expects. The server may still apply such a write after its registration has ended.
///
/// It is thread-safe.
class claim_register {
 public:
  /// Claims a znode. Returns false if another machine has already claimed it.
  [[nodiscard]] bool take(std::int64_t session_id, std::int64_t czxid) {
    const std::lock_guard guard(mutex_);
    return taken_.try_emplace({session_id, czxid}, false).second;
  }
  /// Notes that the machine that has the claim is going to delete the znode.
  void announce_removal(std::int64_t session_id, std::int64_t czxid) {
    const std::lock_guard guard(mutex_);
    if (const auto found = taken_.find({session_id, czxid}); found != taken_.end()) found->second = true;
  }
  [[nodiscard]] bool is_being_removed(std::int64_t session_id, std::int64_t czxid) {
    const std::lock_guard guard(mutex_);
    const auto found = taken_.find({session_id, czxid});
    return found != taken_.end() && found->second;
  }
  /// Releases the claim, because the znode or its session is gone.
  void drop(std::int64_t session_id, std::int64_t czxid) {
    const std::lock_guard guard(mutex_);
    taken_.erase({session_id, czxid});
  }

  /// Records a write whose reply was lost. The server may still apply it to any znode that has this path and version. The
  /// register keeps such writes for the last two sessions that had any.
  void note_lost_write(std::int64_t session_id, const std::string& path, std::int32_t version) {
    const std::lock_guard guard(mutex_);
    if (std::exchange(session_id_, session_id) != session_id) lost_before_ = std::exchange(lost_, {});
    lost_.emplace(path, version);
  }
  [[nodiscard]] bool has_lost_write(const std::string& path, std::int32_t version) {
    const std::lock_guard guard(mutex_);
    return !lost_.empty() && (lost_.contains({path, version}) || lost_before_.contains({path, version}));
  }

 private:
  std::mutex mutex_;
  std::map<std::pair<std::int64_t, std::int64_t>, bool> taken_;  // true if the znode is being removed
  std::int64_t session_id_ = 0;                                  // the session that sent the writes in lost_
  std::set<std::pair<std::string, std::int32_t>> lost_, lost_before_;
};

}  // namespace zkr::recipes
