#include "cli/inspect/certificate_expiry.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ctime>

#include "cli/common/stat_text.hpp"

namespace zkr::cli {

std::string seen_certificate::text() const {
  const auto precise = utc(expiry.expires * 1000);
  const auto when = precise.substr(0, precise.find('.')) + "Z";
  const auto name = expiry.subject.empty() ? "the certificate" : "the certificate " + expiry.subject;
  if (expired()) return fmt::format("{} expired at {}", name, when);
  const auto days = seconds_left / 86'400;
  if (days == 0) return fmt::format("{} expires in less than a day, at {}", name, when);
  return fmt::format("{} expires in {} day{}, at {}", name, days, days == 1 ? "" : "s", when);
}

std::vector<seen_certificate> certificates_of(const std::vector<surveyed_server>& servers) {
  const std::int64_t now = std::time(nullptr);
  std::vector<seen_certificate> found;
  const auto add = [&](const std::string& server, const std::optional<wire::certificate_expiry>& expiry) {
    const bool seen = std::any_of(found.begin(), found.end(), [&](const auto& one) { return one.server == server; });
    if (expiry && !seen) found.push_back({server, *expiry, expiry->expires - now});
  };
  for (const auto& one : servers) add(one.server.name, one.state.server_certificate);
  for (const auto& one : servers) add({}, one.state.client_certificate);
  return found;
}

}  // namespace zkr::cli
