#include "recipes/change_notifications/change_reader_machine.hpp"

#include <algorithm>
#include <set>

#include "recipes/change_notifications/recipe_name.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::recipes {
namespace {

std::optional<std::int32_t> sequence_of(std::string_view name, std::string_view prefix) {
  if (!name.starts_with(prefix)) return std::nullopt;
  return parse_sequence(name.substr(prefix.size()), {});
}

/// How many children the node has ever had, twice, modulo 2^32: the cversion that servers show is that less the number of
/// those who are there.
std::uint32_t twice_creations(const stat_t& of) noexcept {
  return static_cast<std::uint32_t>(of.cversion) + static_cast<std::uint32_t>(of.num_children);
}

}  // namespace

change_reader_machine::change_reader_machine(change_reader_settings settings,
                                             std::shared_ptr<std::vector<change_report>> reports)
    : settled_machine(change_recipe, settings.path), settings_(std::move(settings)), reports_(std::move(reports)) {}

bool change_reader_machine::position::before(const position& other) const noexcept {
  return czxid != other.czxid ? czxid < other.czxid : sequence_before(sequence, other.sequence);
}

/// All is read again in a new session: its server may show the directory as it was before, or another one.
void change_reader_machine::begin() {
  forget_listing();
  list();
}

void change_reader_machine::forget_listing() {
  enter("following");
  reading_ = 0;
  removal_refused_ = fenced_ = list_again_ = false;
  listed_.clear();
  found_.clear();
}

// ---- the directory --------------------------------------------------------------------------------------------------

void change_reader_machine::list() {
  list_again_ = false;
  ask(list_children{path(), true}, &change_reader_machine::on_listed, &change_reader_machine::on_watch);
}

void change_reader_machine::on_listed(settled<child_list> all) {
  const bool is_fenced = std::exchange(fenced_, false);
  if (all && last_ && all->stat.pzxid < last_->czxid) {
    if (!is_fenced) return list_behind_fence();
    forget_lost_history(all->stat);
  }
  if (all) return take_names(*all);
  if (!all.is(errc::no_node)) return refused(all.error());
  ask(check_exists{path(), true}, &change_reader_machine::on_directory, &change_reader_machine::on_watch);
}

/// The directory is older than what was reported. Behind a fence, that cannot be because the server lags.
void change_reader_machine::list_behind_fence() {
  forget_listing();
  fenced_ = true;
  fence_off();
  ask_behind(list_children{path(), true}, &change_reader_machine::on_listed, &change_reader_machine::on_watch);
}

/// The next notifications may get lower zxids than those that were reported, and the same names.
void change_reader_machine::forget_lost_history(const stat_t& directory) {
  const position newest{directory.pzxid, static_cast<std::int32_t>(twice_creations(directory) / 2)};
  last_ = directory.czxid == directory_ ? std::optional(newest) : std::nullopt;
  creations_.reset();
}

void change_reader_machine::take_names(const child_list& all) {
  absent_ = problem_told_ = false;
  if (all.stat.czxid != std::exchange(directory_, all.stat.czxid)) {
    creations_.reset();
    listed_.clear();
  }
  listed_creations_ = twice_creations(all.stat);
  const std::set<std::string> present(all.names.begin(), all.names.end());
  std::erase_if(listed_, [&](const auto& one) { return present.count(one.first) == 0; });
  std::vector<std::string> unknown;
  for (const auto& name : present) {
    const auto sequence = sequence_of(name, settings_.prefix);
    if (!sequence) {
      unknown.push_back(name);
    } else if (listed_.count(name) == 0) {
      listed_[name].at.sequence = *sequence;
      ++reading_;
      ask(read_node{join_path(path(), name)}, [this, name](settled<node> seen) { on_read(name, seen); });
    }
  }
  for (auto& one :
       unknown_.news(std::move(unknown), change_recipe, path(), "the znode's name is not that of a notification"))
    report(std::move(one));
  if (reading_ == 0) tell_news();
}

