#pragma once

/// @file
/// Stops a compilation with a standard older than C++20. The other headers include this one.

#if __cplusplus < 202002L
#error "zkrecipes needs C++20: compile with -std=c++20 or later"
// A compiler continues after #error and prints hundreds of further errors, but it stops at a missing header.
#include <zkrecipes_needs_a_newer_standard>
#endif
