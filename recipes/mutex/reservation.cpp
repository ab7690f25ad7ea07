#include "recipes/mutex/reservation.hpp"

#include "recipes/common/campaign.hpp"
#include "recipes/common/queue/locking.hpp"
#include "recipes/mutex/mutex_queue.hpp"
#include "recipes/mutex/release_machine.hpp"
#include "recipes/mutex/reserve_machine.hpp"
#include "recipes/mutex/step_machine.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/run_machine.hpp"

namespace zkr {
namespace recipes {
namespace {

/// A reservation leaves no release mark, and its data is its ID.
queue_settings queue_without_marks(const mutex_options& at, queue_patience patience) {
  auto queue = mutex_queue(at);
  queue.marks_from.reset();
  queue.patience = patience;
  return queue;
}

std::optional<error> why_no_reservation(const operations& client, const queue_settings& queue, const std::string& id) {
  if (id.empty())
    return error(errc::invalid_argument, queue.recipe, queue.path, "a reservation's ID must not be empty");
  return why_no_contender(client, queue);
}

call_options limited_if_once(call_options wait, queue_patience patience) {
  if (patience == queue_patience::once && !wait.timeout) wait.timeout = default_timeout;
  return wait;
}

void start_reservation_release(const operations& client, const mutex_options& at, std::string id, handler<void> done,
                               call_options wait) {
  if (auto why = why_no_reservation(client, mutex_queue(at), id)) return done(*std::move(why));
  run_machine(client, std::make_unique<release_machine>(at.path, std::move(id)), std::move(done), std::move(wait));
}

}  // namespace

void start_reserve(const operations& client, const mutex_options& at, std::string id, duration idle_limit,
                   queue_patience patience, handler<maybe<std::int64_t>> done, call_options wait) {
  auto queue = queue_without_marks(at, patience);
  if (auto why = why_no_reservation(client, queue, id)) return done(*std::move(why));
  if (idle_limit <= duration::zero()) {
    return done(error(errc::invalid_argument, queue.recipe, queue.path,
                      "idle_limit: must be positive; pass duration::max() for no limit"));
  }
  queue.id = std::move(id);
  const auto token_of = [](const verdict& end) {
    return end.said.what == reserve_machine::emit_reserved ? maybe<std::int64_t>(end.said.number)
                                                           : maybe<std::int64_t>();
  };
  run_machine(client, std::make_unique<reserve_machine>(std::move(queue), idle_limit), std::move(done),
              limited_if_once(std::move(wait), patience), token_of);
}

void start_step(const operations& client, const mutex_options& at, std::string id, queue_patience patience,
                handler<maybe<held_lock>> done, call_options wait) {
  auto queue = queue_without_marks(at, patience);
  if (auto why = why_no_reservation(client, queue, id)) return done(*std::move(why));
  const auto lock_of = [](verdict end) {
    return end.held.valid() ? maybe<held_lock>(held_lock(std::move(end.held))) : maybe<held_lock>();
  };
  run_machine(client, std::make_unique<step_machine>(std::move(queue), std::move(id)), std::move(done),
              limited_if_once(std::move(wait), patience), lock_of);
}

std::int64_t step_number(std::string_view holder) {
  if (holder.empty() || !is_reservation(parent_path(holder))) return 0;
  return std::int64_t{1} + parse_sequence(node_name(holder), mutex_marker).value_or(0);
}

transaction mark_of_running_step(const std::string& reservation, const acl_list& acl) {
  const auto child = join_path(reservation, "running");
  transaction writes;
  writes.create(child, "", {.acl = acl}).remove(child);
  return writes;
}

error not_reserved(const std::string& lock, const std::string& id) {
  return error(errc::ownership_lost, "mutex", lock,
               "the lock is not reserved for \"" + id +
                   "\"; the reservation was never made, or it was released, broken or idle for too long");
}

}  // namespace recipes

std::int64_t held_lock::step() const { return recipes::step_number(path()); }

result<std::int64_t> mutex::reserve(std::string id, duration idle_limit, call_options wait) {
  return recipes::block_on<std::int64_t>(client_, "mutex", [&](handler<std::int64_t> done) {
    recipes::start_reserve(client_, options_, std::move(id), idle_limit, recipes::queue_patience::wait,
                           recipes::certainly(std::move(done)), std::move(wait));
  });
}

void mutex::async_reserve(std::string id, duration idle_limit, handler<std::int64_t> done, call_options wait) {
  recipes::start_reserve(client_, options_, std::move(id), idle_limit, recipes::queue_patience::wait,
                         recipes::certainly<std::int64_t>(recipes::on_handlers(client_, std::move(done))),
                         std::move(wait));
}

result<maybe<std::int64_t>> mutex::try_reserve(std::string id, duration idle_limit, call_options wait) {
  return recipes::block_on<maybe<std::int64_t>>(client_, "mutex", [&](handler<maybe<std::int64_t>> done) {
    recipes::start_reserve(client_, options_, std::move(id), idle_limit, recipes::queue_patience::once, std::move(done),
                           std::move(wait));
  });
}

void mutex::async_try_reserve(std::string id, duration idle_limit, handler<maybe<std::int64_t>> done,
                              call_options wait) {
  recipes::start_reserve(client_, options_, std::move(id), idle_limit, recipes::queue_patience::once,
                         recipes::on_handlers(client_, std::move(done)), std::move(wait));
}

result<held_lock> mutex::acquire_reserved(std::string id, call_options wait) {
  return recipes::block_on<held_lock>(client_, "mutex", [&](handler<held_lock> done) {
    recipes::start_step(client_, options_, std::move(id), recipes::queue_patience::wait,
                        recipes::certainly(std::move(done)), std::move(wait));
  });
}

void mutex::async_acquire_reserved(std::string id, handler<held_lock> done, call_options wait) {
  recipes::start_step(client_, options_, std::move(id), recipes::queue_patience::wait,
                      recipes::certainly<held_lock>(recipes::on_handlers(client_, std::move(done))), std::move(wait));
}

result<void> mutex::release_reserved(std::string id, call_options wait) {
  return recipes::block_on<void>(client_, "mutex", [&](handler<void> done) {
    recipes::start_reservation_release(client_, options_, std::move(id), std::move(done), std::move(wait));
  });
}

void mutex::async_release_reserved(std::string id, handler<void> done, call_options wait) {
  recipes::start_reservation_release(client_, options_, std::move(id), recipes::on_handlers(client_, std::move(done)),
                                     std::move(wait));
}

}  // namespace zkr
