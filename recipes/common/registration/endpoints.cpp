#include "recipes/common/registration/endpoints.hpp"

#include <optional>

#include "zkrecipes/recipes/kit/helpers.hpp"

namespace zkr::recipes {
namespace {

std::string unusable_part(const std::string& host, std::optional<std::int32_t> port) {
  if (host.empty()) return "an empty address";
  if (names_no_host(host)) return "the address " + host;
  if (port && (*port < 1 || *port > 65'535)) return "the port " + std::to_string(*port);
  return {};
}

}  // namespace

bool names_no_host(std::string_view address) noexcept {
  return address == "*" || address.find_first_not_of("0.:[]") == std::string_view::npos;
}

std::string unusable_endpoint(const broker_info& of) {
  for (const auto& one : of.endpoints) {
    if (auto part = unusable_part(one.host, one.port); !part.empty()) return part;
  }
  return {};
}

std::string unusable_endpoint(const service_instance& of) {
  // An application such as Druid publishes -1 for the port that it has turned off.
  const auto plain = unusable_part(of.address, of.port);
  const auto secure = unusable_part(of.address, of.ssl_port);
  if ((of.port && plain.empty()) || (of.ssl_port && secure.empty())) return {};
  return plain.empty() ? secure : plain;
}

void report_endpoint(const operations& client, std::string_view recipe, const std::string& path,
                     const std::string& unusable) {
  if (unusable.empty()) return;
  report_problem(client, error(errc::invalid_argument, recipe, path,
                               "no client can connect to " + unusable +
                                   "; register the address and port that clients should use"));
}

}  // namespace zkr::recipes
