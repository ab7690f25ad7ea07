#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "zkrecipes/result.hpp"

// Reads whole files, up to a size limit, and writes them. Each error::detail() is a complete message that names the file.
namespace zkr::detail {

/// The limit for files of settings, such as zoo.cfg, a list of users or a password file.
inline constexpr std::size_t max_settings_bytes = std::size_t{16} << 20U;

/// Reads from an open descriptor until its end. A regular file that is too large is rejected before it is read.
/// @param name  the name of the file in messages.
/// @par Errors  io_error, too_large.
[[nodiscard]] result<std::string> read_to_end(int file, const std::string& name, std::size_t max_bytes);

/// Opens the file and calls `read_to_end`.
[[nodiscard]] result<std::string> read_whole_file(const std::string& path, std::size_t max_bytes = max_settings_bytes);

/// Writes all bytes to a blocking descriptor. If it returns false, `errno` has the reason. It is async-signal-safe.
bool write_all(int file, std::string_view bytes) noexcept;

/// Reads a file of settings and decodes it with `decode_saved`.
/// @par Errors  io_error, too_large, invalid_argument.
[[nodiscard]] result<std::string> read_settings_file(const std::string& path);

/// Returns the error for a failed system call on the file, using `errno`.
[[nodiscard]] error cannot_read(const std::string& name);

}  // namespace zkr::detail
