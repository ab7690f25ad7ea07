#include "kit/contender_write.hpp"

#include "zkrecipes/recipes/kit/conditions.hpp"
#include "zkrecipes/recipes/kit/contender_data.hpp"

namespace zkr::recipes {

void contender_write_machine::begin() {
  enter("reading");
  ask(read_node{path()}, &contender_write_machine::on_read);
}

void contender_write_machine::on_session_over() {
  if (is_by_holder()) refused(own_error(errc::ownership_lost));
}

void contender_write_machine::on_read(settled<node> seen) {
  if (!seen) return refused(seen.error());
  if (seen->stat.czxid != what_.czxid)
    return refused(own_error(errc::no_node, "the znode now belongs to another contender"));
  // Skips the write if the payload is unchanged. A lock holder writes anyway, because only the write checks that the lock is
  // still held.
  if (!is_by_holder() && detail::payload_of(*seen) == what_.payload) return succeed();
  enter("writing");
  ++unanswered_writes_;
  may_have_written();
  auto data = detail::is_marked(*seen) ? detail::with_mark(what_.payload) : what_.payload;
  operation request = commit{what_.condition};
  if (is_by_holder()) {
    set_at(std::get<commit>(request).writes, path(), std::move(data), seen->stat.version);
  } else {
    request = set_at(path(), std::move(data), seen->stat.version);
  }
  send_write(
      std::move(request),
      late_copy::accepted("The retry stops it, unless a claim election's tree is recreated with the same versions."),
      &contender_write_machine::on_written, &contender_write_machine::begin);
}

void contender_write_machine::on_written(settled<reply_value> written) {
  --unanswered_writes_;
  if (written) return succeed();
  if (written.is(errc::bad_version)) return begin();
  refused(written.error());
}

void contender_write_machine::refused(const error& why) {
  const auto code = is_by_holder() && why.code() == errc::no_node ? errc::ownership_lost : why.code();
  fail(unanswered_writes_ == 0 ? own_error(code, why.detail()) : interruption(code, why.detail()));
}

}  // namespace zkr::recipes
