#include "zkrecipes/recipes/multi_lock.hpp"

#include <algorithm>
#include <functional>

#include "recipes/common/campaign.hpp"
#include "recipes/common/contenders/acquisitions.hpp"
#include "recipes/common/contenders/locking.hpp"
#include "zkrecipes/recipes/run_machine.hpp"

namespace zkr {
namespace {

using recipes::wait_mode;
using maybe_grant = std::optional<grant>;
using maybe_locks = maybe<held_locks>;

constexpr std::string_view multi_lock_name = "multi_lock";

/// Adapts a handler of plain grants to a lock's own grant type.
template <typename Held>
handler<maybe<Held>> as_grant(handler<maybe_grant> done) {
  return [done = std::move(done)](result<maybe<Held>> outcome) mutable {
    if (!outcome.has_value()) return done(std::move(outcome).error());
    if (!*outcome) return done(maybe_grant());
    grant& held = **outcome;
    done(maybe_grant(std::move(held)));
  };
}

using starter = std::function<void(const operations&, wait_mode, handler<maybe_grant>, call_options)>;

/// Binds a function such as start_mutex() to a lock's options.
template <typename Options, typename Start>
starter start_with(Start start, Options lock) {
  return [start, lock = std::move(lock)](const operations& on, wait_mode if_blocked, handler<maybe_grant> done,
                                         call_options wait) {
    start(on, lock, if_blocked, as_grant<held_lock>(std::move(done)), std::move(wait));
  };
}

}  // namespace

struct multi_lock::part {
  std::string path;
  starter start;
};

/// Acquires the locks one after the other. Everything except the first step runs on the client's inner strand.
class multi_lock::acquisition : public std::enable_shared_from_this<acquisition> {
 public:
  acquisition(const multi_lock& of, wait_mode if_blocked)
      : client_(of.client_), parts_(of.parts_), if_blocked_(if_blocked) {}

  static void run(const multi_lock& of, wait_mode if_blocked, handler<maybe_locks> done, call_options wait) {
    if (auto refusal = why_refused(of)) return done(*std::move(refusal));
    if (if_blocked == wait_mode::try_once && !wait.timeout) wait.timeout = recipes::default_timeout;
    const auto one = std::make_shared<acquisition>(of, if_blocked);
    auto ended = [one, done = std::move(done)](const result<void>& outcome) mutable {
      if (outcome) return done(one->take());
      done(one->abandon(outcome.error()));
    };
    recipes::limit(of.client_, multi_lock_name, std::move(ended), wait, [one](handler<void> finished) {
      one->done_ = std::move(finished);
      one->next();
    });
  }

 private:
  static std::optional<error> why_refused(const multi_lock& of) {
    if (of.parts_.empty()) return error(errc::invalid_argument, multi_lock_name, {}, "at least one lock is required");
    const auto twice = std::adjacent_find(of.parts_.begin(), of.parts_.end(),
                                          [](const auto& a, const auto& b) { return a->path == b->path; });
    if (twice == of.parts_.end()) return std::nullopt;
    return error(errc::invalid_argument, multi_lock_name, (*twice)->path,
                 "this path is listed twice, which would deadlock");
  }

  void next() {
    parts_[held_.size()]->start(
        client_, if_blocked_, [self = shared_from_this()](result<maybe_grant> got) { self->on_answer(std::move(got)); },
        {.stop = stop_.get_token()});
  }

  void on_answer(result<maybe_grant> got) {
    if (!got.has_value() || !*got) {
      give_back();
      return done_(got.has_value() ? result<void>() : result<void>(std::move(got).error()));
    }
    held_.push_back(**std::move(got));
    if (held_.size() < parts_.size()) return next();
    if (std::all_of(held_.begin(), held_.end(), [](const grant& one) { return one.held(); })) return done_({});
    give_back();  // One lock was lost while we waited for another, so start again.
    next();
  }

  /// Releases the locks in reverse order.
  void give_back() {
    while (!held_.empty()) held_.pop_back();
  }

  /// Returns the acquired locks, or nothing if a try found one of them busy.
  maybe_locks take() {
    if (held_.empty()) return std::nullopt;
    std::vector<std::string> paths;
    for (const auto& one : parts_) paths.push_back(one->path);
    return held_locks(client_, std::move(paths), std::move(held_));
  }

  /// Cancels the pending acquisition after a failure, a timeout or a cancellation. That acquisition's handler releases the
  /// locks.
  error abandon(const error& why) {
    stop_.request_stop();
    const bool of_the_wait = why.code() == errc::timed_out || why.code() == errc::cancelled;
    if (!of_the_wait || held_.size() == parts_.size()) return why;
    return error(why.code(), multi_lock_name, parts_[held_.size()]->path);
  }

  const operations client_;
  const std::vector<std::shared_ptr<const part>> parts_;
  const wait_mode if_blocked_;
  std::stop_source stop_;
  handler<void> done_;
  std::vector<grant> held_;  // the grants of the first parts, in order
};

multi_lock::multi_lock(operations client) : client_(std::move(client)), reading_(recipes::keep_reading(client_)) {}

multi_lock& multi_lock::add(part one) {
  const auto at = std::upper_bound(parts_.begin(), parts_.end(), one.path,
                                   [](const std::string& path, const auto& other) { return path < other->path; });
  parts_.insert(at, std::make_shared<const part>(std::move(one)));
  return *this;
}

multi_lock& multi_lock::add(mutex_options lock) {
  auto path = lock.path;
  return add(part{std::move(path), start_with(recipes::start_mutex, std::move(lock))});
}

multi_lock& multi_lock::add(shared_mutex_options lock) {
  auto path = lock.path;
  return add(part{std::move(path), start_with(recipes::start_writer, std::move(lock))});
}

multi_lock& multi_lock::add_shared(shared_mutex_options lock) {
  auto path = lock.path;
  return add(part{std::move(path), start_with(recipes::start_reader, std::move(lock))});
}

multi_lock& multi_lock::add(semaphore_options lock, std::int32_t count) {
  auto path = lock.path;
  auto start = [lock = std::move(lock), count](const operations& on, wait_mode if_blocked, handler<maybe_grant> done,
                                               call_options wait) {
    recipes::start_permits(on, lock, count, if_blocked, as_grant<permit>(std::move(done)), std::move(wait));
  };
  return add(part{std::move(path), std::move(start)});
}

result<held_locks> multi_lock::acquire(call_options wait) const {
  return recipes::block_on<held_locks>(client_, multi_lock_name, [&](handler<held_locks> done) {
    acquisition::run(*this, wait_mode::wait, recipes::unwrap_optional(std::move(done)), std::move(wait));
  });
}

void multi_lock::async_acquire(handler<held_locks> done, call_options wait) const {
  acquisition::run(*this, wait_mode::wait,
                   recipes::unwrap_optional<held_locks>(recipes::on_handlers(client_, std::move(done))),
                   std::move(wait));
}

result<maybe_locks> multi_lock::try_acquire(call_options wait) const {
  return recipes::block_on<maybe_locks>(client_, multi_lock_name, [&](handler<maybe_locks> done) {
    acquisition::run(*this, wait_mode::try_once, std::move(done), std::move(wait));
  });
}

void multi_lock::async_try_acquire(handler<maybe_locks> done, call_options wait) const {
  acquisition::run(*this, wait_mode::try_once, recipes::on_handlers(client_, std::move(done)), std::move(wait));
}

}  // namespace zkr
