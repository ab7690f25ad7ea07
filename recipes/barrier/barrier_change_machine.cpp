#include "recipes/barrier/barrier_change_machine.hpp"

#include <algorithm>

#include "zkrecipes/path.hpp"

namespace zkr::recipes {

barrier_change_machine::barrier_change_machine(barrier_options options, goal wanted)
    : settled_machine("barrier", options.path),
      options_(std::move(options)),
      goal_(wanted),
      parent_(parent_path(path())),
      guard_stem_("_guard_" + std::string(node_name(path())) + '_') {}

void barrier_change_machine::begin() {
  enter("guarding");
  if (needs_parents_) make_directory(parent_, {.mode = create_mode::persistent, .acl = options_.parent_acl});
  guard_ = join_path(parent_, guard_stem_ + uuid());
  // The first two operations fail unless the parent's ACL will also allow the guard's deletion.
  const auto probe = guard_ + "-probe";
  transaction writes;
  writes.create(probe, {}, {.acl = options_.acl}).remove(probe);
  writes.create(guard_, {}, {.mode = create_mode::ephemeral, .acl = options_.acl});
  send_write(commit{std::move(writes)}, late_copy::use_new_name(guard_), &barrier_change_machine::on_guard_created,
             &barrier_change_machine::begin);
  ask_behind(list_children{parent_}, &barrier_change_machine::on_listed);
}

void barrier_change_machine::on_guard_created(settled<committed> made) {
  if (made) return;
  guard_.clear();
  if (!made.is(errc::no_node)) return refuse(made.error());
  if (goal_ == goal::lift) return succeed();  // Without the parent, there is neither a barrier nor a guard.
  const auto why = std::exchange(needs_parents_, true) ? why_missing(parent_) : std::nullopt;
  why ? fail(*why) : begin();
}

void barrier_change_machine::on_listed(settled<child_list> children) {
  if (children.is(errc::no_node)) return begin();
  if (!children) return refuse(children.error());
  const auto own = node_name(guard_);
  std::vector<std::string> guards;
  bool is_set = false;
  for (const auto& name : children->names) {
    is_set = is_set || name == node_name(path());
    // The length tells the guards of the barrier `a` from those of `a_b`.
    if (name == own || name.size() != own.size() || !name.starts_with(guard_stem_)) continue;
    if (!earlier_guards_ || std::binary_search(earlier_guards_->begin(), earlier_guards_->end(), name))
      guards.push_back(name);
  }
  std::sort(guards.begin(), guards.end());

  enter("writing");
  transaction writes;
  writes.remove(guard_);
  for (const auto& name : guards) writes.remove(join_path(parent_, name));
  earlier_guards_ = std::move(guards);
  is_changing_ = is_set != (goal_ == goal::set);
  if (is_changing_) {
    is_set ? writes.remove(path()) : writes.create(path(), {}, {.acl = options_.acl});
    may_have_written();
  }
  // A change is not repeated, because another client may have reversed it since.
  send_write(commit{std::move(writes)}, late_copy::use_new_name(guard_), &barrier_change_machine::on_written, [this] {
    discard(std::exchange(guard_, {}));
    is_changing_ ? fail(interruption(errc::connection_loss)) : begin();
  });
}

void barrier_change_machine::on_written(settled<committed> written) {
  is_changing_ = false;
  if (written) return succeed();
  if (!written.is(errc::no_node) && !written.is(errc::node_exists)) return refuse(written.error());
  if (written.error().failed_operation() == 0U) return begin();  // A concurrent call has deleted the guard.
  enter("listing");
  ask(list_children{parent_}, &barrier_change_machine::on_listed);
}

void barrier_change_machine::on_session_over() {
  guard_.clear();
  if (is_changing_) fail(interruption(errc::session_lost));
}

void barrier_change_machine::refuse(const error& why) {
  const auto detail =
      why.code() == errc::no_auth
          ? "to set or lift a barrier, a client needs the READ, CREATE and DELETE permissions on " + parent_
          : why.detail();
  blame(own_error(why.code(), detail));
  leave();
}

void barrier_change_machine::leave() {
  if (!guard_.empty()) discard(std::exchange(guard_, {}));
  end();
}

}  // namespace zkr::recipes
