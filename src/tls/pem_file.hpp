#pragma once

#include <optional>
#include <string>

// Reads the files of a TLS setup, and explains the usual mistakes with them.
namespace zkr::tls {

/// Returns the text of a PEM file in the form that OpenSSL reads, whatever its encoding and line endings.
///
/// @return nothing if the file cannot be read or is not PEM. Then `problem` names the cause, and says how to convert the file.
[[nodiscard]] std::optional<std::string> read_pem_file(const std::string& path, std::string& problem);

/// Explains why OpenSSL may not find the certificates in a CA directory. Returns "" if the directory looks right.
[[nodiscard]] std::string check_ca_directory(const std::string& path);

}  // namespace zkr::tls
