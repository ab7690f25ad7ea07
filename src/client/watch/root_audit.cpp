#include "client/watch/root_audit.hpp"

namespace zkr::detail {

bool root_audit::note(wire::event_type type) noexcept {
  if (!started_) return true;
  const bool is_creation = type == wire::event_type::created;
  if (exists_ == is_creation) return false;
  if (type == wire::event_type::data_changed) {
    ++writes_;
    return true;
  }
  exists_ = is_creation;
  replaced_ = true;
  version_ = writes_ = 0;
  return true;
}

bool root_audit::confirm(const stat_t* now) noexcept {
  const auto version = now == nullptr ? 0U : static_cast<std::uint32_t>(now->version);
  bool plausible = true;
  if (started_ && now != nullptr) {
    // Only too many events are suspicious. Too few are normal, because a server withholds events while the root is unreadable.
    const bool survived = now->czxid == czxid_;
    const bool too_many_writes = writes_ > version - version_;
    plausible = replaced_ ? !survived && !too_many_writes : !survived || !too_many_writes;
  }
  started_ = true;
  czxid_ = now == nullptr ? -1 : now->czxid;
  exists_ = now != nullptr;
  replaced_ = false;
  version_ = version;
  writes_ = 0;
  return plausible;
}

}  // namespace zkr::detail
