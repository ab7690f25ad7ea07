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

/// Returns twice the number of children ever created, modulo 2^32. Servers report cversion = 2 x creations -
/// num_children.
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

/// A new session reads everything again, because its server may show an older state or a recreated directory.
void change_reader_machine::begin() {
  tree_watch_ = tree_watch::unset;
  read_anew();
}

void change_reader_machine::read_anew() {
  forget_listing();
  list();
}

void change_reader_machine::forget_listing() {
  enter("following");
  reading_ = 0;
  removal_refused_ = removing_ = follows_barrier_ = round_is_due_ = false;
  listed_.clear();
  found_.clear();
  failure_.reset();
  check_later();
}

// ---- rounds ---------------------------------------------------------------------------------------------------------

void change_reader_machine::on_watch() {
  round_is_due_ = true;
  if (!in_round_) begin_round();
}

void change_reader_machine::begin_round() {
  if (tree_watch_ != tree_watch::set) return list();
  in_round_ = true;
  round_is_due_ = false;
  ask(check_exists{path()}, &change_reader_machine::on_checked);
}

void change_reader_machine::end_round() {
  in_round_ = false;
  if (round_is_due_) begin_round();
}

// ---- the persistent watch -------------------------------------------------------------------------------------------

void change_reader_machine::watch_persistently() {
  tree_watch_ = tree_watch::set;
  const auto failed = [this] {
    tree_watch_ = tree_watch::failed;
    on_watch();
  };
  watch_tree(
      path(), [this](const watch_fired& fired) { on_tree_event(fired); }, failed);
  check_later();
}

void change_reader_machine::check_later() {
  if (tree_watch_ != tree_watch::set) return;
  after(check_interval, [this] {
    on_watch();
    check_later();
  });
}

void change_reader_machine::on_tree_event(const watch_fired& fired) {
  if (fired.type == watch_event_type::data_changed) return;
  if (fired.path != path()) {
    if (parent_path(fired.path) != path()) return;
    const std::string name(node_name(fired.path));
    // Count only notifications. If any other child is created, our counts disagree with the directory's stat. on_checked()
    // then lists the directory, and reports the unexpected name.
    if (sequence_of(name, settings_.prefix)) {
      const bool exists = announced_.exists[name] = fired.type == watch_event_type::created;
      ++(exists ? announced_.creations : announced_.deletions);
    }
  }
  on_watch();
}

/// Compares the directory's stat with the creations and deletions that the persistent watch has reported. If the counts
/// match, no event is missing, and no listing is needed. This works because the server sends the event for a change before
/// any reply that shows the change.
void change_reader_machine::on_checked(settled<stat_t> directory) {
  const auto events = std::exchange(announced_, {});
  const auto children = static_cast<std::uint32_t>(listed_stat_.num_children) + events.creations - events.deletions;
  const bool accounted_for = directory && directory->czxid == directory_ &&
                             twice_creations(*directory) == twice_creations(listed_stat_) + 2 * events.creations &&
                             static_cast<std::uint32_t>(directory->num_children) == children;
  // If the persistent watch has failed meanwhile, list the directory too, because a listing sets a child watch.
  if (!accounted_for || tree_watch_ != tree_watch::set) return list();
  round_is_due_ = false;
  listed_stat_ = *directory;
  for (const auto& [name, exists] : events.exists) {
    const auto sequence = sequence_of(name, settings_.prefix);
    if (exists && sequence) {
      read_if_new(name, *sequence);
    } else {
      listed_.erase(name);
    }
  }
  if (reading_ == 0) report_changes();
}

// ---- the directory --------------------------------------------------------------------------------------------------

void change_reader_machine::list() {
  in_round_ = true;
  round_is_due_ = false;
  ask(list_children{path(), true}, &change_reader_machine::on_listed, &change_reader_machine::on_watch);
}

void change_reader_machine::on_listed(settled<child_list> all) {
  const bool follows_barrier = std::exchange(follows_barrier_, false);
  announced_ = {};
  if (all && last_ && all->stat.pzxid < last_->czxid) {
    if (!follows_barrier) return list_after_barrier();
    forget_lost_history(all->stat);
  }
  if (all) return take_names(*all);
  if (!all.is(errc::no_node)) return refused(all.error());
  ask(check_exists{path(), true}, &change_reader_machine::on_directory, &change_reader_machine::on_watch);
}

/// Lists the directory again after a write barrier. The last listing was older than our last report, so the server may lag.
void change_reader_machine::list_after_barrier() {
  forget_listing();
  follows_barrier_ = true;
  fence_off();
  ask_behind(list_children{path(), true}, &change_reader_machine::on_listed, &change_reader_machine::on_watch);
}

/// Resets the reader's position after the servers were restored from a backup. New notifications may then reuse the names
/// and zxids of notifications that were already reported, and the reader would skip them.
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
  listed_stat_ = all.stat;
  if (tree_watch_ == tree_watch::unset && all.names.size() > settings_.most_listed) watch_persistently();
  const std::set<std::string> present(all.names.begin(), all.names.end());
  std::erase_if(listed_, [&](const auto& one) { return present.count(one.first) == 0; });
  std::vector<std::string> unknown;
  for (const auto& name : present) {
    if (const auto sequence = sequence_of(name, settings_.prefix)) {
      read_if_new(name, *sequence);
    } else {
      unknown.push_back(name);
    }
  }
  for (auto& one :
       unknown_.news(std::move(unknown), change_recipe, path(), "the znode's name is not that of a notification"))
    report(std::move(one));
  if (reading_ == 0) report_changes();
}

