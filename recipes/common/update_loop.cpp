#include "recipes/common/update_loop.hpp"

#include "zkrecipes/tree.hpp"

namespace zkr::recipes {

update_loop::update_loop(std::shared_ptr<versioned_node> on, operations steps, hooks calls, call_options wait)
    : multi_step_operation(std::move(steps), on->settings().recipe, on->settings().path, std::move(wait)),
      on_(std::move(on)),
      hooks_(std::move(calls)) {}

void update_loop::begin() {
  sleep(hooks_.prepare(), [this] { read_value(); });
}

void update_loop::read_value() {
  attempt_began_ = clock_now(steps());
  auto on_read = [this](result<node> seen) {
    if (seen) return change(*std::move(seen));
    if (seen.error().code() == errc::no_node) return create();
    fail(error(seen.error().code(), name(), path(), seen.error().detail()));
  };
  read<node>([this](auto done) { steps().async_get(path(), std::move(done), {}, remaining()); }, on_read);
}

// Creates the missing znode. This is not the caller's write, so a lost reply does not make the call's outcome unknown.
void update_loop::create() {
  const auto& at = on_->settings();
  auto on_created = step<created>([this](const result<created>& made) {
    if (made) return change(node{on_->settings().initial, made->stat});
    const auto code = made.error().code();
    if (code == errc::node_exists || zkr::detail::is_temporary(code)) return read_value();
    fail(error(code, name(), path(), made.error().detail()));
  });
  // Late copy: It can only recreate a deleted value, as any client would.
  async_create_with_parents(steps(), at.path, at.initial, {.acl = at.acl}, {.acl = at.parent_acl},
                            std::move(on_created), remaining());
}

void update_loop::change(node seen) {
  auto resume = step<std::optional<std::string>>([this, seen](versioned_node::next_data next) mutable {
    if (!next.has_value()) return end(std::move(next).error());
    if (!*next) return succeed(std::move(seen));
    write_value(std::move(**next), seen.stat);
  });
  hooks_.change(seen, std::move(resume));
}

void update_loop::write_value(std::string data, const stat_t& seen) {
  if (const auto why = limit().why_ended()) return fail(error(*why));
  using maybe_stat = std::optional<stat_t>;
  auto on_written = machine_step<maybe_stat>([this, data](const result<maybe_stat>& written) mutable {
    if (!written.has_value()) return end(written.error());
    if (*written) {
      on_->races().note_won();
      return succeed(node{std::move(data), **written});
    }
    on_->races().note_lost(attempt_began_);
    begin();
  });
  on_->begin_write(std::move(data), seen, std::move(on_written), remaining());
}

}  // namespace zkr::recipes
