#include "zkrecipes/recipes/barrier.hpp"

#include "client/deadline.hpp"
#include "recipes/barrier/barrier_change_machine.hpp"
#include "recipes/barrier/barrier_machine.hpp"
#include "recipes/barrier/call_turn.hpp"
#include "recipes/common/campaign.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/run_machine.hpp"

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
  const auto given = std::make_shared<std::optional<recipes::call_turn>>();  // A change takes its turn from here.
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
  return recipes::block_on<void>(client, "barrier", [&](handler<void> done) {
    begin_barrier_call(client, options, goal, std::move(done), std::move(wait));
  });
}

}  // namespace

barrier::barrier(operations client, barrier_options options)
    : client_(std::move(client)), options_(std::move(options)) {}

result<void> barrier::set(call_options wait) {
  return call_barrier(client_, options_, barrier_goal::set, std::move(wait));
}

void barrier::async_set(handler<void> done, call_options wait) {
  begin_barrier_call(client_, options_, barrier_goal::set, recipes::on_handlers(client_, std::move(done)),
                     std::move(wait));
}

result<void> barrier::lift(call_options wait) {
  return call_barrier(client_, options_, barrier_goal::lift, std::move(wait));
}

void barrier::async_lift(handler<void> done, call_options wait) {
  begin_barrier_call(client_, options_, barrier_goal::lift, recipes::on_handlers(client_, std::move(done)),
                     std::move(wait));
}

result<void> barrier::wait(call_options wait) { return call_barrier(client_, options_, std::nullopt, std::move(wait)); }

void barrier::async_wait(handler<void> done, call_options wait) {
  begin_barrier_call(client_, options_, std::nullopt, recipes::on_handlers(client_, std::move(done)), std::move(wait));
}

}  // namespace zkr
