#include "recipes/common/versioned_node.hpp"

#include <exception>
#include <limits>
#include <list>
#include <memory>
#include <stop_token>
#include <vector>

#include "recipes/common/campaign.hpp"
#include "recipes/common/update_loop.hpp"
#include "recipes/common/write_machine.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/run_machine.hpp"

namespace zkr::recipes {

/// The waiting updates of one versioned_node. One update_loop at a time serves them in order, because concurrent loops
/// would conflict with each other.
///
/// With versioned_node_settings::merges, each attempt applies all waiting changes and writes only the last result. If a
/// call times out, the loop continues for the others. It stops when no call is left.
///
/// Everything except add() runs on the strand of `steps_`.
class update_queue {
 public:
  explicit update_queue(versioned_node& of);

  /// `how` and `done` run on the strand. `how` never runs after `done`. `wait` must have a timeout.
  void add(versioned_node::change how, update_kind kind, handler<node> done, const call_options& wait);

 private:
  struct call;
  using calls = std::vector<std::shared_ptr<call>>;

  [[nodiscard]] std::shared_ptr<update_queue> shared();
  [[nodiscard]] calls first_calls(std::size_t most);
  void start_loop();
  [[nodiscard]] duration prepare();
  [[nodiscard]] versioned_node::next_data plan(const node& seen);
  [[nodiscard]] versioned_node::next_data apply(call& one, const node& now) const;
  void on_loop_end(const result<node>& end);
  void give_up(call& one, errc why);
  static void finish(call& one, result<node> outcome);

  versioned_node& of_;
  const operations steps_;
  const std::size_t calls_per_attempt_;
  // The pointers are weak, because each call is owned by its timer. That lets an executor discard the call's handler.
  std::list<std::weak_ptr<call>> calls_;
  std::stop_source stop_{std::nostopstate};  // Stops the running loop. It has no stop state between loops.
};

namespace {

using maybe_stat = std::optional<stat_t>;

}  // namespace

struct update_queue::call {
  /// How a call relates to the current attempt to read and write. An attempt serves the calls at the front of the queue.
  enum class stage : std::uint8_t {
    waiting,    ///< The attempt's read may be older than the call.
    reading,    ///< The attempt began after the call.
    writing,    ///< The attempt's write includes the call's change.
    depending,  ///< The call changes nothing, but its result is valid only if the attempt's write is applied.
    over
  };

  versioned_node::change how;
  update_kind kind;
  handler<node> done;
  zkr::detail::deadline limit;
  handler<void> stop_timer = nullptr;
  stage at = stage::waiting;
  result<node> planned = node{};

