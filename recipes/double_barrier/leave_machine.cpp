#include "recipes/double_barrier/leave_machine.hpp"

#include <algorithm>

#include "recipes/double_barrier/enter_machine.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/kit/conditions.hpp"

namespace zkr::recipes {

leave_machine::leave_machine(std::string own_path, std::int64_t owner)
    : settled_machine("double_barrier", std::move(own_path)),
      own_name_(node_name(path())),
      directory_(parent_path(path())),
      owner_(owner) {}

void leave_machine::begin() {
  if (session_id() == owner_) return look();
  fail(own_error(errc::ownership_lost, "the session that entered the barrier has ended"));
}

void leave_machine::on_session_over() {
  fail(own_error(errc::session_lost, "the session ended while the member was leaving the barrier"));
}

void leave_machine::look() {
  enter("looking");
  look_again_ = false;
  ready_.reset();
  const check_exists ready{join_path(directory_, ready_name)};
  const auto note = [this](settled<stat_t> found) {
    if (found) ready_ = *found;
  };
  if (in_doubt_) fence_off();
  std::exchange(in_doubt_, false) ? ask_behind(ready, note) : ask(ready, note);
  ask_behind(list_children{directory_}, [this](settled<child_list> children) {
    if (children) return decide(children->names);
    children.is(errc::no_node) ? decide({}) : fail(own_error(children.error()));
  });
}

void leave_machine::decide(std::vector<std::string> members) {
  std::erase(members, ready_name);
  own_is_there_ = std::erase(members, own_name_) != 0;
  others_are_there_ = !members.empty();
  std::sort(members.begin(), members.end());
  if (std::exchange(first_look_, false)) {
    if (!own_is_there_) {
      discard(path());
      return fail(own_error(errc::ownership_lost, "another client deleted the member's znode"));
    }
    round_ = members;
  }
  // Ignore members that have entered since the first listing. Such a member may already be in the next round, waiting for us.
  std::erase_if(round_, [&](const auto& name) { return !std::binary_search(members.begin(), members.end(), name); });
  if (round_.empty()) return clear();
  const bool we_are_lowest = own_is_there_ && own_name_ < round_.front();
  watch(we_are_lowest ? round_.back() : round_.front());
  if (own_is_there_ && !we_are_lowest) remove(remove_node{path()});
}

/// Watches a member's znode. Unlike `exists`, a read sets no watch on a missing znode. A read needs the READ permission, but
/// so do watch events (CVE-2024-23944).
void leave_machine::watch(const std::string& name) {
  enter("watching");
  const auto changed = [this] {
    look_again_ = true;
    go_on_when_answered();
  };
  const auto watched = [this, changed, name](settled<node> found) {
    if (found.is(errc::no_node)) return changed();
    if (!found) return fail(own_error(found.error()));
    if (found->stat.ephemeral_owner == 0) fail(persistent_child(join_path(directory_, name)));
  };
  ask(read_node{join_path(directory_, name), true}, watched, changed);
}

/// Called when all other members of our round are gone. `ready` is deleted before our znode, because the next round
/// cannot begin while our znode exists.
void leave_machine::clear() {
  enter("clearing");
  if (ready_ && !others_are_there_) {
    commit guarded;
    if (own_is_there_) guarded.writes.check(path());  // Otherwise `ready` may belong to a recreated barrier.
    remove_at(guarded.writes, join_path(directory_, ready_name), ready_->version);
    remove(std::move(guarded));
  }
  // Send the deletion even if another client has already deleted our znode. On the reply `no_node`, our client records the
  // znode as deleted (detail::recipe_znodes). If a restore from a backup brings the znode back, the client deletes it again.
  if (own_is_there_ || !has_removed_own_) remove(remove_node{path()});
  go_on_when_answered();
}

/// Deletes our znode or `ready`.
void leave_machine::remove(operation which) {
  ++removing_;
  const bool own = std::holds_alternative<remove_node>(which);
  has_removed_own_ = has_removed_own_ || own;
  const auto removed = [this, own](settled<reply_value> gone) {
    if (own && !gone && !gone.is(errc::no_node)) return fail(own_error(gone.error()));
    if (gone.is(errc::no_auth)) report(gone.error());
    --removing_;
    go_on_when_answered();
  };
  auto rule =
      own ? late_copy::use_new_name(path())
          : late_copy::accepted("If the member's znode was gone before, it can delete the next round's `ready`.");
  send_write(std::move(which), std::move(rule), removed, [this] {
    in_doubt_ = true;
    --removing_;
    go_on_when_answered();
  });
}

void leave_machine::go_on_when_answered() {
  if (removing_ != 0) return;
  if (look_again_ || in_doubt_) return look();
  if (round_.empty()) succeed();
}

}  // namespace zkr::recipes
