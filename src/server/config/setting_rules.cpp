#include "server/config/setting_rules.hpp"

#include <arpa/inet.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <limits>
#include <utility>

#include "core/ascii.hpp"

namespace zkr::backend {

namespace {

using std::chrono::milliseconds;
using settings = server_settings;
using text = std::string_view;
using written = std::optional<std::string>;

constexpr std::int64_t largest_int = std::numeric_limits<std::int32_t>::max();

// ---- values ---------------------------------------------------------------------------------------------------------

std::string whole(text value, std::int64_t least, std::int64_t most, std::int64_t& into) {
  const bool hex = value.starts_with("0x");
  const text digits = hex ? value.substr(2) : value;
  std::int64_t number = 0;
  if (!detail::parse_into(digits, number, hex ? 16 : 10) || number < least || number > most) {
    return fmt::format("'{}' is not an integer between {} and {}", value, least, most);
  }
  into = number;
  return {};
}

template <typename T>
std::string whole_to(text value, std::int64_t least, std::int64_t most, T& into) {
  std::int64_t number = 0;
  std::string bad = whole(value, least, most, number);
  if (bad.empty()) into = static_cast<T>(number);
  return bad;
}

std::string span_to(text value, std::int64_t most, milliseconds& into) {
  std::int64_t number = 0;
  std::string bad = whole(value, 1, most, number);
  if (bad.empty()) into = milliseconds(number);
  return bad;
}

// As in Apache, -1 selects the default.
std::string bound_to(text value, std::optional<milliseconds>& into) {
  if (value == "-1") {
    into.reset();
    return {};
  }
  milliseconds span{};
  std::string bad = span_to(value, largest_int, span);
  if (bad.empty()) into = span;
  return bad;
}

std::string flag_to(text value, bool& into) {
  const std::string word = detail::ascii_lower(value);
  if (word != "true" && word != "false") return fmt::format("'{}' is neither true nor false", value);
  into = word == "true";
  return {};
}

std::string path_to(text value, std::string& into) {
  if (value.empty()) return "the path must not be empty";
  into = value;
  return {};
}

std::string text_to(text value, std::string& into) {
  into = value;
  return {};
}

written unwritten(const settings& /*from*/) { return {}; }
written number(std::int64_t value) { return std::to_string(value); }
written flag(bool value) { return value ? "true" : "false"; }
written unless_empty(const std::string& value) { return value.empty() ? written() : written(value); }
written ms(milliseconds value) { return number(value.count()); }

std::string address_to(text value, std::string& into) {
  const std::string address(value == "localhost" ? "127.0.0.1" : value);
  std::array<unsigned char, sizeof(in6_addr)> ignored{};
  if (inet_pton(AF_INET, address.c_str(), ignored.data()) != 1 &&
      inet_pton(AF_INET6, address.c_str(), ignored.data()) != 1) {
    return fmt::format("'{}' is not a numeric IP address, such as 127.0.0.1 or ::", value);
  }
  into = address;
  return {};
}

std::string read_admin_port(settings& into, text value) {
  into.admin.port_named = true;
  return whole_to(value, 0, 65535, into.admin.port);
}

std::string read_admin_enabled(settings& into, text value) {
  bool on = false;
  std::string bad = flag_to(value, on);
  into.admin.enabled = on;
  return bad;
}

std::string read_command_url(settings& into, text value) {
  const bool plain_path = value.size() > 1 && value.front() == '/' && value.back() != '/' &&
                          std::all_of(value.begin(), value.end(), [](char c) {
                            return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
                                   c == '/' || c == '_' || c == '-' || c == '.';
                          });
  if (!plain_path || value == "/metrics")
    return fmt::format("'{}' must be a URL path other than /metrics, such as /commands", value);
  into.admin.command_url = value;
  return {};
}

std::string read_words(settings& into, text value) {
  std::vector<std::string> words;
  while (!value.empty()) {
    const std::size_t comma = value.find(',');
    text word = value.substr(0, comma);
    value = comma == text::npos ? text() : value.substr(comma + 1);
    while (!word.empty() && word.front() == ' ') word.remove_prefix(1);
    while (!word.empty() && word.back() == ' ') word.remove_suffix(1);
    if (word.empty()) continue;
    const bool four_letters =
        word.size() == 4 && std::all_of(word.begin(), word.end(), [](char c) { return c >= 'a' && c <= 'z'; });
    if (word != "*" && !four_letters) return fmt::format("'{}' is not a four-letter command", word);
    words.emplace_back(word);
  }
  into.server.four_letter_words = std::move(words);
  into.words_named = true;
  return {};
}

written write_words(const settings& from) {
  // If SASL is required, the default list "*" is not written. When read back, it would count as an explicit "*", which
  // unlike the default also allows the commands that reveal sessions.
  if (from.server.require_sasl && !from.words_named) return {};
  std::string joined;
  for (const std::string& word : from.server.four_letter_words) joined.append(joined.empty() ? "" : ", ").append(word);
  return joined;
}

std::string read_super(settings& into, text value) {
  // The message omits the value, because it is a password hash.
  if (!value.empty() && value.find(':') == text::npos) return "the value must have the form user:hash";
  into.server.super_digest = value;
  return {};
}

std::string read_compatibility(settings& into, text value) {
  if (const auto profile = parse_server_compatibility(value)) {
    into.server.compatibility = *profile;
    return {};
  }
  std::string names;
  for (const auto profile : server_compatibilities) names.append(names.empty() ? "" : ", ").append(to_string(profile));
  return fmt::format("'{}' is not a server profile; use one of {}", value, names);
}

std::string read_secure_port(settings& into, text value) {
  return whole_to(value, 0, 65535, into.secure.port.emplace());
}

std::string read_revocation(settings& into, text value) {
  bool on = false;
  std::string bad = flag_to(value, on);
  into.secure.revocation = into.secure.revocation || on;
  return bad;
}

std::string read_client_auth(settings& into, text value) {
  const std::string word = detail::ascii_lower(value);
  if (word != "need" && word != "want" && word != "none") return fmt::format("'{}' must be need, want or none", value);
  into.secure.certificates = word == "need"   ? client_certificates::demanded
                             : word == "want" ? client_certificates::taken
                                              : client_certificates::ignored;
  return {};
}

written write_client_auth(const settings& from) {
  if (!from.secure.port) return {};
  switch (from.secure.certificates) {
    case client_certificates::demanded: return "need";
    case client_certificates::taken: return "want";
    case client_certificates::ignored: break;
  }
  return "none";
}

// As in Apache ZooKeeper, 0 and negative values turn the limit off.
std::string read_snap_size(settings& into, text value) {
  using limits = std::numeric_limits<std::int64_t>;
  std::int64_t kib = 0;
  if (!whole(value, limits::min(), limits::max(), kib).empty())
    return fmt::format("'{}' is not an integer; give the size in KiB, without a unit", value);
  into.server.snap_log_bytes =
      static_cast<std::uint64_t>(std::clamp<std::int64_t>(kib, 0, limits::max() / 1024)) * 1024;
  return {};
}

written write_snap_size(const settings& from) { return std::to_string(from.server.snap_log_bytes / 1024); }

// As in Apache ZooKeeper, 0 and negative values turn the limit off.
std::string read_multi_read_ops(settings& into, text value) {
  std::int64_t most = 0;
  std::string bad = whole(value, -largest_int - 1, largest_int, most);
  if (bad.empty()) into.server.max_multi_read_ops = static_cast<std::size_t>(std::max<std::int64_t>(most, 0));
  return bad;
}

// Parses an interval with an optional unit suffix, as Apache ZooKeeper does since 3.10.0.
std::string read_purge_interval(settings& into, text value) {
  using namespace std::chrono_literals;
  constexpr std::array<std::pair<text, milliseconds>, 6> units{
      {{"", 1h}, {"ms", 1ms}, {"s", 1s}, {"m", 1min}, {"h", 1h}, {"d", 24h}}};
  constexpr milliseconds ten_years = 87'600h;  // A longer interval does not fit every clock.
  const std::string lower = detail::ascii_lower(value);
  for (const auto& [suffix, unit] : units) {
    std::int64_t count = 0;
    if (!lower.ends_with(suffix) ||
        !whole(value.substr(0, value.size() - suffix.size()), 0, ten_years / unit, count).empty())
      continue;
    into.purge_interval = count * unit;
    return {};
  }
  return fmt::format(
      "'{}' is not an interval of at most ten years; give whole hours, or an integer with ms, s, m, h or d", value);
}

written write_purge_interval(const settings& from) {
  const auto hours = std::chrono::duration_cast<std::chrono::hours>(from.purge_interval);
  return hours == from.purge_interval ? number(hours.count()) : fmt::format("{}ms", from.purge_interval.count());
}

written write_compatibility(const settings& from) { return std::string(to_string(from.server.compatibility)); }

// ---- keys -----------------------------------------------------------------------------------------------------------

using enum key_form;

constexpr std::array rules{
    setting_rule{"clientPort", plain, [](settings& s, text v) { return whole_to(v, 0, 65535, s.server.port); },
                 [](const settings& s) { return number(s.server.port); }},
    setting_rule{"clientPortAddress", plain, [](settings& s, text v) { return address_to(v, s.server.address); },
                 [](const settings& s) { return written(s.server.address); }},
    setting_rule{"secureClientPort", plain, read_secure_port,
                 [](const settings& s) { return s.secure.port ? number(*s.secure.port) : written(); }},
    setting_rule{"ssl.keyStore.location", property, [](settings& s, text v) { return path_to(v, s.secure.key_store); },
                 [](const settings& s) { return unless_empty(s.secure.key_store); }},
    setting_rule{"ssl.keyStore.type", property, [](settings& s, text v) { return path_to(v, s.secure.key_type); },
                 [](const settings& s) { return unless_empty(s.secure.key_type); }},
    setting_rule{"ssl.keyStore.password", property, [](settings& s, text v) { return path_to(v, s.secure.password); },
                 [](const settings& s) { return unless_empty(s.secure.password); }, true},
    setting_rule{"ssl.keyStore.passwordPath", property,
                 [](settings& s, text v) { return path_to(v, s.secure.password_file); },
                 [](const settings& s) { return unless_empty(s.secure.password_file); }},
    setting_rule{"ssl.trustStore.location", property,
                 [](settings& s, text v) { return path_to(v, s.secure.trust_store); },
                 [](const settings& s) { return unless_empty(s.secure.trust_store); }},
    setting_rule{"ssl.trustStore.type", property, [](settings& s, text v) { return path_to(v, s.secure.trust_type); },
                 [](const settings& s) { return unless_empty(s.secure.trust_type); }},
    setting_rule{"ssl.clientAuth", property, read_client_auth, write_client_auth},
    setting_rule{"ssl.crl", property, read_revocation, unwritten},
    setting_rule{"ssl.ocsp", property, read_revocation, unwritten},
    setting_rule{"ssl.ciphersuites", property, [](settings& s, text v) { return text_to(v, s.secure.cipher_suites); },
                 unwritten},
    setting_rule{"ssl.protocol", property, [](settings& s, text v) { return text_to(v, s.secure.protocol); },
                 unwritten},
    setting_rule{"ssl.enabledProtocols", property,
                 [](settings& s, text v) { return text_to(v, s.secure.enabled_protocols); }, unwritten},
    setting_rule{"ssl.authProvider", property, [](settings& s, text v) { return text_to(v, s.secure.auth_provider); },
                 unwritten},
    setting_rule{"ssl.clientHostnameVerification", property,
                 [](settings& s, text v) { return flag_to(v, s.secure.checks_client_hosts); }, unwritten},
    setting_rule{"secureClientPortAddress", plain, [](settings& s, text v) { return address_to(v, s.secure.address); },
                 [](const settings& s) { return unless_empty(s.secure.address); }},
    setting_rule{"admin.enableServer", property, read_admin_enabled,
                 [](const settings& s) { return flag(s.admin.on()); }},
    setting_rule{"admin.serverPort", property, read_admin_port, [](const settings& s) { return number(s.admin.port); }},
    setting_rule{"admin.serverAddress", property, [](settings& s, text v) { return address_to(v, s.admin.address); },
                 [](const settings& s) { return written(s.admin.address); }},
    setting_rule{"admin.commandURL", property, read_command_url,
                 [](const settings& s) { return written(s.admin.command_url); }},
    setting_rule{"admin.snapshot.enabled", property,
                 [](settings& s, text v) { return flag_to(v, s.admin.allows_snapshot); },
                 [](const settings& s) { return flag(s.admin.allows_snapshot); }},
    setting_rule{"admin.restore.enabled", property,
                 [](settings& s, text v) { return flag_to(v, s.admin.allows_restore); },
                 [](const settings& s) { return flag(s.admin.allows_restore); }},
    setting_rule{"dataDir", plain, [](settings& s, text v) { return path_to(v, s.server.data_dir); },
                 [](const settings& s) { return unless_empty(s.server.data_dir); }},
    setting_rule{"dataLogDir", plain, [](settings& s, text v) { return path_to(v, s.server.data_log_dir); },
                 [](const settings& s) { return unless_empty(s.server.data_log_dir); }},
    setting_rule{"datadir.autocreate", property, [](settings& s, text v) { return flag_to(v, s.make_folders); },
                 [](const settings& s) { return flag(s.make_folders); }},
    // The default maxSessionTimeout is 20 ticks, and must fit the protocol's 32-bit count of milliseconds.
    setting_rule{"tickTime", plain,
                 [](settings& s, text v) { return span_to(v, largest_int / 20, s.server.tick_time); },
                 [](const settings& s) { return ms(s.server.tick_time); }},
    setting_rule{"minSessionTimeout", plain,
                 [](settings& s, text v) { return bound_to(v, s.server.min_session_timeout); },
                 [](const settings& s) { return ms(s.server.min_session_timeout.value_or(2 * s.server.tick_time)); }},
    setting_rule{"maxSessionTimeout", plain,
                 [](settings& s, text v) { return bound_to(v, s.server.max_session_timeout); },
                 [](const settings& s) { return ms(s.server.max_session_timeout.value_or(20 * s.server.tick_time)); }},
    setting_rule{
        "maxClientCnxns", plain,
        [](settings& s, text v) { return whole_to(v, 0, largest_int, s.server.max_connections_per_address); },
        [](const settings& s) { return number(static_cast<std::int64_t>(s.server.max_connections_per_address)); }},
    setting_rule{"maxCnxns", property,
                 [](settings& s, text v) { return whole_to(v, 0, largest_int, s.server.max_connections); },
                 [](const settings& s) { return number(static_cast<std::int64_t>(s.server.max_connections)); }},
    setting_rule{"4lw.commands.whitelist", property, read_words, write_words},
    setting_rule{"jute.maxbuffer", property,
                 [](settings& s, text v) { return whole_to(v, 64, largest_int, s.server.max_frame_bytes); },
                 [](const settings& s) { return number(static_cast<std::int64_t>(s.server.max_frame_bytes)); }},
    setting_rule{"multiRead.maxOps", property, read_multi_read_ops,
                 [](const settings& s) { return number(static_cast<std::int64_t>(s.server.max_multi_read_ops)); }},
    setting_rule{"extendedTypesEnabled", property,
                 [](settings& s, text v) { return flag_to(v, s.server.allow_ttl_nodes); },
                 [](const settings& s) { return flag(s.server.allow_ttl_nodes); }},
    setting_rule{"reconfigEnabled", property, [](settings& s, text v) { return flag_to(v, s.server.allow_reconfig); },
                 [](const settings& s) { return flag(s.server.allow_reconfig); }},
    setting_rule{"enforceQuota", property, [](settings& s, text v) { return flag_to(v, s.server.enforce_quota); },
                 [](const settings& s) { return flag(s.server.enforce_quota); }},
    setting_rule{"znode.container.checkIntervalMs", property,
                 [](settings& s, text v) { return span_to(v, largest_int, s.server.reap_interval); },
                 [](const settings& s) { return ms(s.server.reap_interval); }},
    setting_rule{"DigestAuthenticationProvider.superDigest", property, read_super,
                 [](const settings& s) { return unless_empty(s.server.super_digest); }, true},
    setting_rule{"snapCount", property,
                 [](settings& s, text v) { return whole_to(v, 2, largest_int, s.server.snap_count); },
                 [](const settings& s) { return number(static_cast<std::int64_t>(s.server.snap_count)); }},
    setting_rule{.key = "snapSizeLimitInKb",
                 .form = property,
                 .read = read_snap_size,
                 .write = write_snap_size,
                 .is_lenient = true},
    setting_rule{"fsync.warningthresholdms", property,
                 [](settings& s, text v) {
                   std::int64_t number = 0;
                   std::string bad = whole(v, 0, largest_int, number);
                   if (bad.empty()) s.server.slow_fsync = milliseconds(number);
                   return bad;
                 },
                 [](const settings& s) { return ms(s.server.slow_fsync); }},
    setting_rule{"preAllocSize", property,
                 [](settings& s, text v) { return whole_to(v, 1, largest_int, s.pre_alloc_kib); },
                 [](const settings& s) { return number(s.pre_alloc_kib); }},
    setting_rule{"autopurge.snapRetainCount", plain,
                 [](settings& s, text v) { return whole_to(v, 1, largest_int, s.server.snapshots_kept); },
                 [](const settings& s) { return number(static_cast<std::int64_t>(s.server.snapshots_kept)); }},
    setting_rule{"autopurge.purgeInterval", plain, read_purge_interval, write_purge_interval},
    setting_rule{"sessionRequireClientSASLAuth", property,
                 [](settings& s, text v) { return flag_to(v, s.server.require_sasl); },
                 [](const settings& s) { return flag(s.server.require_sasl); }},
    // This server's own keys. Apache treats them as unknown Java properties and ignores them.
    setting_rule{"zkrecipes.saslUsers", plain, [](settings& s, text v) { return path_to(v, s.server.sasl_users_file); },
                 [](const settings& s) { return unless_empty(s.server.sasl_users_file); }},
    setting_rule{"zkrecipes.compatibility", plain, read_compatibility, write_compatibility},
};

}  // namespace

std::span<const setting_rule> setting_rules() noexcept { return rules; }

const setting_rule* find_rule(std::string_view key) noexcept {
  for (const setting_rule& one : rules) {
    if (key == one.key) return &one;
    if (one.form == property && without_java_prefix(key) == one.key) return &one;
  }
  return nullptr;
}

std::string_view spelling_of(std::string_view key) {
  const std::string wanted = detail::ascii_lower(without_java_prefix(key));
  const auto found = std::find_if(rules.begin(), rules.end(), [&wanted](const setting_rule& one) {
    return one.key.size() == wanted.size() && detail::ascii_lower(one.key) == wanted;
  });
  return found == rules.end() ? std::string_view() : found->key;
}

}  // namespace zkr::backend
