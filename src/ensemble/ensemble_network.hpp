#pragma once

#include <cstddef>
#include <set>
#include <string>
#include <utility>

#include "zkrecipes/result.hpp"

namespace zkr::testing {

/// A private network for an ensemble. It has one namespace for each member, and one for a router between the members
/// and this process. The router can drop packets silently, in one direction or both, like a failing network.
///
///   198.18.N.I          member I, from 1 (RFC 2544 reserves 198.18.0.0/15 for network tests)
///   198.18.N.(100 + I)  the same member's second address, its gate, which can be cut separately
///   198.18.N.253        the router
///   198.18.N.254        this process
class ensemble_network {
 public:
  /// Whether this process can create such a network. That needs root or similar privileges, and Debian's package
  /// iproute2.
  [[nodiscard]] static bool possible();
  /// @par Errors  io_error.
  [[nodiscard]] static result<ensemble_network> make(std::size_t members);

  ensemble_network(ensemble_network&& other) noexcept;
  ensemble_network& operator=(ensemble_network&& other) = delete;
  ~ensemble_network();

  /// In these functions, `member` counts from 0.
  [[nodiscard]] std::string address(std::size_t member) const { return host(member + 1); }
  [[nodiscard]] std::string gate(std::size_t member) const { return host(member + 101); }
  [[nodiscard]] std::string outside() const { return host(254); }
  /// The name of a member's namespace, for `ip netns exec`.
  [[nodiscard]] std::string space(std::size_t member) const;

  /// Drops the packets from one address to another, until heal().
  result<void> cut(const std::string& from, const std::string& to);
  result<void> heal();

 private:
  ensemble_network(std::string name, int number, std::size_t members)
      : name_(std::move(name)), number_(number), members_(members) {}
  [[nodiscard]] std::string host(std::size_t last) const;
  [[nodiscard]] std::string set_up() const;

  std::string name_;  ///< The prefix of the namespaces' names. It is empty after a move.
  int number_;
  std::size_t members_;
  std::set<std::pair<std::string, std::string>> cuts_;
};

}  // namespace zkr::testing
