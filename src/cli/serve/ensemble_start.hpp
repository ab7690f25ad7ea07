#pragma once

#include <chrono>
#include <cstddef>
#include <string>
#include <vector>

#include "cli/serve/member_query.hpp"
#include "ensemble/ensemble_member.hpp"

namespace zkr::cli {

/// Starts the members in `folder`, those with data first. If a quorum can be reached, it waits until all running
/// members are serving. It recreates the directory of a member if that is missing.
///
/// Members without data never form a quorum while others have data, and never decide an election that the members with
/// data can decide. Otherwise they might elect a leader that lacks committed writes, and the other members would
/// discard those writes. If there are voters on other hosts, a member without data does not vote at all; see
/// `ensemble_member::needs_data_to_vote`.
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
