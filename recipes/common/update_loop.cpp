#include "recipes/common/update_loop.hpp"

#include <exception>

#include "recipes/common/campaign.hpp"
#include "zkrecipes/recipes/machine.hpp"
#include "zkrecipes/tree.hpp"

namespace zkr::recipes {

update_loop::update_loop(std::shared_ptr<versioned_node> on, versioned_node::change how, when_unknown policy,
                         handler<node> done)
    : on_(std::move(on)), how_(std::move(how)), policy_(policy), done_(std::move(done)) {}

void update_loop::run(call_options wait) {
  if (!wait.timeout) wait.timeout = default_timeout;
  timeout_ = *wait.timeout;
  const auto& client = on_->client();
  auto finished = [self = shared_from_this()](const result<void>& why) {
    run_handler(self->on_->client(), [self, why] { self->finish(why); });
  };
  limit(client, on_->settings().recipe, std::move(finished), wait, [self = shared_from_this()](handler<void> ended) {
    run_handler(self->on_->client(), [self, ended = std::move(ended)]() mutable {
      if (self->over_) return;
      self->ended_ = std::move(ended);
      self->on_->updates().waiting.push_back(self);
      self->start_next();
    });
  });
}

void update_loop::start_next() {
  auto& updates = on_->updates();
  while (!updates.is_running && !updates.waiting.empty()) {
    const auto next = updates.waiting.front().lock();
    updates.waiting.pop_front();
    if (!next || next->over_) continue;
    updates.is_running = next->has_turn_ = true;
    next->read();
  }
}

void update_loop::read() {
  operations(on_->client())
      .async_get(
          on_->settings().path, [self = shared_from_this()](result<node> seen) { self->on_read(std::move(seen)); }, {},
          step_options());
}

void update_loop::on_read(result<node> seen) {
  if (over_) return;
  if (seen) return change(*std::move(seen));
  if (seen.error().code() == errc::no_node) return create();
  end(error(seen.error().code(), on_->settings().recipe, on_->settings().path, seen.error().detail()));
}

void update_loop::create() {
  const auto& at = on_->settings();
  auto react = [self = shared_from_this()](const result<created>& made) {
    if (self->over_) return;
    const auto& initial = self->on_->settings().initial;
    if (made) return self->change(node{initial, made->stat});
    if (may_be_there(made.error())) return self->read();
    self->end(made.error());
  };
  // Late copy: It can only recreate a deleted value, as any writer would.
  async_create_with_parents(on_->client(), at.path, at.initial, {.acl = at.acl}, {.acl = at.parent_acl},
                            std::move(react), step_options());
}

void update_loop::change(node seen) {
  auto next = [&]() -> result<std::optional<std::string>> {
    const auto threw = [this](const std::string& what) {
      return error(errc::invalid_argument, on_->settings().recipe, on_->settings().path,
                   "the update function threw an exception: " + what);
    };
    try {
      return how_(seen);
    } catch (const std::exception& thrown) {
      return threw(thrown.what());
    } catch (...) {
      return threw("an exception of an unknown type");
    }
  }();
  if (!next.has_value()) return end(std::move(next).error());
  if (!*next) return end(std::move(seen));
  writing_ = true;
  node written{**next, {}};
  on_->async_try_write(
      *std::move(*next), seen.stat,
      [self = shared_from_this(), written = std::move(written)](const result<std::optional<stat_t>>& answer) mutable {
        self->on_written(std::move(written), answer);
      },
      step_options());
}

void update_loop::on_written(node next, const result<std::optional<stat_t>>& answer) {
  if (over_) return;
  if (!answer.has_value()) {
    if (!may_write_again(answer.error(), policy_)) return end(answer.error());
  } else if (*answer) {
    next.stat = **answer;
    return end(std::move(next));
  }
  writing_ = false;
  read();
}

void update_loop::end(result<node> how) {
  outcome_.emplace(std::move(how));
  if (auto ended = std::exchange(ended_, nullptr)) ended({});
}

void update_loop::finish(const result<void>& why) {
  over_ = true;
  ended_ = nullptr;
  stop_.request_stop();
  if (std::exchange(has_turn_, false)) on_->updates().is_running = false;
  start_next();
  const auto used = std::move(how_);  // A pending write may keep this object alive on the library's thread.
  auto done = std::exchange(done_, nullptr);
  if (!done) return;
  if (why) return done(*std::move(outcome_));
  error own(why.error().code(), on_->settings().recipe, on_->settings().path);
  if (writing_) own.set_sent(outcome::unknown);
  done(std::move(own));
}

}  // namespace zkr::recipes
