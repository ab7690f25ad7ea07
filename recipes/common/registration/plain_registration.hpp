#pragma once

#include <functional>
#include <string>

#include "zkrecipes/recipes/persistent_node.hpp"

namespace zkr::recipes {

inline constexpr std::string_view node_recipe = "persistent_node";

/// Starts a registration without a generation znode, as persistent_node::start() describes it. `done` runs on the client's
/// inner strand, or within this call.
/// @param complete_data  See registration_settings::complete_data.
void start_plain_registration(const operations& client, const persistent_node_options& options,
                              handler<registration> done, const call_options& wait,
                              std::function<std::string(std::string)> complete_data = {});

}  // namespace zkr::recipes