/// Of a directory that was missing.
void change_reader_machine::on_directory(settled<stat_t> directory) {
  if (directory) return begin();  // without this watch, which says nothing of a directory's children
  if (!directory.is(errc::no_node)) return refused(directory.error());
  directory_ = 0;
  creations_.reset();
  listed_.clear();
  problem_told_ = false;
  if (!std::exchange(absent_, true)) tell({.may_have_missed = true});
}

void change_reader_machine::on_watch() {
  list_again_ = true;
  if (reading_ == 0) list();
}

// ---- notifications --------------------------------------------------------------------------------------------------

void change_reader_machine::on_read(const std::string& name, settled<node> seen) {
  if (seen) {
    auto& one = listed_.at(name);
    one.at.czxid = seen->stat.czxid;
    one.ctime = seen->stat.ctime;
    if (!last_ || last_->before(one.at)) found_.push_back({one.at, {name, seen->data, one.at.czxid, one.ctime}});
  } else if (seen.is(errc::no_node)) {
    listed_.erase(name);
  } else {
    report(seen.error());
    unreadable_ = seen.error();
  }
  if (--reading_ == 0) tell_news();
}

/// All that the last list has shown is read.
void change_reader_machine::tell_news() {
  std::sort(found_.begin(), found_.end(), [](const found& a, const found& b) { return a.at.before(b.at); });
  change_report news{.may_have_missed = missed_some()};
  for (auto& one : found_) news.changes.push_back(std::move(one.what));
  if (!found_.empty()) last_ = found_.back().at;
  found_.clear();
  if (news.may_have_missed || !news.changes.empty()) tell(std::move(news));
  // A handler may skip a report that has a problem, so the changes are not in the same one.
  if (unreadable_) tell({.problem = std::exchange(unreadable_, std::nullopt)});
  remove_old();
  if (list_again_) list();
}

/// Whether others were created in the directory since the last report than those found. Remembers how many by now.
bool change_reader_machine::missed_some() {
  if (!creations_) {
    creations_ = listed_creations_;
    return true;
  }
  const auto twice = static_cast<std::int32_t>(listed_creations_ - *creations_);
  if (twice < 0) return false;  // a server that is behind the one that was asked before
  creations_ = listed_creations_;
  return static_cast<std::size_t>(twice) != 2 * found_.size();
}

void change_reader_machine::remove_old() {
  if (!settings_.retention) return;
  const auto newest = std::max_element(listed_.begin(), listed_.end(),
                                       [](const auto& a, const auto& b) { return a.second.at.before(b.second.at); });
  for (auto it = listed_.begin(); it != listed_.end(); ++it) {
    auto& one = it->second;
    if (it == newest || one.at.czxid == 0 || one.removing || one.stays) continue;
    if (std::chrono::milliseconds(newest->second.ctime - one.ctime) < *settings_.retention) continue;
    one.removing = true;
    // Not repeated blindly: the name may be that of a new notification by then, in a new directory.
    const auto with_the_next_list = [this, name = it->first] {
      if (const auto still = listed_.find(name); still != listed_.end()) still->second.removing = false;
    };
    const auto removed = [this, name = it->first](settled<no_data> gone) { on_removed(name, gone); };
    send_write(remove_node{join_path(path(), it->first)},
               late_copy::accepted("It can hit a recreated directory, whose readers then report a gap."), removed,
               with_the_next_list);
  }
}

void change_reader_machine::on_removed(const std::string& name, settled<no_data> gone) {
  const auto one = listed_.find(name);
  if (one == listed_.end() || !std::exchange(one->second.removing, false) || gone || gone.is(errc::no_node)) return;
  one->second.stays = true;
  if (!std::exchange(removal_refused_, true)) report(gone.error());
}

// ---- reports --------------------------------------------------------------------------------------------------------

void change_reader_machine::refused(const error& why) {
  if (!std::exchange(problem_told_, true)) tell({.problem = why});
  after(pause, &change_reader_machine::list);
}

void change_reader_machine::tell(change_report what) {
  reports_->push_back(std::move(what));
  act(emit_action{.what = emit_report_ready});
}

}  // namespace zkr::recipes
