#include "cli/transfer/location.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <random>

#include "cli/common/text.hpp"
#include "cli/trees/node_line.hpp"
#include "client/session/host_list.hpp"
#include "transport/resolver.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::cli {
namespace {

/// Turns a path from the real root into a path relative to the chroot.
std::string seen_by(const tree_end& from, const std::string& whole) {
  const std::string path = whole.substr(from.chroot.size());
  return path.empty() ? "/" : path;
}

/// Returns false if the path certainly names different znodes at the two ends.
result<bool> may_be_shared(tree_end& one, tree_end& other, const std::string& whole) {
  for (tree_end* end : {&one, &other}) {
    if (const auto synced = end->with.sync(); !synced) return synced.error();
  }
  const auto here = one.with.exists(seen_by(one, whole));
  const auto there = other.with.exists(seen_by(other, whole));
  for (const auto* answer : {&here, &there}) {
    if (!*answer && answer->error().code() == errc::no_node) return false;
    if (!*answer && answer->error().code() != errc::no_auth) return answer->error();
  }
  return !here || !there || (here->czxid == there->czxid && here->ctime == there->ctime);
}

/// Returns whether a znode that `writer` creates is visible to `reader`.
result<bool> sees_probe(client& writer, client& reader) {
  std::random_device random;
  const auto path = fmt::format("/zookeeper/zkr-{:08x}{:08x}", random(), random());
  if (const auto made = writer.create(path, {}, {.mode = create_mode::ephemeral}); !made) return made.error();
  if (const auto synced = reader.sync(path); !synced) return synced.error();
  const auto found = reader.exists(path);
  if (!found && found.error().code() != errc::no_node) return found.error();
  // The probe znode is ephemeral, so its absence at the reader proves nothing unless the writer still sees it.
  if (const auto still = writer.exists(path); !still) return still.error();
  return found.has_value();
}

result<bool> is_one_ensemble(const tree_end& one, const tree_end& other) {
  auto here = connect_without_chroot(one);
  if (!here) return std::move(here).error();
  auto there = connect_without_chroot(other);
  if (!there) return std::move(there).error();
  auto seen = sees_probe(*there, *here);
  return !seen.has_value() && seen.error().code() == errc::no_auth ? sees_probe(*here, *there) : seen;
}

}  // namespace

result<location> parse_location(const std::string& text) {
  const auto wrong = [](std::string what) { return error(errc::invalid_argument, {}, {}, std::move(what)); };
  // A text that is rejected here may contain a password, so the errors do not quote it.
  if (!text.starts_with('/') && (text.find('?') != std::string::npos || detail::has_secret_option(text) ||
                                 text.substr(std::min(text.find(':'), text.size())).starts_with("://"))) {
    return wrong(
        "HOSTS/PATH must not contain credentials or '?', and cannot be a URI; give credentials with options such as "
        "--source-auth or --target-auth");
  }
  const auto slash = text.find('/');
  if (slash == std::string::npos) {
    return wrong(fmt::format("'{}' must be a PATH that starts with '/', or HOSTS/PATH", text));
  }
  location found{text.substr(0, slash), text.substr(slash)};
  if (!found.servers.empty()) {
    if (const auto good = client_options{.hosts = found.servers}.validate(); !good) return wrong(good.error().detail());
  }
  if (const auto good = check_path(found.path); !good) return wrong(good.error().message());
  return found;
}

bool is_on_servers(const location& which, const connection_settings& global) {
  if (which.servers.empty()) return true;
  const auto own = transport::parse_hosts(which.servers);
  const auto known = transport::parse_hosts(std::string_view(global.servers).substr(0, global.servers.find('/')));
  return own && known &&
         std::ranges::all_of(*own, [&known](const auto& one) { return std::ranges::count(*known, one) > 0; });
}

std::optional<tree_end> connect_end(const location& which, connection_settings settings) {
  if (!which.servers.empty()) settings.servers = which.servers;
  auto outcome = connect_without_size_limit(settings);
  auto& connected = outcome.client;
  if (!connected && which.servers.empty()) {
    print_connect_error(outcome, settings);
  } else if (!connected && connected.error().code() == errc::auth_failed) {
    print_message("cannot connect to {}: {}; {}", printable(which.servers), printable(connected.error().message()),
                  permission_advice());
  } else if (!connected) {
    print_message("cannot connect to the servers of {}{}: {}; if you meant a path on --servers, start it with '/'",
                  printable(which.servers), printable(which.path), printable(connected.error().message()));
  }
  if (!connected) return std::nullopt;
  operations session = connected->pinned();
  tree_end end{*std::move(connected), std::move(session), {}, settings.servers, {}, which.path};
  if (const auto hosts = detail::read_hosts({.hosts = settings.servers})) {
    end.servers = hosts->servers;
    end.chroot = hosts->chroot;
  }
  end.settings = std::move(settings);
  return end;
}

result<client> connect_without_chroot(const tree_end& end) {
  connection_settings settings = end.settings;
  settings.servers = end.servers;
  return connect_without_size_limit(settings).client;
}

result<bool> ends_overlap(tree_end& one, tree_end& other) {
  const std::string here = one.whole_path();
  const std::string there = other.whole_path();
  if (!is_at_or_below(here, there) && !is_at_or_below(there, here)) return false;
  if (one.servers == other.servers) return true;
  // Choose a znode that both clients can see and compare: the higher of the two paths, or a chroot if that lies deeper.
  std::string shared = here.size() < there.size() ? here : there;
  for (const std::string* chroot : {&one.chroot, &other.chroot}) {
    if (chroot->size() > shared.size()) shared = *chroot;
  }
  auto is_one = may_be_shared(one, other, shared);
  if (is_one.has_value() && *is_one) is_one = is_one_ensemble(one, other);
  return is_one;
}

}  // namespace zkr::cli
