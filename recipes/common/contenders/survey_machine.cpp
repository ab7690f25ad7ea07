#include "recipes/common/contenders/survey_machine.hpp"

#include <utility>

#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/kit/contender_data.hpp"

namespace zkr::recipes {

participant participant_of(const node& znode, std::string path, bool leads) {
  const bool is_marked = zkr::detail::is_marked(znode);
  return {.id = is_marked ? std::string(zkr::detail::payload_of(znode)) : znode.data,
          .path = std::move(path),
          .fencing_token = znode.stat.czxid,
          .leads = leads,
          .being_broken = is_marked};
}

survey_machine::survey_machine(std::string directory, std::vector<std::string> patterns, survey_scope scope,
                               std::shared_ptr<std::vector<participant>> found, election_rule rule)
    : settled_machine("survey", std::move(directory)),
      patterns_(std::move(patterns)),
      scope_(scope),
      found_(std::move(found)),
      rule_(rule) {}

void survey_machine::begin() {
  enter("listing");
  found_->clear();
  ask(list_children{path()}, &survey_machine::on_listed);
}

void survey_machine::on_listed(settled<child_list> children) {
  if (children.is(errc::no_node)) return succeed();
  if (!children) return fail(children.error());
  const auto all =
      rule_ != nullptr ? sort_election(children->names, patterns_) : sort_queue(children->names, patterns_);
  const auto first = rule_ != nullptr ? rule_(path(), all) : first_candidate::leads;
  if (!first) return fail(first.error());
  first_ = *first;
  is_paused_ = !all.pause.empty();
  const auto& candidates = all.ordered;
  if (candidates.empty()) return succeed();
  others_ = candidates.size() > 1 && scope_ == survey_scope::leader;
  unread_ = others_ ? 1 : candidates.size();
  enter("reading");
  for (std::size_t i = 0; i < unread_; ++i) {
    found_->push_back({.id = {}, .path = join_path(path(), candidates[i].name)});
    ask(read_node{found_->back().path}, [this, i](settled<node> seen) { on_read(i, seen); });
  }
}

void survey_machine::on_read(std::size_t which, settled<node> seen) {
  if (!seen && !seen.is(errc::no_node)) return fail(seen.error());
  auto& one = found_->at(which);
  one = seen ? participant_of(*seen, std::move(one.path)) : participant{};
  if (--unread_ != 0) return;
  if (is_paused_ && found_->front() == participant{}) return begin();  // The pause may forbid the next one to lead.
  std::erase(*found_, participant{});
  if (found_->empty() && others_) return begin();
  if (!found_->empty()) found_->front().leads = first_ == first_candidate::leads;
  succeed();
}

}  // namespace zkr::recipes
