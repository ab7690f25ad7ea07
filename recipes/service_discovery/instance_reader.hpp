#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "zkrecipes/process_local.hpp"
#include "zkrecipes/recipes/service_provider.hpp"

namespace zkr::recipes {

inline constexpr std::string_view service_recipe = "service_discovery";

/// A node's instance, or why it is none: the error names the path.
[[nodiscard]] result<discovered_instance> instance_of(const std::string& directory, const member& node);

/// Makes instances of a service's nodes. Each text is read once, and reported once where it is none.
class instance_reader {
 public:
  instance_reader(operations client, std::string directory);

  /// Returns the instances in the order of `nodes`, without those that cannot be read. It is thread-safe.
  [[nodiscard]] std::vector<discovered_instance> read(const member_list& nodes);
  [[nodiscard]] const std::string& directory() const noexcept { return directory_; }

 private:
  struct known {
    member from;  ///< With its text: servers that have lost everything come by the same zxids again.
    std::optional<discovered_instance> instance;
  };

  const operations client_;
  const std::string directory_;
  struct parsed_nodes {
    std::mutex mutex;
    std::map<std::string, known> by_id;  // guarded by mutex
  };
  zkr::detail::process_local<parsed_nodes> parsed_;
};

}  // namespace zkr::recipes
