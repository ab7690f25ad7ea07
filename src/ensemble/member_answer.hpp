#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "ensemble/four_letter_query.hpp"
#include "zkrecipes/testing/apache_ensemble.hpp"

namespace zkr::testing {

/// Whether a reply to srvr comes from ClickHouse Keeper. Keeper does not count four-letter commands in its statistics.
[[nodiscard]] bool is_from_keeper(std::string_view srvr);

/// Parses a server's reply to the four-letter command srvr. Any text is accepted.
void read_answer(std::string_view text, member_status& into);

/// Returns the status of the server at `address`, given its reply to srvr. The role is `unknown` if the server may be
/// healthy but did not tell us, for example because TLS failed.
[[nodiscard]] member_status status_from(std::string address, const four_letter_reply& srvr);

/// Queries all servers at once, and returns their statuses in the order of `targets`. If a target has no `addresses` and no
/// `problem`, its `host` is resolved first. Blocks for at most `timeout`, including that lookup.
[[nodiscard]] std::vector<member_status> ask_members(const std::vector<query_target>& targets, duration timeout);

}  // namespace zkr::testing
