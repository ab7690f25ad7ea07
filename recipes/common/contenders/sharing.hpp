#pragma once

#include <string>
#include <string_view>
#include <vector>

// The options with which a contender shares its queue with other clients.
namespace zkr::recipes {

struct contender_settings;

/// Returns why a contender's name cannot end in this pattern, or an empty string if it can.
[[nodiscard]] std::string_view why_no_own_pattern(std::string_view pattern);

/// Applies the options to a queue that has only the patterns of its recipe so far.
void share_queue(contender_settings& queue, const std::vector<std::string>& extra_patterns,
                 const std::string& own_pattern);

}  // namespace zkr::recipes
