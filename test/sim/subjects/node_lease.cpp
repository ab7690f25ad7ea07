#include "zkrecipes/node_lease.hpp"

#include <algorithm>

#include "recipes/common/contenders/contender_machine.hpp"
#include "sim/subjects/subjects.hpp"
#include "zkrecipes/recipes/kit/helpers.hpp"
#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/recipes/run_machine.hpp"

namespace zkr::testing {
namespace {

constexpr const char* home_made_path = "/h";
constexpr const char* home_made_pattern = "lock_request";

/// An application's own election, which has no lease. It ends when its znode is first, and leaves that znode to the caller.
class home_made_election final : public recipes::contender_machine {
 public:
  explicit home_made_election(const std::string& id)
      : contender_machine({.recipe = "home_made", .path = home_made_path, .id = id, .patterns = {home_made_pattern}}) {}

 private:
  void on_turn() override { succeed({.what = 1, .text = own_->path}); }
};

void elect_and_lease(const operations& client, const std::string& id, handler<grant> done, const std::stop_token& stop,
                     time_point deadline) {
  const auto rest = [=]() -> call_options {
    if (deadline == no_deadline) return {.stop = stop};
    return {.timeout = std::max(deadline - recipes::clock_now(client), duration::zero()), .stop = stop};
  };
  handler<recipes::emit_action> elected = [=, done = std::move(done)](result<recipes::emit_action> first) mutable {
    if (!first) return done(std::move(first).error());
    auto leased = [=, own = *first, done = std::move(done)](result<grant> lease) mutable {
      if (lease) return done(std::move(lease));
      zkr::detail::remove_in_background(client, own.text);
      if (lease.error().code() == errc::closed || stop.stop_requested() || recipes::clock_now(client) >= deadline)
        return done(std::move(lease));
      elect_and_lease(client, id, std::move(done), stop, deadline);
    };
    async_lease_node(client, first->text, {.remove_on_release = true}, std::move(leased), rest());
  };
  recipes::run_machine(client, std::make_unique<home_made_election>(id),
                       recipes::on_handlers(client, std::move(elected)), rest(),
                       [](recipes::verdict end) { return std::move(end.said); });
}

void acquire_in_any_way(const operations& client, const std::string& id, handler<grant> done, call_options wait) {
  const auto way = recipes::random_number(client) % 4;
  if (way == 0) {
    mutex(client, {.path = home_made_path, .id = id, .own_lock_pattern = home_made_pattern})
        .async_acquire(as_grant<held_lock>(std::move(done)), std::move(wait));
  } else if (way == 1) {
    leader_election(client, {.path = home_made_path, .id = id, .own_lock_pattern = home_made_pattern})
        .async_campaign(as_grant<leadership>(std::move(done)), std::move(wait));
  } else {
    elect_and_lease(client, id, std::move(done), wait.stop,
                    wait.timeout ? deadline_after(recipes::clock_now(client), *wait.timeout) : no_deadline);
  }
}

}  // namespace

exploration_subject node_lease_subject() {
  return {.name = "node_lease",
          .acquire = acquire_in_any_way,
          .own_nodes = {"/h/"},
          // After a restore, only the application's protocol could notice that an earlier znode has come back.
          .rare_events = holder_events({step_kind::restore}),
          .trees = {home_made_path},
          .rewrite = [](operations client, grant& held) { client.async_set(held.path(), "new", any_version, {}); }};
}

}  // namespace zkr::testing
