#pragma once

#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "zkrecipes/testing/apache_ensemble.hpp"

namespace zkr::cli {

enum class quorum_state {
  present,
  lost,
  unknown,  ///< It depends on servers whose role could not be determined.
};
/// Counts the voters that are serving. A leader alone proves nothing: it keeps its role for syncLimit ticks after it has
/// lost its followers.
[[nodiscard]] quorum_state quorum_of(const std::vector<testing::member_status>& members);
/// Returns a standalone server that is listed together with other servers, or null. Such a list counts as having no quorum,
/// because its servers do not share their data.
[[nodiscard]] const testing::member_status* stray_standalone(const std::vector<testing::member_status>& members);

inline constexpr std::string_view quorum_label = "quorum: ";

/// One line, such as "quorum: all 3 servers are serving; the leader is 127.0.0.1:2183".
/// @param knows_voters  False if `members` is only a server list, which may include observers and lack voters.
/// `label` begins the line if there is a quorum.
[[nodiscard]] std::string member_verdict(const std::vector<testing::member_status>& members, bool knows_voters = true,
                                         std::string_view label = quorum_label);
/// Returns each version that a serving member runs. If there are several, they have the form "3.9.4 on zk1:2181".
[[nodiscard]] std::vector<std::string> member_versions(const std::vector<testing::member_status>& members);

/// For each server, the number of transactions by which it lags behind the leader. Unset if that is not known.
using lag_list = std::vector<std::optional<std::int64_t>>;
[[nodiscard]] lag_list member_lags(const std::vector<testing::member_status>& members);

/// A heading, and a line for each server.
[[nodiscard]] std::string member_rows(const std::vector<testing::member_status>& servers, const lag_list& lags);
/// The rows, followed by the versions and the verdict.
[[nodiscard]] std::string member_table(const std::vector<testing::member_status>& members);

/// An array with an object for each server.
[[nodiscard]] nlohmann::ordered_json member_json_rows(const std::vector<testing::member_status>& servers,
                                                      const lag_list& lags);
/// Returns an object with member_json_rows() and the verdict.
[[nodiscard]] nlohmann::ordered_json member_json(const std::vector<testing::member_status>& members);
/// The value of the JSON field `quorum`: true, false, or null if it is unknown.
[[nodiscard]] nlohmann::ordered_json quorum_json(quorum_state quorum);

}  // namespace zkr::cli
