#include "client/core/inner_calls.hpp"

#include "client/core/core_section.hpp"

// What becomes of the client's own requests that fail: none does so silently.
namespace zkr::detail {

void inner_call::deliver() {
  if (!problem_) return;
  const auto why = *std::exchange(problem_, std::nullopt);
  if (const auto to = core()) to->on_inner_failure(std::static_pointer_cast<inner_call>(shared_from_this()), why);
}

void set_watches_call::deliver() {
  const auto to = core();
  if (answered_ && to) to->on_watches_registered(connection);
  inner_call::deliver();
}

void leave_tree_call::deliver() {
  if (const auto to = core(); to && removed_) to->on_tree_left(path, connection);
}

wire::request stat_call::encode() const {
  if (type == wire::opcode::exists) return wire::exists_request{.path = path};
  return wire::get_children_request{.type = type, .path = path};
}

void stat_call::succeed(const wire::reply& body) {
  if (const auto* const node = std::get_if<wire::stat_reply>(&body)) {
    stat_ = node->stat;
    code_ = errc::ok;
  } else if (const auto* const list = std::get_if<wire::get_children_reply>(&body); list != nullptr && list->stat) {
    stat_ = *list->stat;
    code_ = errc::ok;
  }
}

void look_call::deliver() {
  if (const auto to = core()) to->on_looked(*this);
}

void restore_watch_call::deliver() {
  const auto to = core();
  if (!to) return;
  to->on_watch_restored(*this);
  if (code() != errc::throttled) return;
  to->on_inner_failure(std::static_pointer_cast<inner_call>(shared_from_this()), error(code(), name, path));
}

void audit_root_call::deliver() {
  if (const auto to = core()) to->on_root_audited(*this);
}

void grant_read_call::deliver() {
  if (const auto to = core()) to->on_grant_read(asked_, found_);
}

void client_core::on_grant_read(const lease_keeper::znode_read& asked, const result<node>& found) {
  const section held(*this);
  keeper_.read_done(asked, found);
}

void client_core::on_inner_failure(const std::shared_ptr<inner_call>& one, const error& why) {
  const auto code = why.code();
  // With the next connection, or the next session, all else that is needed is sent anew.
  if (code == errc::connection_loss || code == errc::session_lost || code == errc::closed) return;
  // A late removeWatches would take away the watches that have been set since.
  if (code == errc::throttled && one->type != wire::opcode::remove_watches) return repeat_later(one);
  if (one->meaning() == inner_call::refusal::nothing) return;
  observer().on_background_error(why);
  if (one->meaning() != inner_call::refusal::ends_session) return;
  section held(*this);
  if (is_of_use(*one)) session_over(held, code);
}

bool client_core::is_of_use(const inner_call& one) const noexcept {
  const auto& info = machine_.info();
  return info.state == session_state::connected && info.generation == one.generation &&
         (one.connection == 0 || one.connection == info.connection);
}

// A server that has too much to do is asked again when it may have less.
void client_core::repeat_later(const std::shared_ptr<inner_call>& one) {
  const std::scoped_lock lock(mutex_);
  throttled_.emplace_back(runtime().clock().now() + machine_.info().timeout / 10, one);
  alarms_.set(alarm::retry, throttled_.front().first);
}

void client_core::repeat_throttled() {
  for (; !throttled_.empty() && throttled_.front().first <= runtime().clock().now(); throttled_.pop_front()) {
    if (is_of_use(*throttled_.front().second)) queue_.add(throttled_.front().second);
  }
  if (!throttled_.empty()) alarms_.set(alarm::retry, throttled_.front().first);
}

}  // namespace zkr::detail
