#pragma once

#include "cli/supervisor/kill_policy.hpp"
#include "cli/supervisor/supervisor.hpp"

// The names under which guardian_test.cpp and warden_test.cpp know the classes that they test.
namespace zkr::cli {

using guardian = supervisor;

struct warden : kill_policy {
  using kill_policy::kill_policy;
  using group_empty = all_exited;
};

}  // namespace zkr::cli
