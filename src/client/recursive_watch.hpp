#pragma once

#include <memory>
#include <string>

#include "zkrecipes/operations.hpp"

// Recursive watches for recipes. They need ZooKeeper 3.6 and the native transport, and fail with `unsupported` otherwise.
namespace zkr::detail {

/// Sets a persistent recursive watch on a znode, which need not exist. It reports creations, deletions and data changes
/// until the connection is lost, or until `owner` has expired and client_core::forget_watches() is called. If the server's
/// events turn out to lack the path of the changed znode, the watch ends with an event of type `closed`.
void async_watch_tree(const operations& from, std::string root, watch_handler told, std::weak_ptr<const void> owner,
                      handler<void> done);

}  // namespace zkr::detail
