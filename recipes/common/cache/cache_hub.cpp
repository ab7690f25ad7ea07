#include "recipes/common/cache/cache_hub.hpp"

#include <algorithm>
#include <utility>

#include "recipes/common/campaign.hpp"
#include "recipes/common/write_barrier_machine.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/run_machine.hpp"

namespace zkr::recipes {
namespace {

bool root_is_unreadable(const tree_snapshot& shown) { return !shown.root && shown.problem; }
bool has_failed(const tree_snapshot& shown) { return shown.problem && shown.problem->code() != errc::no_auth; }
bool has_loaded(const tree_snapshot& shown) { return shown.state == freshness::fresh || root_is_unreadable(shown); }

}  // namespace

cache_hub::cache_hub(operations client, cache_settings settings, std::optional<error> invalid)
    : client_(std::move(client)),
      settings_(std::move(settings)),
      invalid_(std::move(invalid)),
      current_(report_mode::coalesced, std::make_shared<const tree_snapshot>(tree_snapshot{.path = settings_.path})),
      view_(std::make_shared<cache_view>()) {}

void cache_hub::begin() {
  {
    const std::scoped_lock lock(mutex_);
    if (std::exchange(started_, true)) return;
  }
  driver::run(client_, std::make_unique<cache_machine>(settings_, view_), shared_from_this());
}

void cache_hub::start(handler<void> done, call_options wait) {
  if (auto valid = check_path(settings_.path); !valid) return done(std::move(valid).error());
  if (invalid_) return done(*invalid_);
  if (client_.session().state == session_state::closed) {
    return done(error(errc::closed, settings_.recipe, settings_.path));
  }
  begin();
  if (!wait.timeout) wait.timeout = default_timeout;
  limit(client_, settings_.recipe, std::move(done), wait,
        [self = shared_from_this()](handler<void> answer) { self->when_fresh(std::move(answer)); });
}

void cache_hub::wait_for(std::int64_t zxid, handler<void> done, call_options wait) {
  catch_up(zxid, waits_for::settled, std::move(done), std::move(wait));
}

void cache_hub::refresh(handler<void> done, call_options wait) {
  catch_up(std::numeric_limits<std::int64_t>::max(), waits_for::compared, std::move(done), std::move(wait));
}

void cache_hub::catch_up(std::int64_t zxid, waits_for what, handler<void> done, call_options wait) {
  if (current_.inherited()) return done(error(errc::closed, settings_.recipe, settings_.path));
  std::unique_lock lock(mutex_);
  const bool has_started = started_;
  const bool has_it = confirmed_ >= std::max<std::int64_t>(zxid, 0);
  lock.unlock();
  if (!has_started) {
    return done(error(errc::invalid_state, settings_.recipe, settings_.path,
                      "the cache has not been started; call start first"));
  }
  if (has_it) return done({});
  if (!wait.timeout) wait.timeout = default_timeout;
  // Send a write barrier. The watch events for all earlier commits arrive before the barrier's reply, in the same session.
  // Each event causes reads. Once those reads are complete, the snapshot includes all earlier commits.
  limit(client_, settings_.recipe, std::move(done), wait,
        [self = shared_from_this(), what, wait](handler<void> answer) {
          auto after_barrier = [self, what, answer = std::move(answer)](result<void> how) mutable {
            if (!how) return answer(std::move(how));
            self->await(what, std::move(answer));
          };
          run_machine(self->client_, std::make_unique<write_barrier_machine>(self->settings_.path),
                      std::move(after_barrier), wait);
        });
}

std::shared_ptr<const tree_snapshot> cache_hub::snapshot() const {
  auto now = current();
  if (now->as_of != 0 || now->problem) return now;  // the usual case, which does not need mutex_
  const std::scoped_lock lock(mutex_);
  if (started_) return now;
  return std::make_shared<const tree_snapshot>(
      tree_snapshot{.path = settings_.path, .problem = zkr::detail::not_started(settings_.recipe, settings_.path)});
}

void cache_hub::stop() noexcept {
  if (client_.session().state == session_state::closed) return;  // already closed, or a copy in a forked child
  const std::scoped_lock lock(mutex_);
  if (std::exchange(stopped_, true)) return;
  if (const auto runs = driver_.lock()) runs->post(cancel{errc::closed});
}

std::optional<result<void>> cache_hub::verdict(waits_for what, read_waves::number wave) const {
  if (ended_) return result<void>(error(ended_->code(), settings_.recipe, settings_.path, ended_->detail()));
  const auto now = current();
  if (has_failed(*now)) return result<void>(*now->problem);
  if (what == waits_for::compared) return std::nullopt;
  const bool there = what == waits_for::settled ? view_->settled || view_->reached.wave >= wave : has_loaded(*now);
  if (!there) return std::nullopt;
  if (root_is_unreadable(*now)) return result<void>(*now->problem);
  return result<void>();
}

void cache_hub::await(waits_for what, handler<void> done) {
  std::optional<result<void>> now;
  {
    std::unique_lock lock(mutex_);
    const auto wave = what == waits_for::settled ? view_->open_wave : 0;
    now = verdict(what, wave);
    if (!now) {
      waiting_.push_back({what, wave, std::move(done)});
      const auto runs = what == waits_for::compared ? driver_.lock() : nullptr;
      lock.unlock();
      if (runs) runs->tell(cache_machine::compare_all{});
      return;
    }
  }
  done(*std::move(now));
}

void cache_hub::on_comparing() {
  const std::scoped_lock lock(mutex_);
  for (auto& one : waiting_) {
    if (one.what != waits_for::compared) continue;
    one.what = waits_for::settled;
    one.wave = view_->open_wave;
  }
}

void cache_hub::publish() {
  auto& shown = view_->shown;
  const bool is_inherited = shown.state == freshness::fresh && shown.as_of > view_->reached.zxid;
  if (is_inherited && zkr::detail::is_ahead_of_servers(client_, shown.as_of)) shown.as_of = view_->reached.zxid;
  auto next = std::make_shared<tree_snapshot>(view_->shown);
  if (root_is_unreadable(*next)) next->state = freshness::suspended;  // no watch reports its changes
  const auto before = current();
  const bool differs = next->root != before->root || next->state != before->state || next->as_of != before->as_of ||
                       !have_same_problem(*next, *before);
  std::vector<std::pair<handler<void>, result<void>>> answers;
  {
    const std::scoped_lock lock(mutex_);
    confirmed_ = next->state == freshness::fresh ? view_->reached.zxid : -1;
    if (differs) current_.store(std::move(next));
    std::erase_if(waiting_, [&](waiting& one) {
      auto how = verdict(one.what, one.wave);
      if (!how) return false;
      answers.emplace_back(std::move(one.done), *std::move(how));
      return true;
    });
  }
  if (differs) current_.notify();
  for (auto& [done, how] : answers) done(std::move(how));
}

void cache_hub::on_begin(const std::weak_ptr<driver>& runs) {
  const std::scoped_lock lock(mutex_);
  driver_ = runs;
  if (stopped_) driver_.lock()->post(cancel{errc::closed});
}

void cache_hub::on_emit(const emit_action& what) {
  if (what.what == cache_machine::emit_changed) return publish();
  if (what.what == cache_machine::emit_comparing) return on_comparing();
  if (what.what != emit_failed) return;
  const std::scoped_lock lock(mutex_);
  if (!ended_) ended_ = what.problem;
}

/// Called if the driver cannot start the machine, because the session was resumed from a ticket without adopt_session().
void cache_hub::on_wait_ended(const error& why) {
  const std::scoped_lock lock(mutex_);
  ended_ = why;
}

void cache_hub::on_finish() {
  {
    const std::scoped_lock lock(mutex_);
    // If a cache without watches has loaded its tree, finishing is no error. Its caller may not have begun to wait yet.
    if (!ended_ && settings_.watch == cache_watch::nothing && has_loaded(*current())) return;
    if (!ended_) ended_.emplace(errc::closed, settings_.recipe, settings_.path);
    view_->shown.problem = ended_;
  }
  publish();
}

namespace {

/// Wraps `done` so that it runs on the user's executor. An empty handler is allowed.
handler<void> for_user(const cache_hub& hub, handler<void> done) {
  if (!done) return [](const result<void>&) {};
  return on_handlers(hub.client(), std::move(done));
}

}  // namespace

result<void> start_cache(const std::shared_ptr<cache_hub>& hub, call_options wait) {
  return block_on<void>(hub->client(), "start",
                        [&](handler<void> done) { hub->start(std::move(done), std::move(wait)); });
}

void async_start_cache(const std::shared_ptr<cache_hub>& hub, handler<void> done, call_options wait) {
  hub->start(for_user(*hub, std::move(done)), std::move(wait));
}

result<void> wait_for_cache(const std::shared_ptr<cache_hub>& hub, std::int64_t zxid, call_options wait) {
  return block_on<void>(hub->client(), "wait_for",
                        [&](handler<void> done) { hub->wait_for(zxid, std::move(done), std::move(wait)); });
}

void async_wait_for_cache(const std::shared_ptr<cache_hub>& hub, std::int64_t zxid, handler<void> done,
                          call_options wait) {
  hub->wait_for(zxid, for_user(*hub, std::move(done)), std::move(wait));
}

result<void> refresh_cache(const std::shared_ptr<cache_hub>& hub, call_options wait) {
  return block_on<void>(hub->client(), "refresh",
                        [&](handler<void> done) { hub->refresh(std::move(done), std::move(wait)); });
}

void async_refresh_cache(const std::shared_ptr<cache_hub>& hub, handler<void> done, call_options wait) {
  hub->refresh(for_user(*hub, std::move(done)), std::move(wait));
}

}  // namespace zkr::recipes
