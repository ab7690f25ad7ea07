#pragma once

#include <cstdint>

#include "wire/messages.hpp"
#include "zkrecipes/errc.hpp"

namespace zkr::detail {

/// What a reply proves about its session (docs/design/leases.md).
enum class lease_proof : std::uint8_t {
  nothing,  ///< The request may not have been processed. The reply neither renews nor ends a lease.
  heard,    ///< The connected server has seen the session's activity.
  commit,   ///< A quorum has committed the leader's decision, whether it is a success or a failure.
};

/// Whether only the ZooKeeper leader returns this code for an operation of a transaction. If so, the transaction was
/// committed as a failure.
[[nodiscard]] bool is_leaders_decision(errc code) noexcept;

/// @param code  The code of the whole reply.
/// @param body  For a failed transaction, a multi_reply with the results that the server has sent, if any.
[[nodiscard]] lease_proof proof_of(wire::opcode asked, errc code, const wire::reply& body) noexcept;

}  // namespace zkr::detail
