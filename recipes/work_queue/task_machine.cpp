#include "recipes/work_queue/task_machine.hpp"

#include "zkrecipes/path.hpp"

namespace zkr::recipes::tasks {

void task_machine::create_layout(const std::function<void(std::optional<error>)>& then) {
  make_directory(parent_path(path()), {.acl = options().parent_acl});
  make_directory(path(), {.acl = options().acl});
  const auto rule = late_copy::accepted("It can only recreate a deleted queue, as any producer would.");
  send_write(commit{at().creation(options().capacity, options().acl)}, rule, [this, then](settled<committed> made) {
    if (made || made.is(errc::node_exists)) return then(std::nullopt);
    if (!made.is(errc::no_node)) return then(made.error());
    if (auto why = why_missing(path())) return then(std::move(why));
    create_layout(then);
  });
}

// ---- failures ----

void task_machine::store_failure(const failed_claim& one, const on_failure_stored& then, bool with_data) {
  const auto next = create_after_failure(at(), options(), one.name.task, one.why, one.now_ms);
  transaction writes;
  const auto claim = at().taken + '/' + one.name.text();
  writes.remove(claim);
  writes.create(next.path, with_data ? next.data : std::string(), next.options);
  const auto on_written = [this, one, then, has_data = with_data && !next.data.empty()](settled<committed> results) {
    if (results) return on_failure_written(one, then);
    if (results.is(errc::no_node) && results.error().failed_operation() == 0U) {
      if (!is_final(one.name.task, one.why, options())) return then({}, true);
      return report_if_dead_letter(one.name.task, [then] { then({}, true); });
    }
    if (!results.is(errc::quota_exceeded)) return then(results.error(), false);
    if (has_data) return store_failure(one, then, false);  // a byte quota never rejects an empty znode
    return_to_head(one, then);
  };
  // Claim names are never reused, so once the claim is deleted, any delayed copy of this transaction fails.
  send_write(commit{std::move(writes)}, late_copy::use_new_name(claim), on_written);
}

void task_machine::on_failure_written(const failed_claim& one, const on_failure_stored& then) {
  if (is_final(one.name.task, one.why, options())) report_dead_letter(one.name.task);
  then({}, true);
}

// The error names the directory `dead` instead of the dead letter. Printed errors are limited per path, so all dead letters
// of a queue then share one limit.
void task_machine::report_dead_letter(const task_ref& task) {
  report(error(errc::cancelled, recipe, at().dead,
               "task " + std::to_string(task.id) + " has become a dead letter in attempt " +
                   std::to_string(task.attempts) + "; zkr queue status --dead shows why"));
}

void task_machine::report_if_dead_letter(const task_ref& task, const std::function<void()>& then) {
  ask(check_exists{at().dead_letter(task.id)}, [this, task, then](settled<stat_t> found) {
    if (found) report_dead_letter(task);
    then();
  });
}

// Deletes the claim and adds its task to the head's retries, which needs no new znode. A later transaction then moves the
// task to `later` or `dead`. One transaction cannot do both at a full quota, because the server checks a create against the
// usage from before the transaction.
void task_machine::return_to_head(const failed_claim& one, const on_failure_stored& then) {
  ask(read_node{at().taken}, [this, one, then, read_on = connection()](settled<node> found) {
    if (!is_still_on(read_on)) return return_to_head(one, then);
    if (!found) return then(found.error(), found.is(errc::no_node));
    auto longer = head::parse(found->data);
    if (!longer) return then(damaged(at().taken), false);
    const bool is_put_back = one.why.next == after_failure::put_back;
    auto& task = longer->retries.emplace_back(one.name.task);
    if (is_put_back || is_final(task, one.why, options())) --task.attempts;
    transaction writes;
    const auto claim = at().taken + '/' + one.name.text();
    writes.remove(claim);
    set_at(writes, at().taken, longer->text(), found->stat.version);
    const auto on_written = [this, one, then, is_put_back, read_on, before = *found](settled<committed> results) {
      if (results.is(errc::bad_version)) return return_to_head(one, then);
      if (!results && !results.is(errc::no_node)) return then(results.error(), false);
      if (is_put_back) return then({}, true);
      if (results && is_still_on(read_on)) return move_from_head(one, before, then);
      then(returned_to_head(one), true);
    };
    send_write(commit{std::move(writes)}, late_copy::use_new_name(claim), on_written,
               [this, one, then] { return_to_head(one, then); });
  });
}

void task_machine::move_from_head(const failed_claim& one, const node& before, const on_failure_stored& then) {
  const auto next = create_after_failure(at(), options(), one.name.task, one.why, one.now_ms);
  transaction writes;
  writes.check(one.guard);
  set_at(writes, at().taken, before.data, version_after(before.stat.version));
  writes.create(next.path, next.data, next.options);
  send_write(
      commit{std::move(writes)}, late_copy::accepted("It needs an unchanged head, and then does what was meant."),
      [this, one, then](settled<committed> results) {
        results ? on_failure_written(one, then) : then(returned_to_head(one), true);
      },
      [this, one, then] { then(returned_to_head(one).set_sent(outcome::unknown), true); });
}

error task_machine::returned_to_head(const failed_claim& one) const {
  return own_error(errc::quota_exceeded, "the quota has no room to delay task " + std::to_string(one.name.task.id) +
                                             " or to make it a dead letter, so it is ready again; raise the quota");
}

std::uint64_t task_machine::connection() const {
  const auto session = setup_->client.session();
  return session.state == session_state::suspended ? 0 : session.connection;
}

error task_machine::damaged(const std::string& znode) const {
  return error(
      errc::data_inconsistency, recipe, znode,
      "the znode is missing or does not belong to a work queue; if " + path() +
          " has just been deleted, try again, because a producer may have created a new queue there; otherwise "
          "use another path, or stop all clients and save the tasks with zkr export before you delete it");
}

}  // namespace zkr::recipes::tasks
