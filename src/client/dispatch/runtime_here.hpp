#pragma once

#include <memory>

#include "zkrecipes/runtime.hpp"

namespace zkr::detail {

/// The runtime that a new client uses: the given one, or the shared one where none was given, or one from before a fork,
/// whose threads are the parent's.
[[nodiscard]] std::shared_ptr<runtime> runtime_here(std::shared_ptr<runtime> given);

/// Returns a pointer that keeps the runtime valid, but does not keep its threads running.
[[nodiscard]] std::shared_ptr<runtime> without_threads(const std::shared_ptr<runtime>& given);

[[nodiscard]] bool on_loss_thread(const runtime& of) noexcept;

}  // namespace zkr::detail
