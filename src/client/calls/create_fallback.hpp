#pragma once

#include <cstdint>

#include "client/calls/call.hpp"

// How the client core changes a create for a server that lacks its type.
namespace zkr::detail {

/// Turns a create request into the replacement `type`: a container becomes a persistent znode.
void replace_create(wire::request& request, wire::opcode type) noexcept;

/// Returns the reply to a plain create with the Stat that `create2` would have returned, apart from the two timestamps.
[[nodiscard]] wire::reply with_created_stat(const call& asked, const wire::reply& body, std::int64_t zxid,
                                            std::int64_t session);

}  // namespace zkr::detail
