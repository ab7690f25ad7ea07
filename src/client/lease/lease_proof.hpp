#pragma once

#include <cstdint>

#include "wire/messages.hpp"
#include "zkrecipes/errc.hpp"

namespace zkr::detail {

/// What an answer proves of the session whose request it answers (docs/recipes/leases.md).
enum class lease_proof : std::uint8_t {
  nothing,  ///< No request of this kind has got anywhere, as far as anybody can tell: neither renews a lease nor ends it.
  heard,    ///< The server that was asked has heard of the session.
  commit,  ///< The leader has decided, and a majority has what it decided: done, or refused.
};

/// Whether the leader alone gives this code, as the result of one operation of a transaction: then the transaction was
/// committed, as one that has failed.
[[nodiscard]] bool is_leaders_decision(errc code) noexcept;

/// @param code  of the whole answer.
/// @param body  of a transaction that has failed: a multi_reply, with results where the server gave any.
[[nodiscard]] lease_proof proof_of(wire::opcode asked, errc code, const wire::reply& body) noexcept;

}  // namespace zkr::detail