/// Handles the exists reply for a directory that was missing.
void change_reader_machine::on_directory(settled<stat_t> directory) {
  if (directory) return read_anew();  // This drops the exists watch, which does not report children.
  if (!directory.is(errc::no_node)) return refused(directory.error());
  directory_ = 0;
  creations_.reset();
  listed_.clear();
  problem_told_ = false;
  if (!std::exchange(absent_, true)) tell({.may_have_missed = true});
  end_round();
}

// ---- notifications --------------------------------------------------------------------------------------------------

void change_reader_machine::read_if_new(const std::string& name, std::int32_t sequence) {
  if (!listed_.try_emplace(name, listed{.at = {.sequence = sequence}}).second) return;
  ++reading_;
  ask(read_node{join_path(path(), name)}, [this, name](settled<node> seen) { on_read(name, seen); });
}

void change_reader_machine::on_read(const std::string& name, settled<node> seen) {
  if (seen) {
    auto& one = listed_.at(name);
    one.at.czxid = seen->stat.czxid;
    one.ctime = seen->stat.ctime;
    if (!last_ || last_->before(one.at)) found_.push_back({one.at, {name, seen->data, one.at.czxid, one.ctime}});
  } else if (seen.is(errc::no_node)) {
    listed_.erase(name);
  } else if (seen.is(errc::no_auth)) {
    report(seen.error());
    unreadable_ = seen.error();
  } else {
    listed_.erase(name);
    failure_ = seen.error();
  }
  if (--reading_ == 0) failure_ ? read_again_later() : report_changes();
}

/// Postpones all new notifications, because one of them could not be read. That one may have to be reported first.
void change_reader_machine::read_again_later() {
  for (const auto& one : std::exchange(found_, {})) listed_.erase(one.what.name);
  if (const auto why = std::exchange(failure_, std::nullopt)) refused(*why);
}

/// Reports the new notifications, once all in the last listing have been read.
void change_reader_machine::report_changes() {
  std::sort(found_.begin(), found_.end(), [](const found& a, const found& b) { return a.at.before(b.at); });
  change_report news{.may_have_missed = may_have_missed_changes()};
  for (auto& one : found_) news.changes.push_back(std::move(one.what));
  if (!found_.empty()) last_ = found_.back().at;
  found_.clear();
  if (news.may_have_missed || !news.changes.empty()) tell(std::move(news));
  // Report the error on its own. A handler may skip any report that has an error, and would miss the changes in it.
  if (unreadable_) tell({.problem = std::exchange(unreadable_, std::nullopt)});
  remove_old();
  end_round();
}

/// Whether the children created since the last report differ in number from the new notifications. Updates `creations_`.
bool change_reader_machine::may_have_missed_changes() {
  const auto listed_creations = twice_creations(listed_stat_);
  if (!creations_) {
    creations_ = listed_creations;
    return true;
  }
  const auto twice = static_cast<std::int32_t>(listed_creations - *creations_);
  if (twice < 0) return false;  // This server lags behind the previous one.
  creations_ = listed_creations;
  return static_cast<std::size_t>(twice) != 2 * found_.size();
}

/// Deletes expired notifications, but only once there are enough for a batch. Batches save requests, because every reader of
/// the directory sends the same deletions.
void change_reader_machine::remove_old() {
  if (!settings_.retention || removing_) return;
  const auto newest = std::max_element(listed_.begin(), listed_.end(),
                                       [](const auto& a, const auto& b) { return a.second.at.before(b.second.at); });
  std::vector<const std::string*> expired;
  std::size_t retained = 0;
  for (auto it = listed_.begin(); it != listed_.end(); ++it) {
    const auto& one = it->second;
    if (it == newest || one.at.czxid == 0 || one.removal_answered) continue;
    if (std::chrono::milliseconds(newest->second.ctime - one.ctime) < *settings_.retention) {
      ++retained;
    } else {
      expired.push_back(&it->first);
    }
  }
  if (expired.empty()) return;
  const auto batch = std::min(most_removals, most_removal_bytes / (path().size() + expired.front()->size()) + 1);
  if (expired.size() < std::min(batch, retained / retained_per_removal)) return;
  expired.resize(std::min(batch, expired.size()));
  transaction all;
  std::vector<std::string> names;
  for (const auto* name : expired) all.remove(join_path(path(), names.emplace_back(*name)));
  removing_ = true;
  const auto removed = [this, names = std::move(names), of = directory_](settled<committed> gone) {
    removing_ = false;
    if (of == directory_) on_removed(names, gone);
    if (!in_round_) remove_old();
  };
  // A lost transaction is not resent, because the directory may have been recreated and the names reused by then.
  send_write(commit{std::move(all)},
             late_copy::accepted("It can hit a recreated directory, whose readers then report a gap."), removed,
             [this] { removing_ = false; });
}

void change_reader_machine::on_removed(const std::vector<std::string>& names, settled<committed> gone) {
  // no_auth applies to all notifications, because the directory's ACL governs deletions. Any other error applies only to the
  // notification whose deletion failed.
  const auto culprit = gone || gone.is(errc::no_auth) ? std::nullopt : gone.error().failed_operation();
  for (std::size_t i = 0; i < names.size(); ++i) {
    const auto one = listed_.find(names[i]);
    if (one != listed_.end() && culprit.value_or(i) == i) one->second.removal_answered = true;
  }
  if (!gone && !gone.is(errc::no_node) && !std::exchange(removal_refused_, true)) report(gone.error());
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
