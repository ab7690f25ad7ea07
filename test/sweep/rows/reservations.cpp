// The reservations of a mutex. Each has a short idle limit, so that a rival gets the lock in the end.

#include <algorithm>

#include "recipes/common/contenders/reservation_name.hpp"
#include "sweep/rows/rows.hpp"
#include "zkrecipes/recipes/mutex.hpp"

namespace zkr::sweep {
namespace of_reservations {
namespace {

constexpr duration idle_limit = 1s;
constexpr const char* pipeline = "run";
/// Steps exclude each other and all holders, but the scene does not require a new token for less than a whole share.
constexpr double step_share = 0.75;

mutex& lock_of(party& p) { return p.object<mutex>(mutex_options{lock_path, p.name}); }

std::vector<std::string> reservations_of(scene& world, const std::string& id) {
  auto all = world.below(lock_path);
  std::erase_if(all, [&](const std::string& path) { return !recipes::is_reservation(path) || world.data(path) != id; });
  return all;
}

int own_reservations(party& p) { return static_cast<int>(reservations_of(p.world, p.token()).size()); }

operation locks() {
  return {.name = "mutex.acquire",
          .start = [](party& p) { lock_of(p).async_acquire(acquires<held_lock>(p), p.wait); },
          .waits = true};
}

/// A further party waits until all reservations have expired.
void await_free_lock(scene& world) {
  world.who("x").run(locks());
  world.who("x").let_go();
  world.pass(scene::moment);
}

operation reserves() {
  return {.name = "mutex.reserve",
          .start = [](party& p) { lock_of(p).async_reserve(p.token(), idle_limit, p.done<std::int64_t>(), p.wait); },
          .applied = own_reservations,
          .waits = true};
}

/// The limit outlasts every fault. A reservation that expires during the call is rightly reported as not made.
operation tries_to_reserve() {
  return {.name = "mutex.try_reserve",
          .prepare = [](party& p) { await_free_lock(p.world); },
          .start =
              [](party& p) {
                const auto inspect = [&p](maybe<std::int64_t>& token) {
                  if (!token) p.decline();
                };
                lock_of(p).async_try_reserve(p.token(), 3 * scene::session_timeout,
                                             p.done<maybe<std::int64_t>>(inspect), p.wait);
              },
          .applied = own_reservations};
}

operation reserves_for_pipeline() {
  return {.name = "mutex.reserve/shared_id",
          .start = [](party& p) { lock_of(p).async_reserve(pipeline, idle_limit, p.done<std::int64_t>(), p.wait); },
          .achieved = [](party& p) { return reservations_of(p.world, pipeline).size() == 1; },
          .waits = true};
}

void prepare_pipeline(party& p) {
  p.run(reserves_for_pipeline());
  p.target = reservations_of(p.world, pipeline).at(0);
}

operation runs_step() {
  return {.name = "mutex.acquire_reserved",
          .prepare = prepare_pipeline,
          .start =
              [](party& p) { lock_of(p).async_acquire_reserved(pipeline, acquires<held_lock>(p, step_share), p.wait); },
          .errors = {errc::ownership_lost},
          .waits = true};
}

operation releases() {
  return {.name = "mutex.release_reserved",
          .prepare = prepare_pipeline,
          .start = [](party& p) { lock_of(p).async_release_reserved(pipeline, p.done(), p.wait); },
          .achieved = [](party& p) { return !p.world.exists(p.target); },
          .errors = {errc::ownership_lost, errc::invalid_state},
          .waits = true};
}

operation tries_idle_lock() {
  return {.name = "mutex.try_acquire/idle_reservation",
          .prepare =
              [](party& p) {
                prepare_pipeline(p.world.who("x"));
                p.world.pass(idle_limit);
              },
          .start =
              [](party& p) {
                const auto inspect = [&p](maybe<held_lock>& got) { got ? p.hold(*got, lock_path) : p.decline(); };
                lock_of(p).async_try_acquire(p.done<maybe<held_lock>>(inspect), p.wait);
              }};
}

}  // namespace
}  // namespace of_reservations

table reservation_rows() {
  using namespace of_reservations;
  const recipe on{.remains = {lock_path}, .wind_up = await_free_lock};
  return {
      {on, reserves(), {locks(), reserves()}},
      {on, reserves_for_pipeline(), {reserves_for_pipeline()}},
      {on, tries_to_reserve(), {locks()}},
      {on, runs_step(), {locks(), runs_step(), releases()}},
      {on, release("reserved", runs_step()), {locks()}},
      {on, releases(), {locks(), runs_step()}},
      {on, tries_idle_lock(), {locks()}},
  };
}

}  // namespace zkr::sweep
