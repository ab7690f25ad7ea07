#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "testing/sim_host.hpp"
#include "testing/sim_lone_server.hpp"
#include "transport/addresses/background_resolver.hpp"

namespace zkr::testing {

/// The host names and addresses of the simulated servers, their name server, and another ensemble that inherits old addresses.
class sim_names {
 public:
  /// `has_output` is called when the other ensemble has something to send.
  sim_names(sim_world& world, std::size_t servers, std::function<void()> has_output);

  // The network has to add these two after its own servers, in this order.
  [[nodiscard]] sim_server& other_ensemble() noexcept { return other_ensemble_; }
  [[nodiscard]] sim_server& closed_port() noexcept { return closed_port_; }

  [[nodiscard]] static std::string host_list(const std::vector<std::size_t>& servers);
  /// Looks the names up on virtual time.
  void look_up(const std::vector<transport::server_name>& servers,
               std::function<void(const transport::lookup_progress&)> report);
  /// Returns the number under which the network knows the server at `ip`.
  [[nodiscard]] std::size_t route(const sim_host& from, const std::string& ip) const;

  /// Gives a server a new address, and its old one to the other ensemble. DNS is stale until publish().
  void move(std::size_t server);
  void publish() { records_ = addresses_; }
  [[nodiscard]] bool is_foreign(std::int64_t session) const;

  std::optional<std::size_t> first_failing;  ///< The lookups of this server and of all later ones fail temporarily.
  duration delay = {};                       ///< It is added to the round trip of each lookup.

 private:
  [[nodiscard]] std::string new_address();

  sim_world& world_;
  std::size_t addresses_used_ = 0;
  std::vector<std::string> addresses_;  ///< Indexed by server.
  std::vector<std::string> records_;    ///< The DNS records, indexed by server.
  sim_lone_server other_ensemble_;
  sim_lone_server closed_port_;
};

}  // namespace zkr::testing
