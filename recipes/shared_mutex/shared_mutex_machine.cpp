#include "recipes/shared_mutex/shared_mutex_machine.hpp"

#include <algorithm>

#include "zkrecipes/path.hpp"

namespace zkr::recipes {

std::string shared_mutex_machine::own_uuid() const {
  return name_suffix() == writer_pattern ? announcing_uuid() : uuid();
}

/// One transaction replaces the writer's znode with a reader's znode that has the same sequence number. Other clients always
/// see one of the two, so no contender can get in between.
void shared_mutex_machine::on_downgrade() {
  if (!reader_.empty()) return;  // A downgrade is in progress, and its result answers this call too.
  if (!holds_grant()) {
    return act(emit_action{.what = emit_downgraded, .problem = error(errc::ownership_lost, "downgrade", path())});
  }
  std::string name(node_name(own_->path));
  const auto pattern_at = name.rfind(writer_pattern);
  if (pattern_at == std::string::npos) return act(emit_action{.what = emit_downgraded});
  reader_ = join_path(path(), name.replace(pattern_at, writer_pattern.size(), reader_pattern));
  enter("downgrading");
  act(suspend_check{});
  transaction writes;
  // Write the znode before deleting it, so that the next contender's watch reports a data change. That contender then lists
  // the queue and finds our reader's znode. A deletion alone would look like a release.
  if (announces_itself(name)) writes.set(own_->path, settings().id);
  writes.remove(own_->path).create(reader_, settings().id, {.mode = create_mode::ephemeral, .acl = settings().acl});
  commit_once(std::move(writes), &shared_mutex_machine::on_changed);
}

void shared_mutex_machine::on_changed(settled<committed> changed) {
  auto reader = std::exchange(reader_, {});
  if (changed) {
    own_->path = std::move(reader);
  } else if (changed.is(errc::no_node) || changed.error().outcome() == outcome::unknown) {
    drop_grant();
    discard(std::move(reader));
    if (changed.is(errc::cancelled)) return leave();
    return leave_with(own_error(errc::ownership_lost, "the lock's znode no longer exists"));
  }
  if (!holds_grant()) return leave();
  go_on("held");
  act(move_grant{own_->path, own_->path, any_version});
  act(emit_action{.what = emit_downgraded, .problem = changed ? std::nullopt : std::optional(changed.error())});
}

// During a downgrade, wait for its reply, which shows which of the two znodes to delete.
void shared_mutex_machine::on_cancel() {
  if (reader_.empty()) contender_machine::on_cancel();
}

void shared_mutex_machine::on_grant_ended() {
  if (reader_.empty()) contender_machine::on_grant_ended();
}

}  // namespace zkr::recipes
