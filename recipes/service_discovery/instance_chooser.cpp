#include "recipes/service_discovery/instance_chooser.hpp"

#include <algorithm>

namespace zkr::recipes {

const discovered_instance* instance_chooser::choose(const std::vector<discovered_instance>& from, time_point now,
                                                    std::uint64_t random) {
  std::erase_if(failures_, [&](const auto& one) { return one.second.until <= now; });
  std::vector<const discovered_instance*> usable;
  for (const auto& one : from) {
    if (one.instance.enabled && !is_down(one)) usable.push_back(&one);
  }
  if (usable.empty()) return nullptr;

  const auto* chosen = usable[random % usable.size()];
  if (options_.strategy != provider_strategy::random && !last_.empty()) {
    // Search by name instead of by index, so that joins and leaves do not shift the rotation.
    const auto next = std::find_if(usable.begin(), usable.end(), [&](const auto* one) {
      return options_.strategy == provider_strategy::sticky ? one->node == last_ : one->node > last_;
    });
    if (next != usable.end()) {
      chosen = *next;
    } else if (options_.strategy == provider_strategy::round_robin) {
      chosen = usable.front();
    }
  }
  last_ = chosen->node;
  return chosen;
}

void instance_chooser::failed(const discovered_instance& which, time_point now) {
  if (options_.down_time <= duration::zero()) return;
  auto& mark = failures_[{which.node, which.czxid}];
  if (mark.until <= now) mark = {};
  if (mark.count >= options_.failure_threshold) return;  // Further failures do not extend the down time.
  ++mark.count;
  if (mark.count == 1 || mark.count == options_.failure_threshold) mark.until = deadline_after(now, options_.down_time);
}

bool instance_chooser::is_down(const discovered_instance& one) const {
  const auto found = failures_.find({one.node, one.czxid});
  return found != failures_.end() && found->second.count >= options_.failure_threshold;
}

}  // namespace zkr::recipes
