#include "recipes/mutex/release_machine.hpp"

#include <sstream>

#include "recipes/common/queue/reservation_name.hpp"
#include "recipes/mutex/reservation.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/kit/conditions.hpp"

namespace zkr::recipes {

release_machine::release_machine(std::string lock, std::string reservation_id)
    : settled_machine("mutex", std::move(lock)), reservation_id_(std::move(reservation_id)) {}

/// A call keeps to the reservation that it has found, so that it never deletes a later one with the same ID.
void release_machine::begin() {
  enter(reservation_.empty() ? "finding" : "waiting");
  fence_off();
  if (reservation_.empty()) return ask_behind(list_children{path()}, &release_machine::on_lock_listed);
  ask_behind(list_children{reservation_, true}, &release_machine::on_steps, &release_machine::list_steps);
}

void release_machine::on_lock_listed(settled<child_list> children) {
  if (!children) return fail(children.is(errc::no_node) ? not_reserved(path(), reservation_id_) : children.error());
  const auto key = reservation_key(reservation_id_);
  std::vector<std::string> pads;
  for (const auto& name : children->names) {
    if (is_pad(name) && name.find(pad_label(1)) != std::string::npos) pads.push_back(name);
    const auto found = reservation_name::parse(name);
    if (!found || found->key != key) continue;
    reservation_ = join_path(path(), name);
    return list_steps();
  }
  look_for_waiter(std::move(pads));
}

void release_machine::look_for_waiter(std::vector<std::string> pads) {
  if (pads.empty()) return fail(not_reserved(path(), reservation_id_));
  auto pad = join_path(path(), pads.back());
  pads.pop_back();
  ask(read_node{std::move(pad)}, [this, pads = std::move(pads)](settled<node> found) {
    if (found.is(errc::no_node)) return begin();  // It may have become our reservation.
    if (!found || found->data != reservation_id_) return look_for_waiter(pads);
    std::ostringstream text;
    text << "a call of reserve for \"" << reservation_id_ << "\" is still waiting, and will take the lock; stop the "
         << "process with session 0x" << std::hex << found->stat.ephemeral_owner << ", and release again";
    fail(own_error(errc::invalid_state, text.str()));
  });
}

void release_machine::list_steps() {
  enter("waiting");
  ask(list_children{reservation_, true}, &release_machine::on_steps, &release_machine::list_steps);
}

/// The deletion checks the version, so a delayed copy fails once the owner has used the reservation again.
void release_machine::on_steps(settled<child_list> steps) {
  if (steps.is(errc::no_node))
    return unanswered_deletions_ > 0 ? succeed() : fail(not_reserved(path(), reservation_id_));
  if (!steps) return fail(steps.error());
  if (!steps->names.empty()) return;
  enter("removing");
  ++unanswered_deletions_;
  may_have_written();
  send_write(remove_at(reservation_, steps->stat.version), late_copy::use_new_name(reservation_),
             &release_machine::on_removed, &release_machine::begin);
}

void release_machine::on_removed(settled<reply_value> removed) {
  --unanswered_deletions_;
  if (removed) return succeed();
  if (removed.is(errc::no_node) || removed.is(errc::not_empty) || removed.is(errc::bad_version)) return list_steps();
  fail(removed.error());
}

}  // namespace zkr::recipes
