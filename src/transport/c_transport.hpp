#pragma once

#include "transport/resolver.hpp"
#include "transport/transport.hpp"

namespace zkr::transport {

/// Returns the factory of the transport that uses the asynchronous functions of libzookeeper-mt. The factory is empty
/// if zkrecipes was built without that library.
///
/// Because of the library, it implements the interface `transport` as follows:
/// - Host names are resolved in the background, at first and whenever there is no connection. With a
///   `handshake_timeout` of zero or less, or in a resumed session, the library waits for each server for 2/3 of the
///   session timeout. A client with a lease reconnects with shorter attempts.
/// - submit() fails with `overloaded` beyond 20,000 requests in flight, and for `auth` with connection_loss while there
///   is no connection. An accepted `auth` is repeated on every later connection, whatever its reply. It is sent when
///   all earlier requests are answered, and later ones wait behind it, because the library would insert it into a
///   partly sent request. Its reply has no connection number.
/// - The reply to set_acl is empty, and the reply to a create inside a transaction has no stat.
/// - leave_server() finds the library's socket, shuts it down, and goes to the next server in the list. It does nothing
///   if this process has another connection to the same server, because the two sockets cannot be distinguished.
/// - A resumed session's `handshake_submitted` is the submission time of the last request that was answered before.
/// - The library's descriptors are not close-on-exec, so code that executes another program must close them.
/// - The library restores all one-shot watches in one frame after a reconnect, and a server closes the connection if
///   that exceeds 1 MiB (ZOOKEEPER-706). The transport therefore restores the excess with reads (c_watches.hpp).
[[nodiscard]] factory find_c_transport();

/// Creates that transport with the given resolver. It is defined only in a build with libzookeeper-mt.
[[nodiscard]] std::unique_ptr<transport> make_c_transport_with(const transport_options& options, sink& reports_to,
                                                               scheduler& clock, resolver names);

}  // namespace zkr::transport
