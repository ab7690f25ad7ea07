#include "recipes/scheduled_job/job_machines.hpp"

#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/kit/conditions.hpp"

namespace zkr::recipes {

job_update_machine::job_update_machine(settings with)
    : settled_machine("scheduled_job", job_history_path(with.path)), with_(std::move(with)) {}

/// Only znodes show the server's clock, so one transaction creates a znode and deletes it again.
void job_update_machine::begin() {
  if (!with_.read_clock) return read_history();
  enter("reading_clock");
  // The lock's directory exists only while it has contenders.
  const auto probe = join_path(with_.fence.operations().empty() ? path() : with_.path, "clock-" + uuid());
  auto writes = with_.fence;
  writes.create_with_stat(probe).remove(probe);
  ask(commit{std::move(writes)}, [this, take = with_.read_clock()](settled<committed> results) {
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
  const auto changed = with_.change(*stored);
  if (changed == *stored) return succeed();

  enter("writing");
  written_ = job_history_text(changed);
  auto writes = with_.fence;
  if (found) {
    set_at(writes, path(), written_, found->stat.version);
  } else {
    writes.create(path(), written_, {.acl = with_.acl});
  }
  may_have_written();
  ask(commit{std::move(writes)}, &job_update_machine::on_written);
}

/// The write is sent again after a lost reply. If the first one was applied, the second fails, and the data shows why.
void job_update_machine::on_written(settled<committed> written) {
  if (written) return succeed();
  enter("verifying");
  ask(read_node{path()}, [this, why = written.error()](settled<node> found) {
    if (found && found->data == written_) return succeed();
    // Somebody else has written too. The change is applied to that history; the lock's check decides whether it may be.
    if (why.code() == errc::bad_version) return on_history(found);
    // After the loss of the lock, the next holder may have written over our write.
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
