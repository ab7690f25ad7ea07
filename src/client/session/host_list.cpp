#include "client/session/host_list.hpp"

#include <algorithm>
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
  for (std::size_t start = 0; start < list.size();) {  // A trailing comma starts no entry.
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

}  // namespace

bool has_secret_option(std::string_view text) {
  constexpr std::string_view separators = "?&;#, ";
  for (auto at = text.find_first_of(separators); at != std::string_view::npos;
       at = text.find_first_of(separators, at + 1)) {
    const auto option = text.substr(at + 1, text.find('&', at + 1) - at - 1);
    const auto name = ascii_lower(option.substr(0, option.find_first_of("=/")));
    if (!option.substr(name.size()).starts_with('=')) continue;
    if (name.ends_with("password") || (name == "auth" && option.find(':') != std::string_view::npos)) return true;
  }
  return false;
}

result<host_list> read_hosts(const client_options& options) {
  const auto text = without_blanks(options.hosts);
  const auto slash = std::min(text.find('/'), text.size());
  if (text.empty() || slash == 0) return refused("must list at least one server");
  if (text.substr(slash - 1).starts_with("://")) {
    return refused("must not be a URI; write h1:2181,h2:2181/app, or pass a zk:// URI to client_options::from_uri");
  }
  // Reject URI options. They would become part of the chroot, so any credentials in them could appear in messages, or
  // in the name of a znode that the client creates.
  if (text.find('?') != std::string_view::npos) {
    return refused("must not contain '?'; if options follow it, zk:// is missing, as in zk://h1:2181/app?NAME=VALUE");
  }
  if (has_secret_option(text)) {
    return refused("must not contain credentials; put them after the '?' of a URI, as in zk://h1:2181/app?auth=...");
  }
  host_list list;
  const auto all = entries_of(text);
  const bool agree =
      std::all_of(all.begin(), all.end(), [&](const auto& one) { return one.chroot == all.front().chroot; });
  // Unless all servers have the same chroot, everything from the first slash on is the chroot.
  list.chroot = agree ? all.front().chroot : text.substr(slash);
  for (const auto& one : agree ? all : entries_of(text.substr(0, slash))) {
    if (!list.servers.empty()) list.servers += ',';
    list.servers += one.server;
  }
  if (list.servers.find_first_of("; ") != std::string::npos) {
    return refused("separate the servers with ',', as in h1:2181,h2:2181/app");
  }
  // A ',', ';' or space is valid in a znode's name, but in a chroot it may indicate a misplaced server list. Reject such a
  // chroot if a ':' follows the character, or if the client would create the chroot.
  if (const auto odd = list.chroot.find_first_of(",; "); odd != std::string::npos) {
    if (options.chroot == missing_chroot::create || list.chroot.find(':', odd) != std::string::npos) {
      return refused("write the chroot only once, after the last server, as in h1:2181,h2:2181/app");
    }
  }
  if (list.chroot == "/") list.chroot.clear();
  return list;
}

void normalize(client_options& options) {
  if (const auto list = read_hosts(options)) options.hosts = list->servers + list->chroot;
  constexpr duration longest = std::chrono::years(100);
  options.operation_timeout = std::min(options.operation_timeout, longest);
  options.close_timeout = std::min(options.close_timeout, longest);
  for (auto* const one : {&options.handshake_timeout, &options.loss_timeout, &options.tick_time, &options.lease_margin,
                          &options.warn_before}) {
    if (*one) *one = std::min(**one, longest);
  }
}

}  // namespace zkr::detail
