#include "cli/common/text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "cli/common/acl_text.hpp"
#include "client/session/host_list.hpp"
#include "core/saved_text.hpp"

namespace zkr::cli {
namespace {

/// Escapes invalid UTF-8 and control characters. A control character stays unescaped if `is_kept` returns true for the rest
/// of the text, starting at that character.
template <typename Predicate>
std::string escape_controls(std::string_view text, Predicate is_kept) {
  std::string safe;
  safe.reserve(text.size());
  while (!text.empty()) {
    const auto first = static_cast<unsigned char>(text.front());
    const std::size_t bytes = detail::utf8_character_bytes(text);
    const bool is_control =
        first < 0x20 || first == 0x7F || (bytes == 2 && first == 0xC2 && static_cast<unsigned char>(text[1]) < 0xA0);
    if (bytes == 0 || (is_control && !is_kept(text))) {
      safe += fmt::format("\\x{:02x}", first);
      text.remove_prefix(1);
    } else {
      safe += text.substr(0, bytes);
      text.remove_prefix(bytes);
    }
  }
  return safe;
}

struct hidden_secret {
  std::string text;
  std::string replacement;
};

std::vector<hidden_secret>& hidden_secrets() {
  static std::vector<hidden_secret> all;
  return all;
}

/// Whether the word is an ACL entry, such as digest:ann:HASH:r, which has no password to hide. Parsing alone does not prove
/// that, because the credentials digest:ann:PASSWORD also parse as an entry if the password looks like permissions.
bool is_acl_entry(std::string_view word) {
  if (word.starts_with("sasl:") || word.starts_with("x509:")) return true;
  const auto entry = parse_acl(word);
  return entry && entry->perms != 0 && entry->scheme == "digest" && entry->id.find(':') != std::string::npos;
}

/// Whether the word has the form of credentials, of USER:PASSWORD@HOST, or of a connection string with options.
bool may_have_password(std::string_view word) {
  const auto has = [word](std::string_view part) { return word.find(part) != std::string_view::npos; };
  const auto has_in_order = [word](char first, char second) {
    return word.find(second, word.find(first)) != std::string_view::npos;
  };
  return has("digest:") || has("digest%") || has_in_order(':', '@') || (has_in_order('?', '=') && !has(" ")) ||
         detail::has_secret_option(word);
}

}  // namespace

void hide_secrets_of(std::string_view word) {
  if (word.starts_with('/') || !may_have_password(word) || is_acl_entry(word)) return;
  if (client_options{.hosts = std::string(word)}.validate().has_value()) return;
  hidden_secrets().push_back({printable(word), printable(word.substr(0, word.find_first_of(":?&=%") + 1)) + "***"});
}

void hide_password_after_user(std::string_view word) {
  const auto colon = word.find(':');
  if (colon == std::string_view::npos || colon + 1 == word.size()) return;
  hidden_secrets().push_back({printable(word), printable(word.substr(0, colon)) + ":***"});
}

std::string without_secrets(std::string message) {
  for (const auto& [text, replacement] : hidden_secrets()) {
    for (auto at = message.find(text); at != std::string::npos; at = message.find(text, at + replacement.size()))
      message.replace(at, text.size(), replacement);
  }
  return message;
}

std::string printable(std::string_view text) {
  return escape_controls(text, [](std::string_view) { return false; });
}

std::string printable_lines(std::string_view text) {
  return escape_controls(text, [](std::string_view rest) {
    return rest.front() == '\n' || rest.front() == '\t' || rest.starts_with("\r\n");
  });
}

std::string counted(std::size_t count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

std::string rough_duration(std::int64_t milliseconds) {
  const auto seconds = std::max<std::int64_t>(milliseconds, 0) / 1000;
  if (seconds < 120) return fmt::format("{}s", seconds);
  if (seconds < 7'200) return fmt::format("{}m", seconds / 60);
  return seconds < 172'800 ? fmt::format("{}h", seconds / 3'600) : fmt::format("{}d", seconds / 86'400);
}

}  // namespace zkr::cli
