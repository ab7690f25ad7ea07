#include "zkrecipes/recipes/semaphore.hpp"

#include <algorithm>
#include <limits>

#include "recipes/common/campaign.hpp"
#include "recipes/common/converted.hpp"
#include "recipes/common/per_client.hpp"
#include "recipes/common/queue/acquisitions.hpp"
#include "recipes/common/queue/locking.hpp"
#include "recipes/common/queue/survey.hpp"
#include "recipes/semaphore/layout.hpp"
#include "recipes/semaphore/room.hpp"
#include "recipes/semaphore/semaphore_machine.hpp"
#include "recipes/semaphore/wake_up_machine.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/run_machine.hpp"

namespace zkr {
namespace {

using recipes::maybe_permit;
using recipes::queue_patience;
using recipes::semaphore_machine;
using recipes::start_permits;

constexpr std::string_view semaphore_name = "semaphore";

std::optional<error> why_no_permits(const operations& client, const semaphore_options& at) {
  if (auto valid = check_path(at.path); !valid) return std::move(valid).error();
  if (at.permits < 1) return error(errc::invalid_argument, semaphore_name, at.path, "permits: must be at least 1");
  if (client.session().state == session_state::closed) return error(errc::closed, semaphore_name, at.path);
  return std::nullopt;
}

void read_permit_contenders(const operations& client, const semaphore_options& options,
                            handler<std::vector<lock_contender>> done, call_options wait) {
  if (auto refusal = why_no_permits(client, options)) return done(*std::move(refusal));
  const auto convert = [permits = options.permits](std::vector<participant> found) {
    std::vector<lock_contender> all;
    auto lowest = std::numeric_limits<std::int32_t>::max();
    for (auto& one : found) {
      const auto named = recipes::semaphore_room::permits_in(node_name(one.path));
      if (named) lowest = std::min(lowest, *named);
      const bool holds = std::ssize(all) < std::min(lowest, named.value_or(permits));
      all.push_back({.id = std::move(one.id),
                     .path = std::move(one.path),
                     .fencing_token = one.fencing_token,
                     .holds = holds,
                     .being_broken = one.being_broken});
    }
    return all;
  };
  recipes::start_survey(client, recipes::semaphore_layout::leases_of(options.path),
                        {std::string(semaphore_machine::lease_marker)}, recipes::survey_scope::everybody,
                        recipes::converted<std::vector<participant>>(std::move(done), convert), std::move(wait));
}

}  // namespace

void recipes::start_permits(const operations& client, const semaphore_options& at, std::int32_t count,
                            queue_patience patience, handler<maybe_permit> done, call_options wait) {
  if (auto refusal = why_no_permits(client, at)) return done(*std::move(refusal));
  if (count < 1 || count > at.permits) {
    return done(error(errc::invalid_argument, semaphore_name, at.path,
                      "count: must be between 1 and the number of permits (" + std::to_string(at.permits) + "), not " +
                          std::to_string(count)));
  }
  if (patience == queue_patience::once && !wait.timeout) wait.timeout = default_timeout;
  auto wake_up = [client, path = at.path](const emit_action& /*notice*/) {
    run_machine(client, std::make_unique<wake_up_machine>(path), [](const result<void>&) {},
                {.timeout = default_timeout});
  };
  run_machine(
      client, std::make_unique<semaphore_machine>(at, count, patience, per_client<local_queues>(client)),
      std::move(done), std::move(wait),
      [count](verdict end) { return end.held.valid() ? permit(std::move(end.held), count) : maybe_permit(); },
      std::move(wake_up));
}

semaphore::semaphore(operations client, semaphore_options options)
    : client_(std::move(client)), options_(std::move(options)), reading_(recipes::keep_reading(client_)) {}

result<permit> semaphore::acquire(call_options wait, std::int32_t count) {
  return recipes::block_on<permit>(client_, semaphore_name, [&](handler<permit> done) {
    start_permits(client_, options_, count, queue_patience::wait, recipes::certainly(std::move(done)), std::move(wait));
  });
}

void semaphore::async_acquire(handler<permit> done, call_options wait, std::int32_t count) {
  start_permits(client_, options_, count, queue_patience::wait,
                recipes::certainly<permit>(recipes::on_handlers(client_, std::move(done))), std::move(wait));
}

result<maybe_permit> semaphore::try_acquire(call_options wait, std::int32_t count) {
  return recipes::block_on<maybe_permit>(client_, semaphore_name, [&](handler<maybe_permit> done) {
    start_permits(client_, options_, count, queue_patience::once, std::move(done), std::move(wait));
  });
}

void semaphore::async_try_acquire(handler<maybe_permit> done, call_options wait, std::int32_t count) {
  start_permits(client_, options_, count, queue_patience::once, recipes::on_handlers(client_, std::move(done)),
                std::move(wait));
}

result<std::vector<lock_contender>> semaphore::contenders(call_options wait) {
  return recipes::block_on<std::vector<lock_contender>>(
      client_, semaphore_name, [&](handler<std::vector<lock_contender>> done) {
        read_permit_contenders(client_, options_, std::move(done), std::move(wait));
      });
}

void semaphore::async_contenders(handler<std::vector<lock_contender>> done, call_options wait) {
  read_permit_contenders(client_, options_, recipes::on_handlers(client_, std::move(done)), std::move(wait));
}

}  // namespace zkr
