#pragma once

#include <memory>
#include <random>

#include "core/virtual_scheduler.hpp"
#include "testing/sim_host.hpp"
#include "testing/sim_world.hpp"
#include "zkrecipes/runtime.hpp"

namespace zkr::testing {

/// Creates the runtime of a simulated process. Its clock follows the simulation's, at the host's own rate. No work runs
/// once the process is dead. Work that becomes due during a pause runs when the process resumes.
[[nodiscard]] std::shared_ptr<runtime> make_sim_runtime(sim_world& world, const std::shared_ptr<sim_host>& host,
                                                        int late_cancels);
/// Lets the handlers of a process run again, starting with those that have waited.
void unblock_handlers(detail::virtual_scheduler& world, const std::shared_ptr<sim_host>& host);

/// Runs the work that was held back while the host was paused.
void run_held(detail::virtual_scheduler& world, const std::shared_ptr<sim_host>& host);

}  // namespace zkr::testing
