#include "client/core/core_section.hpp"
#include "client/core/inner_calls.hpp"
#include "client/core/session_link.hpp"

// The client core's looks at watched nodes: a server tells nobody of a change who may not read the node at that time, and the
// watch is used up (CVE-2024-23944). So a node of which nothing was heard for a while is looked at, once for all its watches.
// What that shows is compared with what each watch knows: none is told of a change that it has seen, or of none.
namespace zkr::detail {
namespace {

/// A few, among which users' requests find their way.
constexpr std::size_t most_looks_at_once = 64;
/// A watch is looked after when it was silent for so many session time-outs; every time-out some are.
constexpr int longest_silence = 4;
constexpr std::size_t most_looks_a_timeout = 100;

}  // namespace

void client_core::go_on_looking() {
  while (looking_ < most_looks_at_once && !to_look_at_.empty()) {
    auto next = std::move(to_look_at_.front());
    to_look_at_.pop_front();
    if (!watches_.watches(next)) continue;
    ++looking_;
    auto one = std::make_shared<look_call>(weak_from_this(), std::move(next));
    one->generation = machine_.info().generation;
    queue_.add(std::move(one));
  }
}

void client_core::on_looked(const stat_call& one) {
  section held(*this);
  --looking_;
  if (one.generation != machine_.info().generation) return;
  // A throttled poll continues with the next reply, or after a while.
  if (one.code() == errc::throttled) return to_look_at_.push_back(one.path);
  tell_missed(held, one);
  go_on_looking();
}

// Fires the watches of a path that have missed a change, according to the stat that `one` has read.
void client_core::tell_missed(section& held, const stat_call& one) {
  std::vector<watch_table::missed> all;
  if (one.code() == errc::ok || one.code() == errc::no_node)
    all = watches_.take_missed(one.path, one.stat(), *inner_strand_);
  // Since 3.8.4 and 3.9.2, exists needs READ too. Recipes and subscriptions read again, and so report the error.
  if (one.code() == errc::no_auth) all = watches_.take_unreadable(one.path, *inner_strand_);
  // The server has no watch until the retry. Recipes and subscriptions read again, so that they do not count as current.
  if (one.code() == errc::throttled) all = watches_.take_rereading(one.path, *inner_strand_);
  const auto now = runtime().clock().now();
  for (auto& each : all) tell(held, std::move(each.watch), each.type, one.path, now);
}

void client_core::arm_look() { alarms_.set_by(alarm::watch_poll, runtime().clock().now() + machine_.info().timeout); }

void client_core::look_after_watches() {
  if (watches_.empty()) return;  // the next one begins anew
  if (machine_.info().state == session_state::connected) {
    const auto now = runtime().clock().now();
    if (to_look_at_.empty()) {
      const auto before = now - longest_silence * machine_.info().timeout;
      for (auto& path : watches_.silent_since(before, now, most_looks_a_timeout))
        to_look_at_.push_back(std::move(path));
    }
    go_on_looking();
  }
  arm_look();
}

}  // namespace zkr::detail
