#include "ensemble/lost_member.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "server/config/properties.hpp"

namespace zkr::testing {
namespace {

namespace fs = std::filesystem;

const detail::published_server* server_line(const member_config& config, std::size_t number) {
  return config.quorum.find(static_cast<std::int64_t>(number));
}

/// Derives the port setting `key` of server `number` from the ports of the `known` servers. The servers on one host usually
/// have consecutive ports. Returns nothing if the known ports are not consecutive.
std::optional<std::string> consecutive_port(const member_configs& known, std::string_view key, std::size_t number) {
  std::optional<long> base;
  for (const auto& [other, config] : known) {
    long port = config.port(key);
    const auto* line = server_line(config, other);
    if (port == 0 && key == "clientPort" && line != nullptr && line->client) port = line->client->port;
    if (port == 0) continue;
    const long start = port - static_cast<long>(other);
    if (base.value_or(start) != start) return std::nullopt;
    base = start;
  }
  if (!base) return std::nullopt;
  return std::to_string(*base + static_cast<long>(number));
}

/// Replaces the leading directory `from` of the path `place` with `to`. Returns nothing if `place` is not in `from`.
std::optional<std::string> moved(const fs::path& place, const fs::path& from, const fs::path& to) {
  const auto rest = place.lexically_normal().lexically_relative(from);
  if (rest.empty() || *rest.begin() == "..") return std::nullopt;
  return (to / rest).lexically_normal().string();
}

/// Replaces the lines with the given numbers. An empty replacement removes the line.
std::string with_lines(std::string_view text, const std::map<int, std::string>& changed) {
  std::string made;
  for (int line = 1; !text.empty(); ++line) {
    const auto whole = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(text.size(), whole.size() + 1));
    const auto found = changed.find(line);
    if (found == changed.end()) {
      made.append(whole).push_back('\n');
    } else if (!found->second.empty()) {
      made.append(found->second).push_back('\n');
    }
  }
  return made;
}

}  // namespace

bool is_local(const detail::published_server& server, const member_configs& known) {
  const auto& host = server.quorum.host;
  if (host.starts_with("127.") || host == "localhost" || host == "::1" || host == "0:0:0:0:0:0:0:1") return true;
  return std::any_of(known.begin(), known.end(), [&host](const auto& one) {
    const auto* own = server_line(one.second, one.first);
    return own != nullptr && own->quorum.host == host;
  });
}

member_config with_dynamic_file_of(const member_config& own, const fs::path& own_folder, const member_config& model) {
  std::map<int, std::string> changed;
  // The file name is kept, because it contains the configuration's version.
  const auto file = own_folder / model.dynamic_file().filename();
  for (const auto& [key, value, line, separator] : own.settings.list) {
    if (key == "dynamicConfigFile") changed[line] = backend::format_property(key, file.string());
  }
  return member_config::parse(with_lines(own.text, changed), model.dynamic_text);
}

std::optional<member_config> lost_configuration(const fs::path& folder, const member_configs& known, std::size_t model,
                                                std::size_t number) {
  const member_config& from = known.at(model);
  const auto* lost = server_line(from, number);
  const auto* model_line = server_line(from, model);
  if (lost == nullptr) return std::nullopt;
  const auto own = [&folder](std::size_t which) { return folder / fmt::format("member-{}", which); };
  std::map<int, std::string> changed;
  for (const auto& [key, value, line, separator] : from.settings.list) {
    if ((lost->client && key.starts_with("clientPort")) || (lost->tls_client && key.starts_with("secureClientPort"))) {
      changed[line] = {};  // The server.N line has the client address.
      continue;
    }
    std::optional<std::string> now = value;
    if (key == "dataDir" || key == "dataLogDir") now = moved(value, own(model), own(number));
    if (key == "clientPort" || key == "secureClientPort") now = consecutive_port(known, key, number);
    if (key.ends_with("PortAddress") && model_line != nullptr && value == model_line->quorum.host) {
      now = lost->quorum.host;
    }
    if (!now) return std::nullopt;
    if (*now != value) changed[line] = backend::format_property(key, *now);
  }
  auto text = with_lines(from.text, changed);
  if (const auto title = fmt::format("# Member {} of ", model); text.starts_with(title)) {
    text.replace(0, title.size(), fmt::format("# Member {} of ", number));
  }
  if (!lost->client && !lost->tls_client && from.port("clientPort") == 0 && from.port("secureClientPort") == 0) {
    const auto port = consecutive_port(known, "clientPort", number);
    if (!port) return std::nullopt;
    text += fmt::format("clientPort={}\nclientPortAddress={}\n", *port, lost->quorum.host);
  }
  return with_dynamic_file_of(member_config::parse(std::move(text), {}), own(number), from);
}

}  // namespace zkr::testing
