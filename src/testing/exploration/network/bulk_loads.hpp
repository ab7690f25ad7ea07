#pragma once

#include <list>
#include <optional>
#include <string>
#include <vector>

#include "testing/exploration/participant.hpp"
#include "zkrecipes/recipes/tree_cache.hpp"

namespace zkr::testing {

/// Carries out step_kind::load: a participant moves a lot of data over the connection that also carries its lease. This class
/// checks that each load ends in time.
class bulk_loads {
 public:
  bulk_loads(const exploration_schedule& schedule, simulation& world, recorder& into);

  /// Returns false if the znodes do not exist yet, or if the participant cannot act or has a load already.
  bool start(const step& one, participant& whom);
  /// The stage calls this after every event.
  void look();
  [[nodiscard]] bool is_busy() const noexcept { return !running_.empty(); }

 private:
  struct load {
    participant* whom;
    duration began;    ///< A reconnect resets this time.
    duration allowed;  ///< For how long the load may run if nothing disturbs it.
    std::shared_ptr<std::size_t> open_calls;
    std::optional<tree_cache> cache = std::nullopt;
    int passes = 1;  ///< After a reconnect, a cache finishes the reads that it has sent, and then starts again.
  };

  void draw_sizes();
  void create_znodes();
  [[nodiscard]] duration time_for(std::size_t bytes, std::size_t round_trips) const;

  const exploration_schedule& schedule_;
  simulation& world_;
  recorder& into_;
  std::vector<std::size_t> sizes_;
  client writer_;
  std::list<load> running_;
};

}  // namespace zkr::testing
