#pragma once

#include "sweep/scene.hpp"

namespace zkr::sweep {

/// A column of the table: something that goes wrong at one request of the victim.
struct fault {
  std::string name;
  /// Runs before the call. It receives the number of requests that are to pass first.
  std::function<void(scene&, std::size_t)> arm = {};
  /// Runs when the request has reached the server, and returns when the fault is over.
  std::function<void(scene&)> strike = {};
  /// The errors that the fault explains, for any operation.
  std::vector<errc> errors = {};
  std::size_t servers = 1;
  /// True if `arm` can end the call before it has sent the request.
  bool may_miss = false;
  /// Patterns for the rows to which the fault applies.
  std::vector<std::string> rows = {"*"};
  /// The errors that the fault explains for the rival.
  std::vector<errc> rival_errors = {};
  /// A pattern for the operations for which `errors` count. The others have to get over the fault.
  std::string may_fail = "*";
};

[[nodiscard]] const std::vector<fault>& all_faults();

}  // namespace zkr::sweep
