#pragma once

#include "sweep/faults.hpp"

namespace zkr::sweep {

/// What the rows of one recipe share.
struct recipe {
  /// The persistent znodes that may remain, as patterns of fnmatch(3). Their parents may remain too.
  std::vector<std::string> remains = {};
  /// Runs before the operations are prepared.
  std::function<void(scene&)> set_up = {};
  /// Runs before the search for leftovers, for example to work off a queue.
  std::function<void(scene&)> wind_up = {};
};

/// A row of the table.
struct row {
  recipe on;
  operation call;
  /// What the second client does meanwhile. Each is swept separately.
  std::vector<operation> rivals;
};

/// When the rival starts.
enum class timing {
  before,    ///< A moment before the call.
  together,  ///< At the same instant.
  during,    ///< When the fault strikes.
};

/// A fault, and the victim's request at which it strikes.
struct blow {
  const fault* with;
  std::size_t request;  ///< Counted from 1, since the call or since the end of the previous fault.
};

/// One run of a simulation.
struct test_case {
  const row* of;
  const operation* rival;
  timing when;
  std::uint64_t seed;
  std::size_t servers;
  std::vector<blow> blows = {};

  [[nodiscard]] std::string name() const;
};

struct case_result {
  std::optional<failure> failed;
  std::size_t requests = 0;  ///< Of a case without a fault: how many requests the victim has sent.
  std::size_t struck = 0;    ///< How many of the faults have struck.
};

/// @param events If it is not null, it receives a line for everything that happens.
[[nodiscard]] case_result play(const test_case& what, std::string* events = nullptr);

using reporter = std::function<void(const test_case&, const case_result&)>;

/// Plays the cases of a row that have at most one fault and whose names match `pattern`, and passes each to `report`.
void sweep_row(const row& of, std::uint64_t seed, const std::string& pattern, const reporter& report);

/// Does the same for the cases with two faults. Unless `pattern` contains a `+`, it plays only a sample of them.
void sweep_pairs(const row& of, std::uint64_t seed, const std::string& pattern, const reporter& report);

}  // namespace zkr::sweep
