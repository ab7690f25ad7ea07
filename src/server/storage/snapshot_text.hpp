#pragma once

#include <string>
#include <string_view>

#include "server/state/database.hpp"
#include "zkrecipes/result.hpp"

// Snapshots in the format of `snapshot.hpp`, held in a string instead of a file.
namespace zkr::backend {

[[nodiscard]] std::string snapshot_text(const database& state);

/// Reads a snapshot, optionally gzip-compressed, from `snapshot_text` or from a server. `into` must be new. Its last zxid
/// becomes that of the latest change in the snapshot.
///
/// Fails with invalid_argument if the data is not a snapshot, is damaged, or was taken under load and lacks an ACL.
result<void> read_snapshot_text(std::string_view text, database& into);

}  // namespace zkr::backend
