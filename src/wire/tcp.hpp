#pragma once

#include <memory>

#include "core/event_loop.hpp"
#include "wire/stream.hpp"
#include "zkrecipes/result.hpp"

namespace zkr::wire {

/// Starts connecting. The first read or write reports a failure. The loop must outlive the stream.
[[nodiscard]] std::shared_ptr<stream> connect_tcp(detail::event_loop& loop, const endpoint& to);

/// Starts listening, even if connections of an earlier server still linger (SO_REUSEADDR). Port 0 selects a free port,
/// which `acceptor::local` returns. The loop must outlive the acceptor.
///
/// Fails with resolve_failed if the address is not numeric, or with io_error and the system's message.
[[nodiscard]] result<std::unique_ptr<acceptor>> listen_tcp(detail::event_loop& loop, const endpoint& at);

}  // namespace zkr::wire
