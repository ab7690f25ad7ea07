#pragma once

/// @file
/// The description of a service instance, and its JSON format.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "zkrecipes/result.hpp"

namespace zkr {

/// The lifetime of an instance's znode (Curator's `ServiceType`).
enum class service_type {
  dynamic,    ///< Curator's DYNAMIC: an ephemeral znode, which disappears with its session.
  permanent,  ///< Curator's PERMANENT: a persistent znode, which stays until it is unregistered.
  fixed,      ///< Curator's STATIC, which behaves like `permanent`.
  /// Curator's DYNAMIC_SEQUENTIAL, whose znode name is not its ID. The library reads such instances but cannot register
  /// them.
  dynamic_sequential,
};

/// Returns Curator's name for a type: "DYNAMIC", "PERMANENT", "STATIC" or "DYNAMIC_SEQUENTIAL".
[[nodiscard]] std::string_view to_string(service_type type) noexcept;

/// One instance of a service and its address (Curator's `ServiceInstance`).
struct service_instance {
  std::string name;  ///< The name of the service. It must not be empty or contain a slash.
  /// The ID of the instance, without a slash. If you register with an empty ID, a random UUID is used.
  std::string id = {};
  /// The host name or IP address. If you register with none or with a wildcard such as 0.0.0.0, this host's name is used.
  std::string address = {};
  std::optional<std::int32_t> port = std::nullopt;      ///< The port for unencrypted connections.
  std::optional<std::int32_t> ssl_port = std::nullopt;  ///< The port for TLS connections.
  /// Optional application data, as JSON. For Curator to deserialize an object into a Java class, the object needs a
  /// field named \@class with the name of that class. Curator reads other objects as maps, and strings as strings.
  std::string payload = {};
  /// The registration time by the instance's clock, in milliseconds since the Unix epoch. If you register with 0, the
  /// current time is used.
  std::int64_t registration_time = 0;
  service_type type = service_type::dynamic;  ///< The lifetime of the znode.
  /// An optional template for service_uri(), with variables in braces: `{scheme}://{address}:{port}`.
  std::string uri_spec = {};
  /// Whether the instance accepts requests. A service_provider never picks a disabled instance. Curator 5.4 reads this
  /// field, but writes it only if its serializer has `compatibleSerializationMode` set to false.
  bool enabled = true;

  /// Compares all members.
  friend bool operator==(const service_instance&, const service_instance&) = default;
};

/// Serializes an instance in the format of Curator's `JsonInstanceSerializer`.
///
/// @par Errors
/// `invalid_argument`: the payload is not valid JSON or is nested more than 200 levels deep, or the braces in
/// `uri_spec` do not match.
[[nodiscard]] result<std::string> to_json(const service_instance& instance);

/// Parses Curator's JSON format. Unknown fields are ignored, and payload numbers that exceed 64 bits lose precision.
///
/// @par Errors
/// `data_inconsistency`: the input is not a valid instance or is nested more than 200 levels deep. The message says
/// what is missing and does not quote the input.
[[nodiscard]] result<service_instance> parse_service_instance(std::string_view json);

/// Expands the instance's `uri_spec`, or returns an empty string if it has none.
///
/// The variables are `scheme` (https if there is an SSL port, and otherwise http), `name`, `id`, `address`, `port`,
/// `ssl-port`, `registration-time-utc` and `service-type`. The variables `[` and `]` produce literal braces. Unknown
/// variables expand to nothing.
[[nodiscard]] std::string service_uri(const service_instance& instance);

}  // namespace zkr
