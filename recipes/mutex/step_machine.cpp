#include "recipes/mutex/step_machine.hpp"

#include "recipes/common/queue/reservation_name.hpp"
#include "recipes/mutex/reservation.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::recipes {
namespace {

constexpr std::string_view touching_state = "touching";

queue_settings queue_of_steps(queue_settings queue) {
  queue.creates_parents = false;  // That would revive a reservation whose successor holds the lock.
  return queue;
}

}  // namespace

step_machine::step_machine(queue_settings queue, std::string reservation_id)
    : queue_machine(queue_of_steps(std::move(queue))), reservation_id_(std::move(reservation_id)) {}

/// Another process may have made the reservation a moment ago, which a lagging server shows only after a write barrier.
void step_machine::begin() {
  enter("finding");
  fence_off();
  ask_behind(list_children{path()}, &step_machine::on_lock_listed);
}

void step_machine::on_lock_listed(settled<child_list> children) {
  if (!children && !children.is(errc::no_node)) return fail(children.error());
  const auto queue = children ? sort_queue(children->names, settings().markers).ordered : std::vector<contender>();
  const auto first = queue.empty() ? std::nullopt : reservation_name::parse(queue.front().name);
  if (!first || first->key != reservation_key(reservation_id_)) return fail(not_reserved(path(), reservation_id_));
  token_ = first->token;
  move_to(join_path(path(), queue.front().name));
  queue_machine::begin();
}

void step_machine::on_created(settled<created> made) {
  made.is(errc::no_node) ? begin() : queue_machine::on_created(made);
}

/// The write makes a deletion in flight fail, which could otherwise delete the reservation after this step.
void step_machine::on_turn() {
  ZKRECIPES_EXPECT(own_.has_value());
  enter(touching_state);
  transaction writes;
  writes.check(own_->path).set(settings().path, reservation_id_);
  send_write(commit{std::move(writes)}, late_copy::accepted("It restarts the reservation's idle time."),
             &step_machine::on_touched);
}

void step_machine::on_touched(settled<committed> touched) {
  if (!touched) return touched.is(errc::no_node) ? rejoin() : leave_with(touched.error());
  send_write(
      commit{mark_of_running_step(settings().path, settings().acl)},
      late_copy::accepted("It restarts the reservation's idle time."), [] {}, {}, lasting::session);
  ask_for_grant({.path = own_->path, .fencing_token = token_, .check_path = own_->path});
}

void step_machine::on_reconnected() { is_in(touching_state) ? list() : queue_machine::on_reconnected(); }

/// The idle time starts at the end of the step.
void step_machine::withdraw() {
  if (own_) give_back(std::move(own_->path), {settings().path, reservation_id_});
  own_.reset();
}

}  // namespace zkr::recipes
