#pragma once

#include <memory>
#include <random>
#include <vector>

#include "testing/sim_network.hpp"
#include "transport/transport.hpp"

namespace zkr::testing {

/// Creates the native transport on the simulated network. `servers` are tried in order, or at random behind a single
/// address if `load_balancer` is set.
[[nodiscard]] std::unique_ptr<transport::transport> make_sim_transport(transport::transport_options options,
                                                                       transport::sink& reports_to, scheduler& clock,
                                                                       sim_network& network,
                                                                       std::shared_ptr<sim_host> host,
                                                                       const std::vector<std::size_t>& servers,
                                                                       std::mt19937_64& random, bool load_balancer);

}  // namespace zkr::testing