  [[nodiscard]] bool writes_again_after(const error& why) const noexcept {
    return kind == update_kind::at_least_once && why.outcome() == outcome::unknown && why.code() != errc::closed;
  }
};

update_queue::update_queue(versioned_node& of)
    : of_(of),
      steps_(of.settings().merges ? zkr::detail::on_step_strand(of.client()) : of.client()),
      calls_per_attempt_(of.settings().merges ? std::numeric_limits<std::size_t>::max() : 1) {}

std::shared_ptr<update_queue> update_queue::shared() { return {of_.shared_from_this(), this}; }

void update_queue::add(versioned_node::change how, update_kind kind, handler<node> done, const call_options& wait) {
  const auto one = std::make_shared<call>(call{std::move(how), kind, std::move(done), {steps_, wait}});
  auto on_limit = [self = shared(), one](const result<void>& why) {
    if (!why) run_handler(self->steps_, [self, one, code = why.error().code()] { self->give_up(*one, code); });
  };
  limit(steps_, of_.settings().recipe, std::move(on_limit), wait, [&](handler<void> stop_timer) {
    run_handler(steps_, [self = shared(), one, stop_timer = std::move(stop_timer)]() mutable {
      if (one->at == call::stage::over) return;
      one->stop_timer = std::move(stop_timer);
      self->calls_.push_back(one);
      self->start_loop();
    });
  });
}

update_queue::calls update_queue::first_calls(std::size_t most) {
  calls found;
  for (auto next = calls_.begin(); next != calls_.end() && found.size() < most;) {
    if (auto one = next->lock(); one && one->at != call::stage::over) {
      found.push_back(std::move(one));
      ++next;
    } else {
      next = calls_.erase(next);
    }
  }
  return found;
}

void update_queue::start_loop() {
  if (stop_.stop_possible() || first_calls(1).empty()) return;
  stop_ = {};
  update_loop::hooks hooks{.prepare = [this] { return prepare(); },
                           .change = [this](const node& seen, auto resume) { resume(plan(seen)); }};
  std::make_shared<update_loop>(of_.shared_from_this(), steps_, std::move(hooks),
                                call_options{.timeout = duration::max(), .stop = stop_.get_token()})
      ->run([this](const result<node>& end) { on_loop_end(end); });
}

duration update_queue::prepare() {
  const auto served = first_calls(calls_per_attempt_);
  for (const auto& one : served) one->at = call::stage::reading;
  if (served.empty() || served.front()->kind == update_kind::read) return duration::zero();
  return of_.races().next_pause(served.front()->limit);
}

// Computes the data to write. A call that has arrived after the read `seen` may still join this write, because the write's
// version check fails if that read is stale.
versioned_node::next_data update_queue::plan(const node& seen) {
  for (const auto& one : first_calls(calls_per_attempt_)) {
    if (const auto why = one->limit.why_ended()) give_up(*one, *why);
  }
  if (stop_.stop_requested()) return error(errc::cancelled);
  auto now = seen;
  bool writes = false;
  for (const auto& one : first_calls(calls_per_attempt_)) {
    auto next = apply(*one, now);
    const bool changes = next.has_value() && next->has_value();
    if (changes) now.data = std::move(**next);
    writes = writes || changes;
    if (!writes && one->at == call::stage::waiting) break;
    one->planned = next.has_value() ? result<node>(now) : result<node>(next.error());
    one->at = changes ? call::stage::writing : call::stage::depending;
    if (!writes) finish(*one, std::move(one->planned));
  }
  return writes ? std::optional(std::move(now.data)) : std::nullopt;
}

versioned_node::next_data update_queue::apply(call& one, const node& now) const {
  const auto threw = [this](const std::string& what) {
    return error(errc::invalid_argument, of_.settings().recipe, of_.settings().path,
                 "the update function threw an exception: " + what);
  };
  try {
    return one.how(now);
  } catch (const std::exception& thrown) {
    return threw(thrown.what());
  } catch (...) {
    return threw("an exception of an unknown type");
  }
}

void update_queue::on_loop_end(const result<node>& end) {
  const bool was_stopped = std::exchange(stop_, std::stop_source(std::nostopstate)).stop_requested();
  for (const auto& one : first_calls(calls_per_attempt_)) {
    const auto was = std::exchange(one->at, call::stage::waiting);
    if (was_stopped || was == call::stage::waiting) continue;
    if (end) {
      if (was == call::stage::writing) one->planned->stat = end->stat;
      finish(*one, std::move(one->planned));
    } else if (was == call::stage::reading || (was == call::stage::writing && !one->writes_again_after(end.error()))) {
      finish(*one, end.error());
    }
  }
  start_loop();
}

void update_queue::give_up(call& one, errc why) {
  if (one.at == call::stage::over) return;
  error own(why, of_.settings().recipe, of_.settings().path);
  if (one.at == call::stage::writing) own.set_sent(outcome::unknown);
  finish(one, std::move(own));
  const auto next = first_calls(1);
  if (next.empty() || next.front()->at == call::stage::waiting) stop_.request_stop();
}

void update_queue::finish(call& one, result<node> outcome) {
  one.at = call::stage::over;
  // Destroy the update function here. Otherwise the timer might destroy it, with the call, on another thread.
  const auto used = std::move(one.how);
  if (auto stop_timer = std::exchange(one.stop_timer, nullptr)) stop_timer({});
  std::exchange(one.done, nullptr)(std::move(outcome));
}

versioned_node::versioned_node(operations client, versioned_node_settings settings)
    : client_(std::move(client)),
      settings_(std::move(settings)),
      receipts_(std::make_shared<receipts>(client_)),
      races_(client_),
      updates_(std::make_unique<update_queue>(*this)) {}

versioned_node::~versioned_node() = default;

std::optional<error> versioned_node::why_refused() const {
  if (auto valid = check_path(settings_.path); !valid) return std::move(valid).error();
  if (settings_.refusal) return settings_.refusal;
  if (client_.session().state == session_state::closed) return error(errc::closed, settings_.recipe, settings_.path);
  return std::nullopt;
}

// ---- writing --------------------------------------------------------------------------------------------------------

void versioned_node::begin_write(std::string data, const stat_t& seen, handler<maybe_stat> done, call_options wait) {
  if (auto refusal = why_refused()) return done(*std::move(refusal));
  if (!wait.timeout) wait.timeout = default_timeout;
  auto progress = std::make_shared<write_progress>();
  write_settings what{
      .recipe = settings_.recipe, .path = settings_.path, .data = std::move(data), .seen = seen, .acl = settings_.acl};
  auto written = [progress](const verdict& end) {
    return end.said.what == write_machine::emit_written ? progress->written : maybe_stat();
  };
  run_machine(client_, std::make_unique<write_machine>(std::move(what), receipts_, progress), std::move(done),
              std::move(wait), std::move(written));
}

result<maybe_stat> versioned_node::try_write(std::string data, const stat_t& seen, call_options wait) {
  return block_on<maybe_stat>(client_, settings_.recipe, [&](handler<maybe_stat> done) {
    begin_write(std::move(data), seen, std::move(done), std::move(wait));
  });
}

void versioned_node::async_try_write(std::string data, const stat_t& seen, handler<maybe_stat> done,
                                     call_options wait) {
  begin_write(std::move(data), seen, on_handlers(client_, std::move(done)), std::move(wait));
}

// ---- updating -------------------------------------------------------------------------------------------------------

result<node> versioned_node::update(change how, update_kind kind, call_options wait) {
  if (auto refusal = why_refused()) return *std::move(refusal);
  if (!wait.timeout) wait.timeout = default_timeout;
  // A read bypasses the queue, to avoid waiting for other threads' calls. But it must follow any unfinished asynchronous
  // write.
  if (!settings_.merges || (kind == update_kind::read && async_writes_ == 0))
    return update_here(how, kind, std::move(wait));
  return block_on<node>(client_, settings_.recipe,
                        [&](handler<node> done) { updates_->add(std::move(how), kind, std::move(done), wait); });
}

// Runs an update whose function `how` runs on the calling thread. The update_loop wakes this thread whenever it needs new
// data, and when it has ended. If `how` throws, `resume` is destroyed without a call, which ends the loop.
result<node> versioned_node::update_here(change& how, update_kind kind, call_options wait) {
  struct rendezvous {
    handler<node> wake;
    unique_function<void(next_data)> resume;
  };
  const auto at = std::make_shared<rendezvous>();
  const auto steps = zkr::detail::on_step_strand(client_);
  const auto wake = [at](result<node> with) { std::exchange(at->wake, nullptr)(std::move(with)); };
  const auto sleep_after = [&](const auto& action) {
    return block_on<node>(client_, settings_.recipe, [&](handler<node> done) {
      at->wake = std::move(done);
      action();
    });
  };
  update_loop::hooks hooks{.prepare =
                               [this, kind, call = zkr::detail::deadline(client_, wait)] {
                                 return kind == update_kind::read ? duration::zero() : races_.next_pause(call);
                               },
                           .change =
                               [at, wake](const node& seen, auto resume) {
                                 at->resume = std::move(resume);
                                 wake(seen);
                               }};
  auto got = sleep_after(
      [&] { std::make_shared<update_loop>(shared_from_this(), steps, std::move(hooks), std::move(wait))->run(wake); });
  while (auto resume = std::exchange(at->resume, nullptr)) {
    auto next = how(*got);
    got = sleep_after([&] {
      run_handler(steps, [resume = std::move(resume), next = std::move(next)]() mutable { resume(std::move(next)); });
    });
  }
  return got;
}

void versioned_node::async_update(change how, update_kind kind, handler<node> done, call_options wait) {
  done = on_handlers(client_, std::move(done));
  if (auto refusal = why_refused()) return done(*std::move(refusal));
  if (!wait.timeout) wait.timeout = default_timeout;
  if (kind != update_kind::read) {
    ++async_writes_;
    done = [this, done = std::move(done)](result<node> end) mutable {
      --async_writes_;
      done(std::move(end));
    };
  }
  updates_->add(std::move(how), kind, std::move(done), wait);
}

}  // namespace zkr::recipes
