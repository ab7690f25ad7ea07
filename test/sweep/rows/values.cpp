// counter, shared_value, barrier and double_barrier.

#include <array>

#include "sweep/rows/rows.hpp"
#include "zkrecipes/recipes/barrier.hpp"
#include "zkrecipes/recipes/counter.hpp"
#include "zkrecipes/recipes/double_barrier.hpp"
#include "zkrecipes/recipes/shared_value.hpp"

namespace zkr::sweep {
namespace of_values {
namespace {

// ---- counter ----

counter& counter_of(party& p) { return p.object<counter>(counter_options{"/v", 0, counter_format::text}); }

std::int64_t count(party& p) { return p.world.exists("/v") ? std::stoll("0" + p.world.data("/v")) : 0; }

/// Each call has its own decimal digit, which shows how often the call was applied.
std::int64_t digit(const party& p) { return std::array{1, 10, 100, 1000}.at(static_cast<std::size_t>(p.index)); }
int own_digit(party& p) { return static_cast<int>(count(p) / digit(p) % 10); }

operation counting(const std::string& verb, step start) {
  return {.name = "counter." + verb, .start = std::move(start), .applied = own_digit};
}

void add(party& p) {
  counter_of(p).async_add(digit(p), p.done<std::int64_t>([&p](std::int64_t sum) {
    p.expect(sum / digit(p) % 10 == 1, "the sum includes the addition once");
  }),
                          p.wait);
}

/// The function may skip IDs, so it may be applied twice.
void allocate(party& p) {
  counter_of(p).async_allocate(1, p.done<id_block>([&p](id_block& given) {
    p.world.once("ID " + std::to_string(given.first) + " was allocated");
    p.expect(count(p) > given.first, "the counter is past the block");
  }),
                               p.wait);
}

void set_count(party& p) { counter_of(p).async_set(digit(p), p.done(), p.wait); }

void swap_count(party& p) {
  counter_of(p).async_compare_and_set(count(p), digit(p), p.done<bool>([&p](bool swapped) {
    if (!swapped) p.decline();
  }),
                                      p.wait);
}

void get_count(party& p) {
  counter_of(p).async_get(p.done<std::int64_t>([&p](std::int64_t found) {
    p.expect(found == 0 || found == count(p), "the value is real");
  }),
                          p.wait);
}

void watch_count(party& p) {
  const auto see = reports(p, [&p] { return std::to_string(count(p)); });
  p.keep(counter_of(p).watch([see](const counter_change& now) { see(std::to_string(now.value.value_or(0))); }));
}

// ---- shared_value ----

shared_value& value_of(party& p) { return p.object<shared_value>(shared_value_options{"/v"}); }

int own_tokens(party& p) {
  const auto data = p.world.data("/v");
  const auto first = data.find(p.token());
  return first == std::string::npos ? 0 : first == data.rfind(p.token()) ? 1 : 2;
}

operation writing(const std::string& verb, step start, step prepare = {}) {
  return {"shared_value." + verb, std::move(prepare), std::move(start), own_tokens};
}

void append(party& p) {
  const auto lasts = [&p](node&) { p.eventually("the update lasts", [&p] { return own_tokens(p) == 1; }); };
  value_of(p).async_update([token = p.token()](const std::string& old) { return std::optional(old + token); },
                           p.done<node>(lasts), p.wait);
}

void set_value(party& p) { value_of(p).async_set(p.token(), p.done<node>(), p.wait); }

void get_value(party& p) {
  value_of(p).async_get(
      p.done<node>([&p](node& found) { p.expect(p.world.data("/v").starts_with(found.data), "the value is real"); }),
      p.wait);
}

void try_set(party& p) {
  using maybe = std::optional<stat_t>;
  value_of(p).async_try_set(p.token(), p.get<node>().stat, p.done<maybe>([&p](maybe& written) {
    if (!written) p.decline();
  }),
                            p.wait);
}

void watch_value(party& p) {
  const auto see = reports(p, [&p] { return p.world.data("/v"); });
  p.keep(value_of(p).watch([see](const node_change& now) { see(now.node ? now.node->data : ""); }));
}

// ---- barrier ----

barrier& barrier_of(party& p) { return p.object<barrier>(barrier_options{"/v/gate"}); }
bool is_set(party& p) { return p.world.exists("/v/gate"); }
bool is_lifted(party& p) { return !is_set(p); }

/// Limits a call that waits for another party's call, which a fault may prevent.
call_options within(const party& p, duration limit) { return {.timeout = limit, .stop = p.wait.stop}; }

operation set_barrier() {
  return {.name = "barrier.set",
          .prepare = [](party& p) { p.world.erase("/v"); },
          .start = [](party& p) { barrier_of(p).async_set(p.done(), p.wait); },
          .applied = is_set,
          .errors = {errc::connection_loss}};
}

operation lift_barrier() {
  return {.name = "barrier.lift",
          .prepare = [](party& p) { p.world.ensure("/v/gate"); },
          .start = [](party& p) { barrier_of(p).async_lift(p.done(), p.wait); },
          .applied = is_lifted,
          .errors = {errc::connection_loss}};
}

operation await_barrier(duration limit, std::vector<errc> errors) {
  return {.name = "barrier.wait",
          .start = [limit](party& p) { barrier_of(p).async_wait(p.done(), within(p, limit)); },
          .achieved = is_lifted,
          .errors = std::move(errors)};
}

// ---- double_barrier ----

void enter_with(party& p, int members) {
  p.object<double_barrier>(double_barrier_options{"/v", members, p.token()})
      .async_enter(p.done<barrier_member>(), within(p, 10s));
}

operation enter() {
  return {.name = "double_barrier.enter",
          .prepare =
              [](party& p) {
                if (p.index == 2) p.world.who("x").start(enter());  // The repetition has no rival.
              },
          .start = [](party& p) { enter_with(p, 2); },
          .achieved = [](party& p) { return p.world.count_below("/v", "<") >= 2; },
          .errors = {errc::timed_out}};
}

operation leave() {
  return {.name = "barrier_member.leave",
          .prepare =
              [](party& p) {
                p.run({"double_barrier.enter", {}, [](party& self) { enter_with(self, 1); }});
                p.target = p.get<barrier_member>().path();
              },
          .start = [](party& p) { p.get<barrier_member>().async_leave(p.done(), p.wait); },
          .applied = [](party& p) { return !p.world.exists(p.target); },
          .achieved = [](party& p) { return p.world.count_below("/v", "<") == 0; }};
}

}  // namespace
}  // namespace of_values

table value_rows() {
  using namespace of_values;
  const recipe on{.remains = {"/v"}};
  const recipe gate{.remains = {"/v/gate"}};
  // `ready` remains if the last member dies, and the next round recognizes it as stale.
  const recipe round{.remains = {"/v/ready"}};
  const auto adds = counting("add", add);
  const auto swaps = counting("compare_and_set", swap_count);
  const operation allocates{"counter.allocate", {}, allocate};
  const auto appends = writing("update", append);
  const operation gets{"shared_value.get", {}, get_value};
  const auto tries = writing("try_set", try_set, [=](party& p) { p.run(gets); });
  return {
      {on, adds, {adds}},
      {on, allocates, {allocates}},
      {on, counting("set", set_count), {adds}},
      {on, swaps, {swaps}},
      {on, {"counter.get", {}, get_count}, {adds}},
      {on, {"counter.watch", {}, watch_count}, {adds}},

      {on, appends, {appends}},
      {on, writing("set", set_value), {writing("set", set_value)}},
      {on, tries, {tries}},
      {on, gets, {appends}},
      {on, {"shared_value.watch", {}, watch_value}, {appends}},

      {gate, set_barrier(), {await_barrier(300ms, {errc::timed_out})}},
      {gate, lift_barrier(), {await_barrier(300ms, {errc::timed_out})}},
      {gate, await_barrier(scene::patience, {}), {lift_barrier()}},

      {round, enter(), {enter()}},
      {round, leave(), {leave()}},
  };
}

}  // namespace zkr::sweep
