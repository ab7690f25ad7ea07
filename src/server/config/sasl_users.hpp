#pragma once

#include <string>
#include <string_view>

#include "server/requests/digest_md5.hpp"
#include "zkrecipes/result.hpp"

namespace zkr::backend {

/// Parses users and passwords from lines `user_NAME="PASSWORD"`, as in the Server section of Apache's jaas.conf. A
/// trailing ';' is optional. A backslash escapes a quote or a backslash. Empty lines and lines that begin with '#' are
/// skipped. Names with '@' or '/' are rejected, because Apache splits them as Kerberos principals. The text can also be
/// a whole JAAS file.
///
/// The error (invalid_argument) gives the line number, but never the line's content.
[[nodiscard]] result<sasl_secrets> parse_sasl_users(std::string_view text, std::string_view file_name);

/// Like `parse_sasl_users`, but reads a file. Fails with io_error if the file cannot be read.
[[nodiscard]] result<sasl_secrets> read_sasl_users(const std::string& file);

}  // namespace zkr::backend
