#pragma once

/// @file
/// The version of these headers.

/// The major version. CMakeLists.txt reads the version from this file, and scripts/release updates it.
#define ZKRECIPES_VERSION_MAJOR 0
/// The minor version.
#define ZKRECIPES_VERSION_MINOR 9
/// The patch version.
#define ZKRECIPES_VERSION_PATCH 0

/// The version as one number, 10000 * major + 100 * minor + patch, for comparisons in the preprocessor. Version 0.2.0
/// is 200.
#define ZKRECIPES_VERSION (10000 * ZKRECIPES_VERSION_MAJOR + 100 * ZKRECIPES_VERSION_MINOR + ZKRECIPES_VERSION_PATCH)
