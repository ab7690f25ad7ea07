#pragma once

#include <netdb.h>
#include <resolv.h>

#include <array>
#include <string>
#include <vector>

// The resolver's calls that differ between C libraries. They are not in system_calls.hpp, because <resolv.h>
// defines many macros.
namespace zkr::platform {

/// Whether a DNS outage is the reason why getaddrinfo() has just reported `host` as unknown. It blocks.
///
/// glibc hides an outage in two ways. First, it returns the result of the last source in nsswitch.conf, which need not be
/// `dns`. Second, if the lookup in a search domain fails, it prefers the result for the plain name, or an empty answer. musl
/// hides nothing, because it has no nsswitch.conf, and returns EAI_AGAIN at the first name that fails.
[[nodiscard]] inline bool dns_has_failed([[maybe_unused]] const std::string& host) {
#ifdef __GLIBC__
  const auto fails = [](const std::string& name) {
    std::array<unsigned char, NS_PACKETSZ> reply{};
    h_errno = 0;
    // If the query succeeds now, getaddrinfo() has failed because of an outage that has just ended.
    return res_search(name.c_str(), ns_c_in, ns_t_a, reply.data(), NS_PACKETSZ) >= 0 || h_errno == TRY_AGAIN;
  };
  if (fails(host)) return true;
  if (host.ends_with('.')) return false;
  // The query for `host` has filled this thread's _res with the first six search domains. They are copied, because the next
  // query may reload _res.
  std::vector<std::string> domains;
  for (std::size_t i = 0; i < MAXDNSRCH && _res.dnsrch[i] != nullptr; ++i) domains.emplace_back(_res.dnsrch[i]);
  for (const auto& domain : domains) {
    if (domain.empty() || domain == ".") continue;  // The first query has covered the root.
    auto full = host;
    full.append(".").append(domain).append(domain.ends_with('.') ? "" : ".");
    if (fails(full)) return true;
  }
#endif
  return false;
}

}  // namespace zkr::platform
