#include "server/config/sasl_users.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <vector>

#include "core/ascii.hpp"
#include "core/files/whole_file.hpp"
#include "core/saved_text.hpp"

namespace zkr::backend {

namespace {

constexpr const char* operation = "read SASL users";

std::string_view trimmed(std::string_view text) { return detail::trim(text, " \t\r"); }

// Returns the unescaped text between the quotes. Only a ';' may follow the closing quote.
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

/// The text of one user, and the number of its line.
struct user_entry {
  int line;
  std::string text;
};

std::vector<user_entry> user_lines(std::string_view text) {
  std::vector<user_entry> found;
  for (int number = 1; !text.empty(); ++number) {
    const std::size_t end = text.find('\n');
    const std::string_view line = trimmed(text.substr(0, end));
    text.remove_prefix(end == std::string_view::npos ? text.size() : end + 1);
    if (!line.empty() && line.front() != '#') found.push_back({number, std::string(line)});
  }
  return found;
}

/// Splits a JAAS file into words, quoted strings and punctuation.
class jaas_tokens {
 public:
  explicit jaas_tokens(std::string_view text) : rest_(text) {}

  /// Returns "" at the end.
  std::string_view next() {
    for (;;) {
      take(rest_.find_first_not_of(" \t\r\n"));
      if (rest_.starts_with("//") || rest_.starts_with('#')) {
        take(rest_.find('\n'));
      } else if (rest_.starts_with("/*")) {
        take(rest_.find("*/", 2));
        take(2);
      } else {
        break;
      }
    }
    if (!rest_.starts_with('"')) return take(std::max<std::size_t>(rest_.find_first_of(" \t\r\n{};=\"/"), 1));
    std::size_t end = 1;
    while (end < rest_.size() && rest_[end] != '"' && rest_[end] != '\n') end += rest_[end] == '\\' ? 2 : 1;
    return take(end + 1);
  }
  [[nodiscard]] int line() const { return line_; }

 private:
  std::string_view take(std::size_t bytes) {
    const auto taken = rest_.substr(0, bytes);
    rest_.remove_prefix(taken.size());
    line_ += static_cast<int>(std::count(taken.begin(), taken.end(), '\n'));
    return taken;
  }

  std::string_view rest_;
  int line_ = 1;
};

/// Returns the users of the section Server, or nothing if the text does not begin with a section. The users of other
/// sections, such as QuorumServer, are not clients.
std::optional<std::vector<user_entry>> jaas_users(std::string_view text) {
  jaas_tokens tokens(text);
  auto section = tokens.next();
  auto token = tokens.next();
  if (token != "{") return std::nullopt;
  std::vector<user_entry> found;
  for (auto previous = section; !token.empty(); previous = token, token = tokens.next()) {
    if (token == "{") section = previous;
    if (token == "}") section = {};
    if (section != "Server" || previous == "=" || !token.starts_with("user_")) continue;
    user_entry user{tokens.line(), std::string(token)};
    user.text += tokens.next();  // the equals sign
    user.text += tokens.next();
    found.push_back(std::move(user));
  }
  return found;
}

}  // namespace

result<sasl_secrets> parse_sasl_users(std::string_view saved, std::string_view file_name) {
  const auto decoded = detail::decode_saved(saved);
  if (!decoded) {
    return error(errc::invalid_argument, operation, {}, fmt::format("{}: {}", file_name, decoded.error().detail()));
  }
  const auto of_jaas = jaas_users(*decoded);
  sasl_secrets found;
  for (const user_entry& entry : of_jaas ? *of_jaas : user_lines(*decoded)) {
    const std::string_view line = entry.text;
    const auto bad = [&](const char* what) {
      return error(errc::invalid_argument, operation, {}, fmt::format("{}:{}: {}", file_name, entry.line, what));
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
    if (of_jaas && password->find("${") != std::string::npos)
      return bad("the password refers to a Java property; write the password itself");
    if (!found.emplace(name, digest_md5_secret(name, sasl_realm, *password)).second)
      return bad("the user name appears more than once");
  }
  if (found.empty()) {
    return error(errc::invalid_argument, operation, {},
                 fmt::format("{}: the file defines no users{}", file_name,
                             of_jaas ? "; add user_NAME=\"PASSWORD\" to its section Server" : ""));
  }
  return found;
}

result<sasl_secrets> read_sasl_users(const std::string& file) {
  const auto text = detail::read_settings_file(file);
  if (!text) return error(text.error().code(), operation, {}, text.error().detail());
  return parse_sasl_users(*text, file);
}

}  // namespace zkr::backend
