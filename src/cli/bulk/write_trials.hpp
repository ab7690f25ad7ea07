#pragma once

#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "zkrecipes/operations.hpp"

// Finds out what this client may do, with transactions that always fail. The server thus evaluates each ACL with all
// of its schemes and superusers, and changes nothing. Each trial costs the servers a write.
namespace zkr::cli {

/// Returns a transaction that tests the DELETE permission and always fails: it deletes the znode and then checks that it
/// exists. A server checks the permission before it checks for children.
[[nodiscard]] transaction deletion_trial(std::string_view path);

/// Whether the server has denied one of the first `operations` operations of a trial.
[[nodiscard]] inline bool is_denial(const error& why, std::size_t operations = 1) {
  return why.code() == errc::no_auth && why.failed_operation().value_or(operations) < operations;
}

/// Sends the trials with the numbers 0 to `count` - 1, and returns the error of each. It retries after a lost reply.
/// @param timeout  See request_window.
/// @par Errors  timed_out: the server has stopped responding.
[[nodiscard]] result<std::vector<error>> run_trials(operations on, std::optional<duration> timeout, std::size_t count,
                                                    const std::function<transaction(std::size_t)>& trial);

}  // namespace zkr::cli
