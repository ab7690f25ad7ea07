#include "recipes/partition_group/group_machine.hpp"

#include <memory>
#include <utility>

namespace zkr::recipes::partitions {

void group_machine::on_trouble(const error& why) {
  if (std::exchange(reported_, why.code()) == why.code()) return;
  if (why.code() != errc::no_node) return report(why);
  report(
      error(errc::no_node, group_recipe, why.path(), "somebody has deleted the partition group or one of its znodes"));
}

void group_machine::begin_jobs() {
  busy_ = true;
  ask(fence{path()}, &group_machine::job_done);
}

void group_machine::proceed() {
  if (!std::exchange(busy_, true)) job_done();
}

void group_machine::proceed_soon() {
  if (!std::exchange(busy_, true)) after(std::chrono::milliseconds(1), &group_machine::job_done);
}

void group_machine::job_done() {
  busy_ = true;
  if (start_job()) return;
  busy_ = false;
  reported_ = errc::ok;
}

void group_machine::retry_later(const error& why) {
  after(std::chrono::milliseconds(500), &group_machine::job_done);
  on_trouble(why);
}

reaction<watch_event_type> group_machine::on_change_of(followed& state) {
  if (state.watched) return {};
  return [this, &state] {
    state = {};
    proceed();
  };
}

void group_machine::follow(const std::string& at, followed& state, std::function<void(const node*)> then) {
  state.stale = false;
  const bool watch = !state.watched;
  auto on_exists = [this, &state, then](settled<stat_t> found) {
    state.watched = found || found.is(errc::no_node);
    if (found.is(errc::no_node)) return then(nullptr);
    state.stale = true;
    found ? job_done() : retry_later(found.error());
  };
  auto on_read = [this, at, watch, &state, then = std::move(then), on_exists](settled<node> found) {
    if (found) {
      state.watched = state.watched || watch;
      return then(&*found);
    }
    if (!found.is(errc::no_node)) {
      state.stale = true;
      return retry_later(found.error());
    }
    watch ? ask(check_exists{at, true}, on_exists, on_change_of(state)) : then(nullptr);
  };
  ask(read_node{at, watch}, std::move(on_read), on_change_of(state));
}

void group_machine::follow_children(const std::string& at, followed& state,
                                    std::function<void(const child_list&)> then) {
  auto on_listed = [this, &state, then = std::move(then)](settled<child_list> found) {
    if (!found) return retry_later(found.error());
    state = {.stale = false, .watched = true};
    then(*found);
  };
  ask(list_children{at, true}, std::move(on_listed), on_change_of(state));
}

void group_machine::read_all(const std::vector<std::string>& all,
                             std::function<void(std::vector<std::optional<node>>&)> then, std::function<void()> failed,
                             std::function<bool(std::size_t, const error&)> skips) {
  struct gathering {
    std::vector<std::optional<node>> found;
    std::size_t missing;
    std::optional<error> problem;
    std::function<void(std::vector<std::optional<node>>&)> then;
    std::function<void()> failed;
    std::function<bool(std::size_t, const error&)> skips;
  };
  const auto state =
      std::make_shared<gathering>(gathering{std::vector<std::optional<node>>(all.size()), all.size(), std::nullopt,
                                            std::move(then), std::move(failed), std::move(skips)});
  for (std::size_t i = 0; i < all.size(); ++i) {
    ask(read_node{.path = all[i], .is_small = true}, [this, state, i](settled<node> one) {
      if (one) state->found[i] = *one;
      const bool skipped = one.is(errc::no_auth) && state->skips && state->skips(i, one.error());
      if (!one && !one.is(errc::no_node) && !skipped) state->problem = one.error();
      if (--state->missing != 0) return;
      if (!state->problem) return state->then(state->found);
      state->failed();
      retry_later(*state->problem);
    });
  }
}

}  // namespace zkr::recipes::partitions
