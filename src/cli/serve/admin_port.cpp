#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "cli/common/http.hpp"
#include "cli/serve/server_ports.hpp"
#include "server/requests/revealing_words.hpp"

namespace zkr::cli {
namespace {

/// Whether a command's reply names znodes or sessions.
bool is_revealing(std::string_view name) {
  return std::ranges::count(backend::revealing_words, name) != 0 || name == "connections" || name == "watches" ||
         name == "watches_by_path";
}

struct admin_port {
  admin_port(server& of, backend::admin_settings options, std::string configured, std::function<bool()> sasl)
      : zookeeper(of),
        where(std::move(options)),
        configuration(std::move(configured)),
        requires_sasl(std::move(sasl)) {}

  http_answer answer(const http_request& from) {
    const std::string& root = where.command_url;
    const std::string name = command_of(from);
    if (from.method == "POST" && is_restore(name)) return restore(from);
    if (from.method == "GET" && (name == "snapshot" || name == "snap")) return snapshot(from);
    if (from.method != "GET" && from.method != "HEAD") return refuse(405, "method not allowed; use GET");
    if (from.path == "/metrics") return {.type = "text/plain; version=0.0.4", .body = zookeeper.metrics()};
    if (from.path == root || from.path == root + "/") return {.type = "text/html", .body = list()};
    if (name.empty()) {
      return refuse(404, fmt::format("not found; this port serves {} and /metrics", root));
    }
    if (is_revealing(name) && requires_sasl()) {
      if (auto refused = refusal(from, name)) return *std::move(refused);
    }
    return {.body = command(name, from)};
  }

  // Returns the name of the command in the request's path, or "" if there is none.
  std::string command_of(const http_request& from) const {
    const std::string before = where.command_url + "/";
    return from.path.starts_with(before) ? from.path.substr(before.size()) : std::string();
  }
  static bool is_restore(const std::string& name) { return name == "restore" || name == "rest"; }

  // Returns an error response unless `command` is enabled and the caller is the superuser. The messages start like
  // Apache's.
  std::optional<http_answer> refusal(const http_request& from, const std::string& command) const {
    const auto refused = [&command](int status, const char* why) {
      http_answer made = say(nlohmann::ordered_json{{"command", command}, {"error", why}});
      made.status = status;
      return made;
    };
    if (command == "snapshot" && !where.allows_snapshot) return refused(503, "admin.snapshot.enabled is false");
    if (command == "restore" && !where.allows_restore) return refused(503, "admin.restore.enabled is false");
    if (from.authorization.empty()) return refused(401, "Auth info is missing for the command");
    switch (zookeeper.may_do_all(from.authorization, from.address)) {
      case errc::ok: return std::nullopt;
      case errc::no_auth: return refused(403, "Not authorized; the caller must be the superuser (--super-digest)");
      default: return refused(401, "Not authenticated");
    }
  }

  std::optional<http_answer> refusal_of_large(const http_request& from) const {
    if (is_restore(command_of(from))) return refusal(from, "restore");
    return refuse(413, "the request body is too large");
  }

  http_answer snapshot(const http_request& from) const {
    if (auto refused = refusal(from, "snapshot")) return *std::move(refused);
    // The snapshot includes this zxid, and possibly later ones.
    const std::int64_t zxid = zookeeper.statistics().last_zxid;
    http_answer made{.type = "application/octet-stream", .body = zookeeper.snapshot()};
    made.headers["last_zxid"] = fmt::format("{:#x}", zxid);
    made.headers["snapshot_size"] = std::to_string(made.body.size());
    return made;
  }

  http_answer restore(const http_request& from) {
    if (auto refused = refusal(from, "restore")) return *std::move(refused);
    const auto zxid = zookeeper.restore(from.body);
    if (!zxid) return refuse(400, zxid.error().message());
    return say(nlohmann::ordered_json{{"last_zxid", *zxid}, {"command", "restore"}, {"error", nullptr}});
  }

  std::string command(const std::string& name, const http_request& from) {
    if (name != "initial_configuration" && name != "icfg") return zookeeper.admin(name, from.parameters);
    return nlohmann::ordered_json{
               {"initial_configuration", configuration}, {"command", "initial_configuration"}, {"error", nullptr}}
               .dump(2, ' ', false, nlohmann::json::error_handler_t::replace) +
           "\n";
  }

  // Returns the same list of commands as Apache's index page.
  std::string list() const {
    std::string page;
    for (const std::string& name : server::admin_commands()) {
      page += fmt::format("<a href=\"{0}/{1}\">{1}</a>\n<br/>\n", where.command_url, name);
    }
    return page;
  }

  server& zookeeper;
  const backend::admin_settings where;
  const std::string configuration;
  const std::function<bool()> requires_sasl;
  std::unique_ptr<http_server> http;
};

}  // namespace

result<server_port> open_admin_port(server& of, const backend::admin_settings& where, std::string configuration,
                                    std::function<bool()> requires_sasl) {
  auto state = std::make_shared<admin_port>(of, where, std::move(configuration), std::move(requires_sasl));
  auto http = open_http(
      where.address, where.port, [at = state.get()](const http_request& from) { return at->answer(from); },
      [at = state.get()](const http_request& from) { return at->refusal_of_large(from); });
  if (!http) return http.error();
  state->http = *std::move(http);
  const auto host = where.address.find(':') == std::string::npos ? where.address : '[' + where.address + ']';
  return server_port{state,
                     fmt::format("administration on http://{}:{}{}\n", host, state->http->port(), where.command_url)};
}

}  // namespace zkr::cli
