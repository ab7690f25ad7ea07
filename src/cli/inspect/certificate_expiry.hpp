#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cli/inspect/ensemble_survey.hpp"

// When the certificates of the servers and of the client expire.
namespace zkr::cli {

/// Certificates are commonly renewed 30 days before they expire, so this warns only if a renewal is overdue.
inline constexpr unsigned default_certificate_days = 21;

/// The certificate that expires first in the chain of a server or of the client.
struct seen_certificate {
  std::string server;  ///< Empty for the client's certificate.
  wire::certificate_expiry expiry;
  std::int64_t seconds_left = 0;

  [[nodiscard]] bool expired() const noexcept { return seconds_left < 0; }
  [[nodiscard]] bool expires_within(unsigned days) const noexcept { return seconds_left < std::int64_t{days} * 86'400; }
  /// For example "the certificate CN=zk1 expires in 3 days, at 2027-03-01T09:30:00Z".
  [[nodiscard]] std::string text() const;
};

/// Returns one entry for each server that has presented a certificate, and one for the client if it has a certificate.
[[nodiscard]] std::vector<seen_certificate> certificates_of(const std::vector<surveyed_server>& servers);

}  // namespace zkr::cli
