#pragma once

namespace zkr::cli {

/// Runs the program `zkr`. @return its exit status.
int run_tool(int argc, char** argv);

}  // namespace zkr::cli
