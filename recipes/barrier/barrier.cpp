#include "zkrecipes/recipes/barrier.hpp"

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/deadline.hpp"
#include "recipes/barrier/barrier_machine.hpp"
#include "recipes/common/bound_call.hpp"
#include "recipes/common/campaign.hpp"
#include "recipes/common/per_client.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/run_machine.hpp"
#include "zkrecipes/recipes/settled_machine.hpp"

namespace zkr::recipes {
namespace {

/// Sets or lifts a barrier in such a way that no earlier call of any client can undo that. PROTOCOL.md has the table.
///
/// 1. Create a guard beside the barrier, which is an ephemeral znode with a unique name, and list the parent.
/// 2. Commit a transaction that deletes this guard and those of earlier calls, and changes the barrier if necessary.
///
/// The transaction of an earlier call may still be waiting in a stalled server. It fails once its guard is gone.
class barrier_change_machine final : public settled_machine {
 public:
  enum class goal : std::uint8_t { set, lift };

  barrier_change_machine(barrier_options options, goal wanted);

 private:
  void begin() override;
  void on_cancel() override { leave(); }
  void on_session_over() override;

  void on_guard_created(settled<committed> made);
  void on_listed(settled<child_list> children);
  void on_written(settled<committed> written);
  void refuse(const error& why);
  void leave();

  const barrier_options options_;
  const goal goal_;
  const std::string parent_;
  const std::string guard_stem_;  // the part of a guard's name that precedes the UUID
  std::string guard_;             // It is empty unless the guard may exist.
  /// The guards of other calls that the first listing showed and that still exist. A guard that appears later belongs to a
  /// concurrent call. We keep such a guard, because concurrent calls could otherwise interrupt each other forever.
  std::optional<std::vector<std::string>> earlier_guards_;
  bool needs_parents_ = false;
  bool is_changing_ = false;  // A transaction that changes the barrier has not been answered.
};

barrier_change_machine::barrier_change_machine(barrier_options options, goal wanted)
    : settled_machine("barrier", options.path),
      options_(std::move(options)),
      goal_(wanted),
      parent_(parent_path(path())),
      guard_stem_("_guard_" + std::string(node_name(path())) + '_') {}

void barrier_change_machine::begin() {
  enter("guarding");
  if (needs_parents_) make_directory(parent_, {.mode = create_mode::persistent, .acl = options_.parent_acl});
  guard_ = join_path(parent_, guard_stem_ + uuid());
  // The transaction first creates and deletes a probe znode. So it fails if the parent's ACL would not let us delete the
  // guard.
  const auto probe = guard_ + "-probe";
  transaction writes;
  writes.create(probe, {}, {.acl = options_.acl}).remove(probe);
  writes.create(guard_, {}, {.mode = create_mode::ephemeral, .acl = options_.acl});
  send_write(commit{std::move(writes)}, late_copy::use_new_name(guard_), &barrier_change_machine::on_guard_created,
             &barrier_change_machine::begin);
  ask_behind(list_children{parent_}, &barrier_change_machine::on_listed);
}

void barrier_change_machine::on_guard_created(settled<committed> made) {
  if (made) return;
  guard_.clear();
  if (!made.is(errc::no_node)) return refuse(made.error());
  if (goal_ == goal::lift) return succeed();  // Without the parent, there is neither a barrier nor a guard.
  const auto why = std::exchange(needs_parents_, true) ? why_missing(parent_) : std::nullopt;
  why ? fail(*why) : begin();
}

void barrier_change_machine::on_listed(settled<child_list> children) {
  if (children.is(errc::no_node)) return begin();
  if (!children) return refuse(children.error());
  const auto own = node_name(guard_);
  std::vector<std::string> guards;
  bool is_set = false;
  for (const auto& name : children->names) {
    is_set = is_set || name == node_name(path());
    // Compare the length too, because the guards of a barrier `a_b` start with the same prefix as those of a barrier `a`.
    if (name == own || name.size() != own.size() || !name.starts_with(guard_stem_)) continue;
    if (!earlier_guards_ || std::binary_search(earlier_guards_->begin(), earlier_guards_->end(), name))
      guards.push_back(name);
  }
  std::sort(guards.begin(), guards.end());

  enter("writing");
  transaction writes;
  writes.remove(guard_);
  for (const auto& name : guards) writes.remove(join_path(parent_, name));
  earlier_guards_ = std::move(guards);
  is_changing_ = is_set != (goal_ == goal::set);
  if (is_changing_) {
    is_set ? writes.remove(path()) : writes.create(path(), {}, {.acl = options_.acl});
    may_have_written();
  }
  // If the reply is lost, a transaction that changes the barrier is not retried. It may have been applied, and a retry would
  // then undo a later call of another client.
  send_write(commit{std::move(writes)}, late_copy::use_new_name(guard_), &barrier_change_machine::on_written, [this] {
    discard(std::exchange(guard_, {}));
    is_changing_ ? fail(interruption(errc::connection_loss)) : begin();
  });
}

void barrier_change_machine::on_written(settled<committed> written) {
  is_changing_ = false;
  if (written) return succeed();
  if (!written.is(errc::no_node) && !written.is(errc::node_exists)) return refuse(written.error());
  if (written.error().failed_operation() == 0U) return begin();  // A concurrent call has deleted the guard.
  enter("listing");
  ask(list_children{parent_}, &barrier_change_machine::on_listed);
}

void barrier_change_machine::on_session_over() {
  guard_.clear();
  if (is_changing_) fail(interruption(errc::session_lost));
}

void barrier_change_machine::refuse(const error& why) {
  const auto detail =
      why.code() == errc::no_auth
          ? "to set or lift a barrier, a client needs the READ, CREATE and DELETE permissions on " + parent_
          : why.detail();
  blame(own_error(why.code(), detail));
  leave();
}

void barrier_change_machine::leave() {
  if (!guard_.empty()) discard(std::exchange(guard_, {}));
  end();
}

/// Makes one client's calls on a barrier run one at a time, in order. An object stands for the turn of the running call.
class call_turn {
 public:
  /// Starts a call. It returns true if the call goes on running. The call must then invoke pass() when it ends.
  using starter = unique_function<bool(const call_turn&)>;

