#pragma once

#include <cstdint>
#include <memory>

#include "zkrecipes/runtime.hpp"

namespace zkr::detail {

/// Returns `given` as the runtime for a new client. Returns the shared default runtime instead if `given` is null, or was
/// created before a fork and so has no threads in this process.
[[nodiscard]] std::shared_ptr<runtime> runtime_here(std::shared_ptr<runtime> given);

/// Returns a pointer that keeps the runtime valid, but does not keep its threads running.
[[nodiscard]] std::shared_ptr<runtime> without_threads(const std::shared_ptr<runtime>& given);

/// What a thread does for the clients of any runtime.
enum class thread_role : std::uint8_t {
  application,  ///< An application thread, or a thread of the pool for handlers, which grows if a handler blocks.
  internal,     ///< The scheduler's thread, or a reaper thread, which closes transports.
  loss,
};
[[nodiscard]] thread_role thread_role_here() noexcept;
[[nodiscard]] inline bool on_loss_thread() noexcept { return thread_role_here() == thread_role::loss; }

}  // namespace zkr::detail
