#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "server/config/settings.hpp"

namespace zkr::backend {

/// How a key of zoo.cfg is spelled. Some keys are Java system properties in Apache, and may have the
/// prefix "zookeeper.".
enum class key_form { plain, property };

[[nodiscard]] constexpr std::string_view without_java_prefix(std::string_view key) noexcept {
  constexpr std::string_view prefix = "zookeeper.";
  return key.starts_with(prefix) ? key.substr(prefix.size()) : key;
}

/// A key that this server supports.
struct setting_rule {
  std::string_view key;
  key_form form;
  /// Parses and stores a value. Returns an error message, or "" on success.
  std::string (*read)(server_settings& into, std::string_view value);
  /// Formats the value so that `read` accepts it. Returns nothing if the key should be omitted.
  std::optional<std::string> (*write)(const server_settings& from);
  bool secret = false;      ///< The value must not be printed.
  bool is_lenient = false;  ///< An invalid value is ignored with a warning, because Apache also starts with it.
};

[[nodiscard]] std::span<const setting_rule> setting_rules() noexcept;

/// Returns the rule for a key as it is written in a file, or null.
[[nodiscard]] const setting_rule* find_rule(std::string_view key) noexcept;

/// Returns the supported key that differs from `key` only in letter case, or "" if there is none.
[[nodiscard]] std::string_view spelling_of(std::string_view key);

inline constexpr std::string_view no_ensemble =
    "this server runs standalone only; for an ensemble, use Apache ZooKeeper";

/// Returns an error message if this server does not support an Apache setting and must not ignore it. Otherwise returns "".
[[nodiscard]] std::string refusal_of(std::string_view key, std::string_view value);

/// Whether the key configures an ensemble and has no effect if the ensemble has one server.
[[nodiscard]] bool is_about_members(std::string_view key, std::string_view value) noexcept;

/// Whether Apache knows the key and this server can ignore it.
[[nodiscard]] bool is_unneeded(std::string_view key) noexcept;

}  // namespace zkr::backend
