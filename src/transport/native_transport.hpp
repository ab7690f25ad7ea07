#pragma once

#include <memory>

#include "transport/transport.hpp"

namespace zkr::transport {

/// Creates the transport that speaks the protocol itself, on the scheduler's thread. It has no thread of its own, so none
/// has to wake up between a request and the network. The simulation runs the same native_session over its own streams.
///
/// It implements the interface `transport` as follows:
/// - Host names are resolved in the background: at first, after a lost connection, and whenever all addresses have failed.
/// - Each attempt to connect has `handshake_timeout` (2/3 of the session timeout if that is zero or less), from the
///   first packet to the response, unless a rule of docs/design/connecting.md changes that limit.
/// - The client must restore its watches and credentials after a reconnect.
///
/// @param clock  the scheduler of a real runtime. With a simulated one, which has no sockets, open() fails.
[[nodiscard]] std::unique_ptr<transport> make_native_transport(const transport_options& options, sink& reports_to,
                                                               scheduler& clock);

/// The same with another resolver.
[[nodiscard]] std::unique_ptr<transport> make_native_transport_with(const transport_options& options, sink& reports_to,
                                                                    scheduler& clock, resolver names);

}  // namespace zkr::transport
