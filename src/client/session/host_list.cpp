#include "client/session/host_list.hpp"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "core/ascii.hpp"

namespace zkr::detail {
namespace {

constexpr std::string_view blanks = " \t\r\n";

std::string_view without_blanks(std::string_view text) noexcept { return trim(text, blanks); }

struct server_entry {
  std::string_view server;
  std::string_view chroot;
};

std::vector<server_entry> entries_of(std::string_view list) {
  std::vector<server_entry> all;
  for (std::size_t start = 0; start < list.size();) {  // so a comma at the end begins no entry
    const auto comma = std::min(list.find(',', start), list.size());
    const auto entry = without_blanks(list.substr(start, comma - start));
    const auto slash = std::min(entry.find('/'), entry.size());
    all.push_back({without_blanks(entry.substr(0, slash)), entry.substr(slash)});
    start = comma + 1;
  }
  return all;
}

error refused(const char* why) {
  return error(errc::invalid_argument, "client_options", {}, std::string("hosts: ") + why);
}

/// Returns `text` in lower case. Each percent-encoded ':', '=', '?' or '&' is decoded, and keeps its length through a
/// padding of two '~' before it.
std::string with_plain_delimiters(std::string_view text) {
  std::string plain = ascii_lower(text);
  constexpr std::pair<const char*, const char*> escapes[] = {
      {"%3a", "~~:"}, {"%3d", "~~="}, {"%3f", "~~?"}, {"%26", "~~&"}};
  for (const auto& [encoded, decoded] : escapes) {
    for (auto at = plain.find(encoded); at != std::string::npos; at = plain.find(encoded, at))
      plain.replace(at, 3, decoded);
  }
  return plain;
}

/// Finds the first `auth=`, `login_password=`, `digest:USER:` or the like. The secret may contain any character, so it
/// ends only with the text. A name that follows a '/' belongs to a path.
/// @param is_certain  Leaves out what a harmless path may contain too, such as `auth=none` or `password_policy=1`.
std::optional<secret_text> find_secret_option(std::string_view text, bool is_certain) {
  constexpr std::string_view delimiters = "?&;#,=: \"'";
  const std::string plain = with_plain_delimiters(text);
  for (std::size_t start = 0, end = 0; (end = plain.find_first_of(delimiters, start)) != std::string::npos;
       start = end + 1) {
    const auto name = trim(std::string_view(plain).substr(start, end - start), "~");
    if (name.find('/') != std::string_view::npos) continue;
    const bool names_password = name.ends_with("password") || name == "passwd" || name == "pass" || name == "pwd";
    const bool names_identity = name.ends_with("auth") || name.starts_with("login") || name == "digest";
    const bool has_pair = plain.find(':', end) < plain.find('&', end);
    const bool is_secret_name = names_password || (names_identity && (has_pair || !is_certain)) ||
                                (!is_certain && name.find("passw") != std::string_view::npos);
    auto last = std::string::npos;
    if (plain[end] == '=' && is_secret_name) last = end;
    if (plain[end] == ':' && name == "digest") last = plain.find(':', end + 1);
    if (last != std::string::npos) return secret_text{text.substr(start, last + 1 - start), text.substr(last + 1)};
  }
  return std::nullopt;
}

std::optional<secret_text> find_password_before_host(std::string_view text) {
  const auto at = text.rfind('@');
  if (at == std::string_view::npos || text.starts_with('/')) return std::nullopt;
  auto colon = text.find(':');
  if (colon < at && text.substr(colon).starts_with(":/")) colon = text.find(':', colon + 1);  // a scheme
  if (colon > at) return std::nullopt;
  const auto password = text.substr(colon + 1, at - colon - 1);
  // As in h:2181/a@b, where the '@' is a part of the chroot.
  const auto port_end = password.find_first_not_of("0123456789");
  if (port_end != 0 && port_end != std::string_view::npos && password.find('/') != std::string_view::npos &&
      (password[port_end] == '/' || password[port_end] == ','))
    return std::nullopt;
  return secret_text{text.substr(colon, 1), password};
}

}  // namespace

bool has_secret_option(std::string_view text) { return find_secret_option(text, true).has_value(); }

std::vector<secret_text> find_secrets(std::string_view text) {
  std::vector<secret_text> found;
  if (const auto option = find_secret_option(text, false)) {
    found.push_back(*option);
    text.remove_suffix(option->secret.size());
  }
  if (const auto password = find_password_before_host(text)) found.push_back(*password);
  return found;
}

result<host_list> read_hosts(const client_options& options) {
  const auto text = without_blanks(options.hosts);
  const auto slash = std::min(text.find('/'), text.size());
  if (text.empty() || slash == 0) return refused("must list at least one server");
  if (text.substr(slash - 1).starts_with("://")) {
    return refused("must not be a URI; write h1:2181,h2:2181/app, or pass a zk:// URI to client_options::from_uri");
  }
  // They would otherwise become a part of the chroot, which messages quote and which the client may create.
  if (has_secret_option(text.substr(std::min(text.find_first_of("/?&"), text.size())))) {
    return refused("must not contain credentials; put them after the '?' of a URI, as in zk://h1:2181/app?auth=...");
  }
  host_list list;
  const auto all = entries_of(text);
  const bool agree =
      std::all_of(all.begin(), all.end(), [&](const auto& one) { return one.chroot == all.front().chroot; });
  list.chroot = agree ? all.front().chroot : text.substr(slash);  // the first slash ends the list
  for (const auto& one : agree ? all : entries_of(text.substr(0, slash))) {
    if (!list.servers.empty()) list.servers += ',';
    list.servers += one.server;
  }
  if (list.servers.find_first_of("; ") != std::string::npos) {
    return refused("separate the servers with ',', as in h1:2181,h2:2181/app");
  }
  // A node's name may have such characters too. It is taken for one where no server can be meant, and it has to be there.
  if (const auto odd = list.chroot.find_first_of(",; "); odd != std::string::npos) {
    if (options.chroot == missing_chroot::create || list.chroot.find(':', odd) != std::string::npos) {
      return refused("write the chroot only once, after the last server, as in h1:2181,h2:2181/app");
    }
  }
  if (list.chroot == "/") list.chroot.clear();
  return list;
}

void settle(client_options& options) {
  if (const auto list = read_hosts(options)) options.hosts = list->servers + list->chroot;
  constexpr duration longest = std::chrono::years(100);
  options.operation_timeout = std::min(options.operation_timeout, longest);
  options.close_timeout = std::min(options.close_timeout, longest);
  for (auto* const one : {&options.handshake_timeout, &options.loss_timeout, &options.tick_time,
                          &options.follower_timeout, &options.lease_margin, &options.warn_before}) {
    if (*one) *one = std::min(**one, longest);
  }
}

}  // namespace zkr::detail
