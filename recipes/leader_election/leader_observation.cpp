#include "recipes/leader_election/leader_observation.hpp"

#include "recipes/common/queue/queue_listing.hpp"
#include "recipes/common/queue/survey_machine.hpp"
#include "recipes/leader_election/ranks.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::recipes {

subscription leader_observation::begin(const operations& client, std::string directory,
                                       std::vector<std::string> markers,
                                       unique_function<void(const leader_change&)> handler) {
  const auto self = std::make_shared<leader_observation>(client, directory, std::move(markers));
  // The subscription owns this object.
  auto handle = self->changes_.subscribe(client, std::move(handler), [self] { self->end(); });
  auto candidates = zkr::detail::watch_children_with_outages(client, std::move(directory),
                                                             [weak = std::weak_ptr(self)](const children_change& now) {
                                                               if (const auto one = weak.lock())
                                                                 one->on_candidates(now);
                                                             });
  const std::scoped_lock lock(self->mutex_);
  self->candidates_ = std::move(candidates);
  return handle;
}

leader_observation::leader_observation(operations client, std::string directory, std::vector<std::string> markers)
    : client_(std::move(client)), directory_(std::move(directory)), markers_(std::move(markers)) {}

void leader_observation::on_candidates(const children_change& now) {
  std::string first;
  if (now.children) {
    const auto all = sort_queue(now.children->names, markers_);
    if (!all.ordered.empty()) first = join_path(directory_, all.ordered.front().name);
    may_step_aside_ = may_step_aside(all.ordered);
  }
  if (first == leader_path_ && !first.empty()) return report_first();

  constexpr int most_missed = 3;
  missed_ = first_ || leader_path_.empty() ? 0 : std::min(missed_ + 1, most_missed);
  if (missed_ == most_missed) report({.leader = std::nullopt, .problem = error(errc::connection_loss)});
  first_.reset();
  leader_path_ = first;
  subscription leader;
  if (!first.empty()) {
    leader = client_.watch(first, [weak = weak_from_this()](const node_change& node) {
      if (const auto one = weak.lock()) one->on_leader_node(node);
    });
  }
  {
    const std::scoped_lock lock(mutex_);
    if (!ended_) std::swap(leader_, leader);
  }
  if (first.empty()) report({.leader = std::nullopt, .problem = now.problem});
}

void leader_observation::on_leader_node(const node_change& now) {
  if (now.path != leader_path_) return;
  first_ = now.node;
  if (now.problem) return report({.leader = std::nullopt, .problem = now.problem});
  report_first();
}

void leader_observation::report_first() {
  if (!first_) return;  // If it is gone, the list says who follows.
  if (may_step_aside_ && first_->stat.version == 0 && !reports_.has_named(leader_path_)) return report({});
  report({.leader = participant_of(*first_, leader_path_, true), .problem = std::nullopt});
}

void leader_observation::report(leader_change now) {
  if (auto news = reports_.take(std::move(now))) changes_.publish(*std::move(news));
}

void leader_observation::end() noexcept {
  subscription candidates;
  subscription leader;
  const std::scoped_lock lock(mutex_);
  ended_ = true;
  std::swap(candidates_, candidates);
  std::swap(leader_, leader);
}

}  // namespace zkr::recipes
