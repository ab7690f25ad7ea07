#pragma once

#include <string>
#include <string_view>

#include "recipes/common/host_name.hpp"
#include "zkrecipes/recipes/broker_registry.hpp"
#include "zkrecipes/recipes/service_instance.hpp"

// The addresses and ports that brokers and service instances publish.
namespace zkr::recipes {

/// Whether an address is empty, or is a wildcard such as 0.0.0.0 or ::, which a server can only bind to.
[[nodiscard]] bool names_no_host(std::string_view address) noexcept;

/// Describes the first endpoint that no client can connect to, as in "the port 0". Returns "" if there is none.
[[nodiscard]] std::string unusable_endpoint(const broker_info& of);
/// Like the overload above, but one usable port is enough.
[[nodiscard]] std::string unusable_endpoint(const service_instance& of);

/// Passes a result of unusable_endpoint() to the client's observer, unless it is empty.
void report_endpoint(const operations& client, std::string_view recipe, const std::string& path,
                     const std::string& unusable);

}  // namespace zkr::recipes
