#include "recipes/common/contenders/locking.hpp"

#include "recipes/common/contenders/reservation_name.hpp"
#include "recipes/common/contenders/sharing.hpp"
#include "recipes/common/contenders/survey.hpp"
#include "recipes/common/converted.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::recipes {

std::optional<error> why_no_contender(const operations& client, const contender_settings& at) {
  if (auto valid = check_path(at.path); !valid) return std::move(valid).error();
  for (const auto& pattern : at.patterns) {
    if (pattern.empty())
      return error(errc::invalid_argument, at.recipe, at.path, "a contender name pattern must not be empty");
  }
  if (const auto why = at.has_own_pattern ? why_no_own_pattern(at.patterns.front()) : std::string_view(); !why.empty())
    return error(errc::invalid_argument, at.recipe, at.path,
                 ("own_lock_pattern: \"" + at.patterns.front() + "\" ").append(why));
  if (client.session().state == session_state::closed) return error(errc::closed, at.recipe, at.path);
  return std::nullopt;
}

result<held_lock> acquire(const operations& client, contender_settings at, call_options wait) {
  return block_on<held_lock>(client, at.recipe, [&](handler<held_lock> done) {
    start_acquisition<held_lock>(client, std::move(at), wait_mode::wait, std::move(done), std::move(wait));
  });
}

void async_acquire(const operations& client, contender_settings at, handler<held_lock> done, call_options wait) {
  // This avoids on_handlers(), which costs 200 bytes per waiter. on_handlers() would complete the handler when the client
  // closes, but the contender's state machine already does that.
  auto deliver = [client = client, done = std::move(done)](result<held_lock> outcome) mutable {
    run_handler(client, [done = std::move(done), outcome = std::move(outcome)]() mutable { done(std::move(outcome)); });
  };
  start_acquisition<held_lock>(client, std::move(at), wait_mode::wait, std::move(deliver), std::move(wait));
}

result<maybe<held_lock>> try_acquire(const operations& client, contender_settings at, call_options wait) {
  return block_on<maybe<held_lock>>(client, at.recipe, [&](handler<maybe<held_lock>> done) {
    start_acquisition(client, std::move(at), wait_mode::try_once, std::move(done), std::move(wait));
  });
}

void async_try_acquire(const operations& client, contender_settings at, handler<maybe<held_lock>> done,
                       call_options wait) {
  done = on_handlers(client, std::move(done));
  start_acquisition(client, std::move(at), wait_mode::try_once, std::move(done), std::move(wait));
}

void start_contenders(const operations& client, const contender_settings& at, handler<std::vector<lock_contender>> done,
                      call_options wait) {
  if (auto refusal = why_no_contender(client, at)) return done(*std::move(refusal));
  const auto convert = [](std::vector<participant> found) {
    std::vector<lock_contender> all;
    all.reserve(found.size());
    for (auto& one : found) {
      if (is_pad(one.path)) continue;
      if (const auto reserved = reservation_name::parse(node_name(one.path))) one.fencing_token = reserved->token;
      all.push_back({.id = std::move(one.id),
                     .path = std::move(one.path),
                     .fencing_token = one.fencing_token,
                     .holds = one.leads,
                     .being_broken = one.being_broken});
    }
    return all;
  };
  start_survey(client, at.path, at.patterns, survey_scope::everybody,
               converted<std::vector<participant>>(std::move(done), convert), std::move(wait));
}

}  // namespace zkr::recipes
