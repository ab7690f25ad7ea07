#pragma once

#include <string>

#include "recipes/config_store/config_index.hpp"

// Rebuilds the index of a store whose znode was overwritten. PROTOCOL.md has the rules.
namespace zkr::recipes {

/// Reads the pieces under `path`, and changes nothing. `done` runs on the client's inner strand, or within this call. The
/// result has no entries only if `index` is empty.
///
/// @param index  The store's znode, which intact_index() has rejected.
/// @par Errors  data_inconsistency: the znode has data and no complete generation, so it is no store.
void recover_index(const operations& client, const std::string& path, const node& index, handler<config_index> done,
                   call_options wait);

/// Returns the error for a call that needs the current generation of an overwritten store. `recovered` must have an entry.
[[nodiscard]] error overwritten_index(const std::string& path, const config_index& recovered);

}  // namespace zkr::recipes
