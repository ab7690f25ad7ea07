#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "transport/addresses/background_resolver.hpp"
#include "wire/ending.hpp"

namespace zkr::transport {

/// Remembers the latest failure at each address, and selects the most informative one. For
/// example, "this port requires TLS" at 127.0.0.1 says more than "Connection refused" at ::1.
class connect_failures {
 public:
  void add(const server_address& at, const wire::ending& why) {
    std::erase_if(latest_, [&](const failure& one) { return one.at == at; });
    latest_.insert(latest_.begin(), failure{at, why});
  }
  /// Forgets the addresses that are no longer in use.
  void keep_only(const std::vector<server_address>& addresses) {
    std::erase_if(latest_, [&](const failure& one) { return !is_listed(addresses, one.at); });
  }
  void clear() noexcept {
    latest_.clear();
    lookups_.clear();
  }
  /// Replaces the failures of the previous lookups, and returns those that are new.
  [[nodiscard]] std::vector<std::string> set_lookup_problems(std::vector<std::string> problems) {
    const auto before = std::exchange(lookups_, problems);
    std::erase_if(problems,
                  [&](const auto& one) { return std::find(before.begin(), before.end(), one) != before.end(); });
    return problems;
  }
  /// Whether the host at this address has refused or closed the latest attempt, which therefore took little time.
  [[nodiscard]] bool has_failed_promptly(const server_address& at) const {
    return std::any_of(latest_.begin(), latest_.end(), [&](const failure& one) {
      return one.at == at && (one.why.cause == wire::end_cause::refused || one.why.cause == wire::end_cause::closed);
    });
  }

  /// Returns the latest reason if all addresses have failed, and a certificate was rejected at each server. A host often has
  /// an IPv4 and an IPv6 address while its server listens on only one, so a rejection at one of them is enough.
  [[nodiscard]] std::optional<std::string> rejection_by_all(const std::vector<server_address>& addresses) const {
    const auto has_failed = [&](const server_address& at) {
      return std::any_of(latest_.begin(), latest_.end(), [&](const failure& one) { return one.at == at; }) &&
             std::any_of(latest_.begin(), latest_.end(), [&](const failure& one) {
               return one.why.cause == wire::end_cause::rejected && may_be_same_server(one.at, at);
             });
    };
    if (latest_.empty() || !std::all_of(addresses.begin(), addresses.end(), has_failed)) return std::nullopt;
    return furthest()->why.text;
  }

  /// Returns "ADDRESS: REASON" for the attempt that got furthest, or for the newest of several such attempts. The failure of
  /// a lookup, if any, is appended.
  [[nodiscard]] std::string most_informative() const {
    const auto best = furthest();
    auto text =
        best == latest_.end() ? std::string() : host_and_port(best->at.ip, best->at.port) + ": " + best->why.text;
    if (!lookups_.empty()) text.append(text.empty() ? "" : "; ").append(describe_failed_lookup(lookups_.front()));
    return text;
  }

 private:
  struct failure {
    server_address at;
    wire::ending why;
  };

  [[nodiscard]] std::vector<failure>::const_iterator furthest() const {
    return std::max_element(latest_.begin(), latest_.end(),
                            [](const failure& a, const failure& b) { return a.why.cause < b.why.cause; });
  }

  std::vector<failure> latest_;  // the newest first
  std::vector<std::string> lookups_;
};

}  // namespace zkr::transport
