#include "server/config/sasl_users.hpp"

#include <fmt/format.h>

#include <optional>

#include "core/ascii.hpp"
#include "core/saved_text.hpp"
#include "core/whole_file.hpp"

namespace zkr::backend {

namespace {

constexpr const char* operation = "read SASL users";

std::string_view trimmed(std::string_view text) { return detail::trim(text, " \t\r"); }

// What stands between the quotes, if nothing but a ';' stands behind them.
std::optional<std::string> password_in(std::string_view text) {
  if (text.empty() || text.front() != '"') return std::nullopt;
  std::string password;
  for (std::size_t i = 1; i < text.size(); ++i) {
    if (text[i] == '"') {
      const std::string_view rest = trimmed(text.substr(i + 1));
      return rest.empty() || rest == ";" ? std::optional(std::move(password)) : std::nullopt;
    }
    if (text[i] == '\\') {
      ++i;
      if (i == text.size() || (text[i] != '"' && text[i] != '\\')) return std::nullopt;
    }
    password.push_back(text[i]);
  }
  return std::nullopt;
}

}  // namespace

result<sasl_secrets> parse_sasl_users(std::string_view saved, std::string_view file_name) {
  const auto decoded = detail::decode_saved(saved);
  if (!decoded) {
    return error(errc::invalid_argument, operation, {}, fmt::format("{}: {}", file_name, decoded.error().detail()));
  }
  std::string_view text = *decoded;
  sasl_secrets found;
  for (int number = 1; !text.empty(); ++number) {
    const std::size_t end = text.find('\n');
    const std::string_view line = trimmed(text.substr(0, end));
    text.remove_prefix(end == std::string_view::npos ? text.size() : end + 1);
    if (line.empty() || line.front() == '#') continue;
    const auto bad = [&](const char* what) {
      return error(errc::invalid_argument, operation, {}, fmt::format("{}:{}: {}", file_name, number, what));
    };
    constexpr std::string_view prefix = "user_";
    const std::size_t equals = line.find('=');
    if (!line.starts_with(prefix) || equals == std::string_view::npos)
      return bad("the line must have the form user_NAME=\"PASSWORD\"");
    const std::string name(trimmed(line.substr(prefix.size(), equals - prefix.size())));
    if (name.empty()) return bad("the user name is empty");
    if (name.find_first_of("@/") != std::string::npos)
      return bad("the user name must not contain '@' or '/', which mark a Kerberos principal");
    const std::optional<std::string> password = password_in(trimmed(line.substr(equals + 1)));
    if (!password) return bad("the password must be in double quotes, followed by nothing but an optional ;");
    if (!found.emplace(name, digest_md5_secret(name, sasl_realm, *password)).second)
      return bad("the user name appears more than once");
  }
  if (found.empty()) {
    return error(errc::invalid_argument, operation, {}, fmt::format("{}: the file defines no users", file_name));
  }
  return found;
}

result<sasl_secrets> read_sasl_users(const std::string& file) {
  const auto text = detail::read_settings_file(file);
  if (!text) return error(text.error().code(), operation, {}, text.error().detail());
  return parse_sasl_users(*text, file);
}

}  // namespace zkr::backend
