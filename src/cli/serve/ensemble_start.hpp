#pragma once

#include <chrono>
#include <cstddef>
#include <string>
#include <vector>

#include "cli/serve/member_query.hpp"
#include "ensemble/ensemble_member.hpp"

namespace zkr::cli {

/// Starts the members of `folder`, those with data first, and waits until all that run serve, if a quorum can be reached.
/// A member whose folder is gone gets it back.
///
/// Members without data never are a majority while others have data, and never decide on a leader where those with data
/// can: they might elect one that lacks what others know, and those would throw it away. If there are voters on other
/// hosts, a member without data does not vote at all; see `ensemble_member::needs_data_to_vote`.
///
/// A voter with a snapshot and no transaction log starts only when the other voters have a leader, from which it copies the data.
///
/// @param only  the number of the one that is meant; 0: all.
/// @param installation  The value of --zookeeper, or empty.
/// @param is_new  The user says that the ensemble is new or restored, so members without data or without logs may vote.
/// @return      the exit status; standard error says what went wrong.
int start_ensemble(const std::vector<testing::ensemble_member>& members, const member_query& query, std::size_t only,
                   const std::string& folder, std::chrono::milliseconds timeout, const std::string& installation,
                   bool is_new);

}  // namespace zkr::cli
