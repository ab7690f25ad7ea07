#include "recipes/scheduled_job/job_machines.hpp"

#include <algorithm>

#include "recipes/common/contenders/lock_patterns.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/kit/conditions.hpp"

namespace zkr::recipes {

job_update_machine::job_update_machine(settings with)
    : settled_machine("scheduled_job", job_history_path(with.path)), with_(std::move(with)) {}

/// Reads the server's clock if needed. Only a znode's stat shows that clock, so a transaction creates a znode and deletes it.
void job_update_machine::begin() {
  if (!with_.read_clock) return read_history();
  enter("reading_clock");
  // For an operator's request, create the znode below the history znode. Such a request takes no lock, so the lock's
  // directory may not exist.
  const auto probe = join_path(with_.fence.operations().empty() ? path() : with_.path, "clock-" + uuid());
  auto writes = with_.fence;
  writes.create_with_stat(probe).remove(probe);
  const auto rule = late_copy::accepted("It creates a znode and deletes it again.");
  send_write(commit{std::move(writes)}, rule, [this, take = with_.read_clock()](settled<committed> results) {
    if (!results) return fail(results.error());
    take(job_time(std::chrono::milliseconds((*results)[with_.fence.operations().size()].stat.mtime)));
    read_history();
  });
}

void job_update_machine::on_session_over() {
  if (with_.fence.operations().empty()) return settled_machine::on_session_over();
  const auto lost = own_error(errc::ownership_lost, "the session ended, and with it the job's lock");
  fail(written_.empty() ? lost : interruption(lost.code(), lost.detail()));
}

void job_update_machine::read_history() {
  enter("reading");
  ask(read_node{path()}, &job_update_machine::on_history);
}

void job_update_machine::on_history(settled<node> found) {
  if (!found && !found.is(errc::no_node)) return fail(found.error());
  const auto stored = found ? parse_job_history(found->data, path()) : job_history();
  if (!stored) return fail(stored.error());
  const auto version = found ? std::optional(found->stat.version) : std::nullopt;
  const auto is_running = [](const job_record& one) { return one.outcome == job_outcome::running; };
  if (!with_.fence.operations().empty() || std::none_of(stored->records.begin(), stored->records.end(), is_running))
    return write_history(*stored, version);

  // The history shows a running run, which must hold the job's lock. If the lock has no contender, mark the run as
  // interrupted. If the run has in fact just finished, it has changed the history's version, and our write fails.
  ask(list_children{with_.path}, [this, history = *stored, version](settled<child_list> lock) mutable {
    const auto is_contender = [](const std::string& name) { return name.find(mutex_pattern) != std::string::npos; };
    if (lock ? std::none_of(lock->names.begin(), lock->names.end(), is_contender) : lock.is(errc::no_node))
      mark_interrupted(history);
    write_history(history, version);
  });
}

void job_update_machine::write_history(const job_history& stored, std::optional<std::int32_t> version) {
  const auto changed = with_.change(stored);
  if (changed == stored) return succeed();

  enter("writing");
  written_ = job_history_text(changed);
  auto writes = with_.fence;
  if (version) {
    set_at(writes, path(), written_, *version);
  } else {
    writes.create(path(), written_, {.acl = with_.acl});
  }
  may_have_written();
  auto rule = with_.fence.operations().empty()
                  ? late_copy::accepted("An operator has no guard, so it can hit a recreated history.")
                  : late_copy::accepted("The retry raises the history's version, and both check the lock.");
  send_write(commit{std::move(writes)}, std::move(rule), &job_update_machine::on_written);
}

/// Reads the history after a failed write, to see whether it has our data. A write is resent after a lost reply, and the
/// second attempt fails if the first one was applied.
void job_update_machine::on_written(settled<committed> written) {
  if (written) return succeed();
  enter("verifying");
  ask(read_node{path()}, [this, why = written.error()](settled<node> found) {
    if (found && found->data == written_) return succeed();
    // Another client has written too. Apply the change to its history. The write still checks the lock.
    if (why.code() == errc::bad_version) return on_history(found);
    // If the lock is lost, the outcome is unknown: our write may have been applied, and then overwritten by the next holder.
    fail(why.code() == errc::ownership_lost ? interruption(why.code(), why.detail()) : why);
  });
}

void job_read_machine::begin() {
  enter("reading");
  if (!until_) return ask(read_node{path()}, &job_read_machine::on_history);
  ask(read_node{path(), true}, &job_read_machine::on_history, &job_read_machine::begin);
}

void job_read_machine::on_history(settled<node> found) {
  if (!found && !found.is(errc::no_node)) return fail(found.error());
  if (!found || !until_ || until_(found->data)) succeed({.what = 1, .text = found ? found->data : "[]"});
}

}  // namespace zkr::recipes
