#pragma once

#include "cli/inspect/ensemble_survey.hpp"

// Servers keep their roles while their disks hang, so only a write shows that an ensemble works.
namespace zkr::cli {

/// Tests whether the ensemble commits writes, by opening a session and sending a transaction that changes nothing. If that
/// fails on one server and the zxid has not advanced, tries all members at once. After a second failure, sets
/// `survey.writes_stall` or `survey.write_problem`.
///
/// It does nothing if the survey has found no quorum. It advances the zxid, so compare the servers' data first.
void probe_writes(const connection_settings& with, ensemble_survey& survey);

/// Whether requests are waiting on a server, or sessions do not open. Frequent commands call probe_writes() only in that
/// case.
[[nodiscard]] bool writes_may_stall(const ensemble_survey& survey);

}  // namespace zkr::cli