  /// Runs `start` immediately if no other call has the turn. Otherwise a later pass() runs `start`.
  static void request(const operations& client, std::string path, starter start) {
    call_turn turn(per_client<all_queues>(client), std::move(path));
    {
      const std::scoped_lock lock(turn.all_->mutex);
      auto& known = turn.all_->by_path[turn.path_];
      if (const auto busy = known.lock()) return busy->push_back(std::move(start));
      known = turn.waiting_;
      turn.waiting_->push_back(std::move(start));
    }
    turn.pass();
  }

  void pass() const {
    while (auto next = take_next()) {
      if (next(*this)) return;
    }
  }

 private:
  using queue = std::deque<starter>;
  struct all_queues {
    std::mutex mutex;  // It also guards the queues.
    /// The call_turn objects own the queues. A shared_ptr here would form a cycle: the client owns this map, a queue owns its
    /// waiting calls, and those calls own the client.
    std::map<std::string, std::weak_ptr<queue>> by_path;
  };

  call_turn(std::shared_ptr<all_queues> all, std::string path) : all_(std::move(all)), path_(std::move(path)) {}

  [[nodiscard]] starter take_next() const {
    const std::scoped_lock lock(all_->mutex);
    if (waiting_->empty()) {
      all_->by_path.erase(path_);
      return nullptr;
    }
    auto next = std::move(waiting_->front());
    waiting_->pop_front();
    return next;
  }

  std::shared_ptr<all_queues> all_;
  std::string path_;
  std::shared_ptr<queue> waiting_ = std::make_shared<queue>();
};

}  // namespace
}  // namespace zkr::recipes

namespace zkr {
namespace {

using barrier_goal = recipes::barrier_change_machine::goal;

std::optional<error> why_no_barrier(const operations& client, const std::string& path) {
  if (auto valid = check_path(path); !valid) return std::move(valid).error();
  if (path == "/") {
    return error(errc::invalid_path, "barrier", path,
                 "path: the root znode cannot be a barrier, because it cannot be deleted");
  }
  if (client.session().state == session_state::closed) return error(errc::closed, "barrier", path);
  return std::nullopt;
}

/// Sets or lifts the barrier, or waits for it if there is no `goal`. The call starts when this client's earlier calls of set and
/// lift on the same barrier have ended. `done` runs on the client's inner strand, or within this call.
void begin_barrier_call(const operations& client, const barrier_options& options, std::optional<barrier_goal> goal,
                        handler<void> done, call_options wait) {
  if (auto why = why_no_barrier(client, options.path)) return done(*std::move(why));
  if (goal && !wait.timeout) wait.timeout = recipes::default_timeout;
  // `on_turn` stores this call's turn here. A set or a lift takes the turn out, and keeps it until the call ends.
  const auto given = std::make_shared<std::optional<recipes::call_turn>>();
  auto start = [client, options, goal, given, until = detail::deadline(client, wait),
                open = goal ? recipes::keep_open(client) : nullptr,
                done = std::move(done)](const result<void>& waited) mutable {
    if (!waited) return done(error(waited.error().code(), "barrier", options.path));
    if (!goal) {
      return recipes::run_machine(client, std::make_unique<recipes::barrier_machine>(options.path), std::move(done),
                                  until.left());
    }
    auto ended = [turn = *std::exchange(*given, std::nullopt), open = std::move(open),
                  done = std::move(done)](result<void> end) mutable {
      done(std::move(end));
      turn.pass();
    };
    recipes::run_machine(client, std::make_unique<recipes::barrier_change_machine>(options, *goal), std::move(ended),
                         until.left());
  };
  recipes::limit(client, "barrier", std::move(start), wait, [&](handler<void> proceed) {
    auto on_turn = [given, proceed = std::move(proceed)](const recipes::call_turn& turn) mutable {
      *given = turn;
      proceed({});
      return !std::exchange(*given, std::nullopt).has_value();
    };
    recipes::call_turn::request(client, options.path, std::move(on_turn));
  });
}

result<void> call_barrier(const operations& client, const barrier_options& options, std::optional<barrier_goal> goal,
                          call_options wait) {
  return recipes::bind_call(begin_barrier_call, client, options, goal).block<void>("barrier", wait);
}

}  // namespace

barrier::barrier(operations client, barrier_options options)
    : client_(std::move(client)), options_(std::move(options)) {}

result<void> barrier::set(call_options wait) {
  return call_barrier(client_, options_, barrier_goal::set, std::move(wait));
}

void barrier::async_set(handler<void> done, call_options wait) {
  recipes::bind_call(begin_barrier_call, client_, options_, barrier_goal::set).async(std::move(done), wait);
}

result<void> barrier::lift(call_options wait) {
  return call_barrier(client_, options_, barrier_goal::lift, std::move(wait));
}

void barrier::async_lift(handler<void> done, call_options wait) {
  recipes::bind_call(begin_barrier_call, client_, options_, barrier_goal::lift).async(std::move(done), wait);
}

result<void> barrier::wait(call_options wait) { return call_barrier(client_, options_, std::nullopt, std::move(wait)); }

void barrier::async_wait(handler<void> done, call_options wait) {
  recipes::bind_call(begin_barrier_call, client_, options_, std::nullopt).async(std::move(done), wait);
}

}  // namespace zkr
