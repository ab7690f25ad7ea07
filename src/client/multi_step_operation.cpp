#include "client/multi_step_operation.hpp"

#include <algorithm>

#include "client/backoff.hpp"
#include "client/core/access.hpp"

namespace zkr::detail {

operations on_step_strand(const operations& client) {
  const auto& core = recipe_access::core(client);
  return core ? operations(core, core->dispatch().step_executor(), recipe_access::generation(client)) : client;
}

bool has_client(const operations& client) noexcept { return recipe_access::core(client) != nullptr; }

call_options with_operation_timeout(const operations& client, call_options wait) {
  const auto& core = recipe_access::core(client);
  if (core && !wait.timeout) wait.timeout = core->options().operation_timeout;
  return wait;
}

std::size_t share_of_requests(const operations& client, std::size_t wanted) noexcept {
  const auto& core = recipe_access::core(client);
  return core ? std::min(wanted, std::max<std::size_t>(core->options().max_in_flight / 2, 1)) : wanted;
}

duration retry_pause(const operations& client, int failures) noexcept {
  constexpr duration first = std::chrono::milliseconds(8);
  constexpr int most_doublings = 7;
  const duration half = first * (1U << static_cast<unsigned>(std::min(failures, most_doublings))) / 2;
  return half + random_backoff(client, half);
}

}  // namespace zkr::detail
