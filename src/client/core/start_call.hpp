#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "client/core/access.hpp"
#include "client/core/client_core.hpp"
#include "client/core/typed_call.hpp"
#include "zkrecipes/recipes/machine.hpp"

// Helpers that build and submit the `call` object of a client operation, for its blocking and its asynchronous form.
namespace zkr::detail {

/// Where and how a call's result is delivered.
struct delivery {
  std::shared_ptr<strand> where = nullptr;    ///< If it is null, the result is delivered at once, to a blocked caller.
  std::shared_ptr<strand> watches = nullptr;  ///< Where the handler of a one-shot watch runs.
  std::uint64_t generation = 0;
  bool internal = false;
  bool blocking = false;  ///< At `max_in_flight`, the call waits instead of failing with `overloaded`.
};

template <typename T, typename Encode, typename Decode>
// NOLINTNEXTLINE(performance-unnecessary-value-param): it is moved; the check does not see that in a template
std::shared_ptr<call> make_call(wire::opcode type, std::string_view name, std::string path, handler<T> done,
                                Encode encode, Decode decode) {
  auto one = std::make_shared<typed_call<T, Encode, Decode>>(std::move(encode), std::move(decode), std::move(done));
  one->type = type;
  one->name = name;
  one->path = std::move(path);
  return one;
}

inline void send(client_core& core, const std::shared_ptr<call>& one, std::optional<error> refused, delivery to,
                 const call_options& wait) {
  one->refused = std::move(refused);
  one->where = std::move(to.where);
  one->watch_where = std::move(to.watches);
  one->generation = to.generation;
  one->internal = to.internal;
  one->blocking = to.blocking;
  core.submit(one, wait);
}

/// Runs an operation, and blocks until it completes. `start` begins the operation, and may call its handler on any thread.
template <typename T, typename Start>
result<T> blocking(const operations& self, std::string_view what, Start start) {
  return recipes::block_on<T>(self, what, [&](handler<T> done) {
    const auto core = recipe_access::core(self);
    start(core, std::move(done),
          delivery{.watches = core->dispatch().strand_of(recipe_access::handlers(self)),
                   .generation = recipe_access::generation(self),
                   .blocking = true});
  });
}

/// Starts an operation without blocking. `start` receives the caller's handler, which runs on the strand of `self`. If
/// `self` has been moved from, there is no strand, so the handler is called at once with `closed`.
template <typename T, typename Start>
void handled(const operations& self, std::string_view what, handler<T> done, Start start) {
  const auto core = recipe_access::core(self);  // a copy: the handle may be destroyed by its own handler
  if (!core) {
    if (done) done(error(errc::closed, what));
    return;
  }
  const auto where = core->dispatch().strand_of(recipe_access::handlers(self));
  const bool internal = where == core->inner_strand();
  const bool step = where == core->dispatch().step_strand();
  start(core, std::move(done),
        delivery{.where = where,
                 .watches = where,
                 .generation = recipe_access::generation(self),
                 .internal = internal,
                 .blocking = step});
}

/// The blocking form of a function that is called as `start(core, args..., handler, delivery, wait)`.
template <typename T, typename Start, typename... Args>
result<T> blocking(const operations& self, std::string_view what, Start start, const call_options& wait,
                   Args&&... args) {
  return blocking<T>(self, what, [&](const auto& core, handler<T> done, delivery to) {
    start(*core, std::forward<Args>(args)..., std::move(done), std::move(to), wait);
  });
}

/// The asynchronous form of a function that is called as `start(core, args..., handler, delivery, wait)`.
template <typename T, typename Start, typename... Args>
void handled(const operations& self, std::string_view what, handler<T> done, Start start, const call_options& wait,
             Args&&... args) {
  handled<T>(self, what, std::move(done), [&](const auto& core, handler<T> then, delivery to) {
    start(*core, std::forward<Args>(args)..., std::move(then), std::move(to), wait);
  });
}

}  // namespace zkr::detail
