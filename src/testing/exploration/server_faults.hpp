#pragma once

#include <map>

#include "zkrecipes/testing/exploration.hpp"

namespace zkr::testing {

/// The server faults that are in effect. Each can end independently of the others.
class server_faults {
 public:
  explicit server_faults(simulation& world) : world_(world) {}

  /// Starts the step at index `place`, whose server must already be resolved to a number. Returns whether it
  /// has an effect.
  bool start(std::size_t place, const step& one);
  void finish(std::size_t place);

 private:
  /// Whether this server has an active fault of this kind.
  [[nodiscard]] bool active(step_kind which, std::size_t server) const;
  void cut(const step& one);

  simulation& world_;
  std::map<std::size_t, step> active_;  ///< Keyed by step index.
};

}  // namespace zkr::testing
