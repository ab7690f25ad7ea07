#include "recipes/semaphore/wake_up_machine.hpp"

#include <utility>

#include "recipes/common/queue/lock_markers.hpp"
#include "recipes/common/queue/queue_listing.hpp"
#include "recipes/semaphore/layout.hpp"
#include "recipes/semaphore/room.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::recipes {

void wake_up_machine::begin() {
  enter("finding_waiters");
  ask(list_children{semaphore_layout::locks_of(path())}, [this](settled<child_list> locks) {
    if (locks) queue_ = sort_queue(locks->names, {std::string(mutex_marker)}).ordered;
  });
  ask_behind(list_children{semaphore_layout::leases_of(path())}, &wake_up_machine::on_leases);
}

void wake_up_machine::on_leases(settled<child_list> leases) {
  const auto fitting = leases ? semaphore_room::count_fitting(queue_, leases->names) : 0;
  if (fitting < semaphore_room::least_for_wake_up) return succeed();
  queue_.resize(fitting - 2);  // A waiter watches the second znode before its own.
  // The last znode goes first and alone. If it cannot be written, another wake-up has come this far, or the ACL forbids it.
  go_on("waking");
  rewrite(queue_.back());
  queue_.pop_back();
}

/// Only version 0 is written, so a znode is rewritten at most once, and the write of another client is never undone.
void wake_up_machine::rewrite(const contender& watched) {
  ++rewrites_in_flight_;
  const auto znode = join_path(semaphore_layout::locks_of(path()), watched.name);
  ask(read_node{znode}, [this, znode](settled<node> seen) {
    if (!seen || seen->stat.version != 0) return on_rewritten(false);
    send_write(set_data{znode, seen->data, 0},
               late_copy::accepted("It writes the data that the znode has, and only makes a waiter list the queue."),
               [this](settled<stat_t> written) { on_rewritten(static_cast<bool>(written)); });
  });
}

void wake_up_machine::on_rewritten(bool is_written) {
  const auto others = std::exchange(queue_, {});
  if (is_written) {
    for (const auto& one : others) rewrite(one);
  }
  if (--rewrites_in_flight_ == 0) succeed();
}

}  // namespace zkr::recipes
