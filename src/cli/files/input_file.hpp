#pragma once

#include <cstddef>
#include <string>

#include "cli/files/limits.hpp"
#include "core/descriptor.hpp"
#include "zkrecipes/result.hpp"

// Reads the files that users name. The name "-" means standard input. The detail of each error is a whole message that
// names the file; pass it through `printable` before you print it.
namespace zkr::cli {

/// Returns the name of a file for messages.
[[nodiscard]] std::string input_name(const std::string& name);

/// Records that the tool was started with standard input closed. `open_input` then refuses to read standard input, although
/// main() has reopened descriptor 0 on /dev/null.
void note_closed_stdin() noexcept;

/// Whether another process writes the file's content, through a pipe or a socket.
[[nodiscard]] bool is_piped(const std::string& name) noexcept;

[[nodiscard]] result<detail::descriptor> open_input(const std::string& name);

/// Returns the exact bytes of a file, up to `max_data_bytes`.
[[nodiscard]] result<std::string> read_bytes(const std::string& name);

/// Returns the text of a file as UTF-8, with every line ending converted to a line feed. See `detail::decode_saved`.
[[nodiscard]] result<std::string> read_text(const std::string& name, std::size_t max_bytes = max_settings_bytes);

}  // namespace zkr::cli
