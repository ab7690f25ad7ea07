#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "zkrecipes/recipes/service_provider.hpp"

namespace zkr::recipes {

/// Chooses the next instance, and tracks which ones are down. It does no I/O, and the caller supplies the time and the
/// random number. PROTOCOL.md has the rules.
class instance_chooser {
 public:
  explicit instance_chooser(service_provider_options options) : options_(options) {}

  /// Returns an element of `from`, or nullptr if none is usable. `from` must be sorted by znode name.
  [[nodiscard]] const discovered_instance* choose(const std::vector<discovered_instance>& from, time_point now,
                                                  std::uint64_t random);
  void failed(const discovered_instance& which, time_point now);

 private:
  using life = std::pair<std::string, std::int64_t>;  ///< The znode's name and czxid.
  struct failures {
    std::int32_t count = 0;
    time_point until;  ///< When the failures are forgotten.
  };

  [[nodiscard]] bool is_down(const discovered_instance& one) const;

  const service_provider_options options_;
  std::map<life, failures> failures_;
  std::string last_;  ///< The name of the znode that was chosen last.
};

}  // namespace zkr::recipes
