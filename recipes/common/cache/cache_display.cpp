#include "recipes/common/cache/cache_display.hpp"

#include <algorithm>

namespace zkr::recipes {

bool have_same_problem(const tree_snapshot& left, const tree_snapshot& right) noexcept {
  if (!left.problem || !right.problem) return !left.problem && !right.problem;
  return left.problem->code() == right.problem->code() && left.problem->path() == right.problem->path();
}

void cache_display::see(const stat_t& stat) noexcept { seen_ = std::max({seen_, stat.czxid, stat.mzxid, stat.pzxid}); }

void cache_display::change(const std::optional<stat_t>& before, const stat_t& now) noexcept {
  // The cache already had every change up to the zxid `as_of`. If it now finds a new change whose zxid is not higher, the
  // servers have lost data and are reusing zxids, so `as_of` starts again at 0.
  const bool other_node = !before || before->czxid != now.czxid;
  const bool known = !other_node && before->mzxid == now.mzxid;
  const auto changed = other_node ? now.czxid : now.mzxid;
  if (complete_ && !known && changed <= view_->shown.as_of) view_->shown.as_of = 0;
}

/// Returns whether the cached tree should be published now.
bool cache_display::settle(const std::optional<read_waves::progress>& reached, bool all_is_known) noexcept {
  if (reached) {
    view_->reached = *reached;
    fresh_ = ever_fresh_ = true;
    complete_ = all_is_known;
    view_->shown.as_of = std::max(view_->shown.as_of, reached->zxid);
  }
  if (!reached && (!ever_fresh_ || unshown_replies_ < most_unshown_replies)) return false;
  unshown_replies_ = 0;
  return true;
}

void cache_display::tell(const tree_snapshot& before, bool newly_settled, actions& out) {
  auto& shown = view_->shown;
  shown.state = fresh_ ? freshness::fresh : freshness::suspended;
  const bool differs = shown.root != before.root || shown.state != before.state || shown.as_of != before.as_of ||
                       !have_same_problem(shown, before);
  if (newly_settled || differs) {
    out.emplace_back(
        emit_action{.what = emit_changed, .text = std::string(to_string(shown.state)), .number = shown.as_of});
  }
}

void cache_display::unload(error why, actions& out) {
  const auto before = view_->shown;
  fresh_ = ever_fresh_ = complete_ = view_->settled = false;
  view_->shown.problem = std::move(why);
  tell(before, false, out);
}

void cache_display::end(std::optional<error> why, actions& out) {
  view_->settled = false;
  view_->shown.state = freshness::suspended;
  view_->shown.problem = std::move(why);
  out.emplace_back(emit_action{.what = emit_failed, .problem = view_->shown.problem});
  out.emplace_back(finish{});
}

}  // namespace zkr::recipes
