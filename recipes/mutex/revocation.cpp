#include "recipes/common/bound_call.hpp"
#include "recipes/common/campaign.hpp"
#include "recipes/common/contenders/reservation_name.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/kit/contender_data.hpp"
#include "zkrecipes/recipes/mutex.hpp"

namespace zkr {
namespace {

constexpr std::string_view name = "request_revocation";

void ask(const operations& client, const mutex_options& at, const lock_contender& whom, handler<void> done,
         call_options wait) {
  if (parent_path(whom.path) != at.path || whom.fencing_token == 0) {
    return done(error(errc::invalid_argument, name, whom.path, "the znode is not a contender for this mutex"));
  }
  if (recipes::is_reservation(whom.path)) {
    return done(error(errc::invalid_argument, name, whom.path, "a reservation has no process that could be asked"));
  }
  if (client.session().state == session_state::closed) return done(error(errc::closed, name, whom.path));
  if (!wait.timeout) wait.timeout = recipes::default_timeout;
  detail::async_request_revocation(client, whom.path, whom.fencing_token, std::move(done), std::move(wait));
}

}  // namespace

result<void> mutex::request_revocation(const lock_contender& whom, call_options wait) {
  return recipes::bind_call(ask, client_, options_, whom).block<void>(name, wait);
}

void mutex::async_request_revocation(const lock_contender& whom, handler<void> done, call_options wait) {
  recipes::bind_call(ask, client_, options_, whom).async(std::move(done), wait);
}

subscription mutex::on_revocation_request(const held_lock& lock, unique_function<void()> handler) {
  auto tell = [held = recipes::whether_held(lock), handler = std::move(handler)](const node_change& now) mutable {
    if (!handler || !held() || !now.node || detail::payload_of(*now.node) != detail::revocation_request) return;
    auto once = std::exchange(handler, nullptr);
    once();
  };
  return client_.watch(lock.path(), std::move(tell));
}

}  // namespace zkr
