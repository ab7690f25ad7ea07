#pragma once

#include <cstddef>

#include "core/files/whole_file.hpp"

// The limits for every file that the tool reads. src/cli/man/zkr.txt lists them.
namespace zkr::cli {

using detail::max_settings_bytes;
/// The limit for a file with a znode's data or with a configuration. It leaves room for the JSON form of a 64 MiB configuration.
inline constexpr std::size_t max_data_bytes = std::size_t{256} << 20U;
/// The limit for one line of a file that is read line by line. Such a file can have any size.
inline constexpr std::size_t max_line_bytes = max_data_bytes;
/// The limit for nested JSON arrays and objects. The JSON library copies and prints values by recursion.
inline constexpr std::size_t max_json_depth = 200;

}  // namespace zkr::cli
