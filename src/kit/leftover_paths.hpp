#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <unordered_set>
#include <utility>

#include "zkrecipes/recipes/kit/helpers.hpp"

namespace zkr::detail {

/// Counts the persistent parent znodes that the recipes of one client create. Warns once if the count reaches `many` and the
/// application does not seem to delete them. Only the client's inner strand uses this class, so it needs no lock.
class leftover_paths {
 public:
  static constexpr std::size_t many = 1000;

  /// @param client  A handle whose handlers run where the client's machines do.
  static void note(operations client, const std::string& path) {
    static char key = 0;
    const auto make = []() -> std::shared_ptr<void> { return std::make_shared<leftover_paths>(); };
    const auto self = std::static_pointer_cast<leftover_paths>(client_object(client, &key, make));
    if (self->has_reported_ || !self->seen_.insert(std::hash<std::string>()(path)).second) return;
    if (self->seen_.size() == many / 2) self->sample_ = path;
    if (self->seen_.size() < many) return;
    self->seen_.clear();
    // Checks that a sample path still exists, because the application may delete each path after its use.
    client.async_exists(self->sample_, [self, client, sample = self->sample_](const result<stat_t>& found) {
      const bool stays = found.has_value() || found.error().code() == errc::no_auth;
      if (!stays || std::exchange(self->has_reported_, true)) return;
      recipes::report_problem(
          client, error(errc::too_large, "recipes", sample,
                        "the recipes of this client have created " + std::to_string(many) +
                            " persistent znodes such as this one, which stay until you delete them; if each lock has a "
                            "new name, put that name last in its path, and set temporary_path"));
    });
  }

 private:
  std::unordered_set<std::size_t> seen_;  // Hashes of the paths.
  std::string sample_;
  bool has_reported_ = false;
};

}  // namespace zkr::detail
