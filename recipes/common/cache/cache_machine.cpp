#include "recipes/common/cache/cache_machine.hpp"

#include <algorithm>
#include <numeric>
#include <utility>

#include "zkrecipes/path.hpp"

namespace zkr::recipes {
namespace {

bool same_data(const stat_t& a, const stat_t& b) noexcept { return a.czxid == b.czxid && a.mzxid == b.mzxid; }

/// Removes a watch that has fired from `watches`. Returns whether it was pending.
bool remove_fired_watch(std::unordered_map<std::string, tag>& watches, const watch_fired& fired) {
  const auto found = watches.find(fired.path);
  if (found == watches.end() || found->second != fired.tag) return false;
  watches.erase(found);
  return true;
}

/// Calls `visit` once for every name, in scattered order (the stride is the golden ratio of the list's length). The size of
/// a batch of reads is estimated from earlier batches. Scattering keeps that estimate good even if the large znodes have
/// neighbouring names.
template <typename Visitor>
void visit_scattered(const std::vector<std::string>& names, Visitor visit) {
  if (names.empty()) return;
  auto stride = names.size() * 6'180'340 / 10'000'000;
  while (std::gcd(stride, names.size()) != 1) ++stride;
  for (std::size_t i = 0; i < names.size(); ++i) visit(names[i * stride % names.size()]);
}

}  // namespace

cache_machine::cache_machine(cache_settings settings, std::shared_ptr<cache_view> view)
    : settings_(std::move(settings)),
      watch_by_(settings_.watch),
      display_(std::move(view), settings_.path),
      known_(settings_.path),
      looked_at_(settings_.path) {}

void cache_machine::on(const event& what, context&, actions& out) {
  if (stage_ == stage::ended) return;
  cause_ = waves_.open();
  if (std::holds_alternative<start>(what)) {
    connected_ = true;
    follow(out);
  } else if (std::holds_alternative<session_begun>(what)) {
    connected_ = true;
    display_.session_began();
    send_barrier(out);
  } else if (const auto* answer = std::get_if<reply>(&what)) {
    on_reply(*answer, out);
  } else if (const auto* fired = std::get_if<watch_fired>(&what)) {
    on_watch(*fired);
  } else if (const auto* timer = std::get_if<timer_fired>(&what)) {
    if (timer->tag == round_) on_round(out);
  } else if (std::holds_alternative<suspended>(what)) {
    connected_ = false;
    display_.suspend();
  } else if (std::holds_alternative<reconnected>(what)) {
    connected_ = true;
    if (has_watches()) follow(out);
  } else if (std::holds_alternative<session_over>(what)) {
    end_session();
  } else if (const auto* stop = std::get_if<cancel>(&what)) {
    return end(error(stop->why, settings_.recipe, settings_.path), out);
  } else if (std::holds_alternative<shut_down>(what)) {
    return end(error(errc::closed, settings_.recipe, settings_.path), out);
  }
  proceed(out);
}

void cache_machine::on_message(const std::any& what, context&, actions& out) {
  wants_comparison_ = wants_comparison_ || std::any_cast<compare_all>(&what) != nullptr;
  cause_ = waves_.open();
  proceed(out);
}

void cache_machine::proceed(actions& out) {
  if (stage_ == stage::ended) return;
  keep_member_watch();
  // Only one comparison with the server runs at a time. Otherwise calls of refresh() that time out and retry could fill the
  // request queue.
  const bool compares = wants_comparison_ && stage_ == stage::following && connected_ && comparisons_ == 0;
  if (compares) {
    wants_comparison_ = false;
    doubts_watches_ = true;
    cause_ = waves_.open();
    compare(settings_.path);
  }
  pump(out);
  show(out);
  if (compares) out.emplace_back(emit_action{.what = emit_comparing});
}

// ---- sessions and connections ---------------------------------------------------------------------------------------

void cache_machine::end_session() {
  stage_ = stage::idle;
  connected_ = false;
  display_.suspend();
  asked_.clear();
  of_nodes_.clear();
  of_children_.clear();
}

/// Sends a write barrier, because the new session's server may lag behind what the previous session saw.
void cache_machine::send_barrier(actions& out) {
  stage_ = stage::fencing;
  out.emplace_back(request{barrier_ = ++last_tag_, recipes::fence{settings_.path}});
}

void cache_machine::on_barrier(const reply& answer, actions& out) {
  barrier_ = 0;
  if (answer.value) return follow(out);
  switch (classify(answer.value.error())) {
    case trouble::over: return;
    case trouble::refused: display_.unload(answer.value.error(), out); return arm_round(out);
    default: return send_barrier(out);
  }
}

/// Sets the watch and then compares the whole tree, to find missed changes. A recursive watch lasts for only one
/// connection.
void cache_machine::follow(actions& out) {
  watch_stands_ = watch_by_ != cache_watch::whole_tree;
  if (!watch_stands_) {
    out.emplace_back(request{watch_ = ++last_tag_, check_exists{.path = settings_.path, .whole_tree = true}});
    arm_round(out);
  }
  compare_anew();
}

void cache_machine::compare_anew() {
  stage_ = stage::following;
  wanted_.clear();
  told_.clear();
  asked_.clear();  // The reply to an earlier listing would start a second comparison of that subtree.
  waves_.restart();
  cause_ = waves_.open();
  batches_ = root_lists_ = comparisons_ = 0;
  additions_.clear();
  doubts_watches_ = false;
  compare(settings_.path);
}

void cache_machine::on_watching(const reply& answer, actions& out) {
  const auto* const why = answer.value ? nullptr : &answer.value.error();
  // The recursive watch is unavailable, so use one-shot watches. Servers reject the watch with various errors, and the
  // driver also withdraws it if its events prove to be useless.
  if (why != nullptr && classify(*why) == trouble::refused) {
    watch_by_ = cache_watch::one_shots;
    watch_ = 0;
    watch_stands_ = false;
    display_.suspend();
    asked_.clear();
    if (stage_ == stage::following) follow(out);
    return;
  }
  // If the request was lost, the next connection, session or periodic check repeats it.
  watch_stands_ = why == nullptr;
  if (!watch_stands_) watch_ = 0;
}

// ---- requests -------------------------------------------------------------------------------------------------------

/// Whether to list a znode's children together with its read, because the listing is certain to be needed.
bool cache_machine::listed_with(const std::string& path) const {
  return depth_of(path) < settings_.max_depth && (is_root(path) || watch_by_ == cache_watch::one_shots);
}

bool cache_machine::is_being_read(const std::string& path) const {
  return std::ranges::any_of(asked_, [&](const auto& one) {
    return one.second.what == kind::read && one.second.how == reach::everything && one.second.path == path;
  });
}

/// Whether the cache of a group needs a child watch, because the recursive watch does not report unreadable members. A child
/// watch costs one listing per change. So a large group gets one only after an unreadable member has been found.
bool cache_machine::needs_member_watch() const {
  return settings_.members && watch_by_ == cache_watch::whole_tree &&
         (known_.size() <= most_listed_members + 1 || !refused_.empty());
}

/// Queues a listing that sets the group's child watch, if that watch is needed but missing. This happens, for example, after
/// the group's znode was created. The cache does not count as caught up until the listing has its reply.
void cache_machine::keep_member_watch() {
  if (stage_ != stage::following || !connected_ || root_lists_ != 0 || !needs_member_watch()) return;
  const auto& root = settings_.path;
  if (of_children_.contains(root) || known_.find(root) == nullptr || refused_.contains(root)) return;
  want(kind::list, root, reach::children);
}

/// Queues the requests that compare a znode and its descendants with the server.
void cache_machine::compare(const std::string& path) {
  const bool lists = listed_with(path);
  // If the znode has a data watch, a listing is enough. The stat in the listing's reply reveals any missed change of data.
  const bool list_is_enough =
      (settings_.members && is_root(path)) || (of_nodes_.contains(path) && known_.find(path) != nullptr);
  if (!lists || !list_is_enough) want(kind::read, path, reach::everything);
  if (lists) want(kind::list, path, reach::everything);
}

void cache_machine::want(kind what, std::string path, reach how) {
  if (what == kind::read && how == reach::itself) {
    const auto [queued, is_new] = told_.try_emplace(path, cause_);
    if (!is_new && queued->second <= cause_) return;
  }
  if (what == kind::list && is_root(path)) ++root_lists_;
  // Decide whether the reply may reveal a znode that the cache does not know. With a recursive watch, an event announces
  // each new znode, so only the listings of a full comparison can reveal one.
  const bool may_add = what == kind::list ? watch_by_ != cache_watch::whole_tree || how == reach::everything
                                          : what == kind::read && known_.find(path) == nullptr;
  enqueue({.what = what, .path = std::move(path), .how = how, .may_add = may_add});
}

void cache_machine::enqueue(query next) {
  next.wave = cause_;
  if (next.may_add) ++additions_[cause_];
  if (next.how == reach::everything) ++comparisons_;
  waves_.add(cause_, display_.seen());
  wanted_.push_back(std::move(next));
}

/// Queues a read that confirms a deletion. The read follows the pending reads of new znodes. So if a client creates one znode
/// and then deletes another, every snapshot contains at least one of the two.
void cache_machine::confirm_deletion(std::string path, int earlier) {
  enqueue({.path = std::move(path), .confirmations = earlier + 1});
}

/// Queues a request again, and makes the retry set its own watch. The first attempt may have set none, because an earlier
/// watch was still pending. That watch has fired since. A retry without its own watch could be repeated forever.
void cache_machine::retry(const query& asked) {
  waves_.retried(cause_);
  const auto queued = wanted_.size();
  want(asked.what, asked.path, asked.how);
  if (wanted_.size() != queued) wanted_.back().watch = true;
}

/// Interleaves the last `siblings` reads of the queue with the reads of other directories. These reads are for children of
/// one znode. To learn how large such children are, the driver waits for replies after 4 reads, after 16, and so on. The
/// reads of other directories keep the connection busy during those waits.
void cache_machine::take_turns(std::size_t siblings) {
  for (std::size_t sent = 4; sent < siblings; sent *= 4) {
    wanted_[wanted_.size() - siblings + sent - 1].postpones = static_cast<std::uint32_t>(siblings - sent);
  }
}

/// Returns how many reads may be in flight. A server keeps all replies in memory until it has sent them.
std::size_t cache_machine::window() const {
  const auto requests = settings_.max_in_flight;
  const auto expected = sizes_.expected();
  if (watch_by_ == cache_watch::one_shots) return std::clamp<std::size_t>(most_watched_bytes / expected, 1, requests);
  // A cache without watches does not know whether the server accepts batched reads. So it allows fewer reads in flight.
  const std::size_t reads_per_request = watch_by_ == cache_watch::nothing ? 16 : 64;
  return std::max(requests, std::min(most_watched_bytes / expected, requests * std::min(requests, reads_per_request)));
}

/// Sends the queued requests. Reads that are sent together travel as one batch. To keep batches large, this function sends
/// nothing until many more reads fit under the limit on reads in flight.
void cache_machine::pump(actions& out) {
  if (stage_ != stage::following) return;
  const auto most_reads = window();
  const auto most = std::min(most_reads, settings_.max_in_flight);
  if (asked_.size() > most / 2 && (asked_.size() + most > most_reads || batches_ >= most)) return;
  const auto before = last_tag_;
  while (!wanted_.empty() && asked_.size() < (wanted_.front().what == kind::read ? most_reads : most)) {
    auto next = std::move(wanted_.front());
    wanted_.pop_front();
    for (std::uint32_t i = 0; i < next.postpones; ++i, wanted_.pop_front())
      wanted_.push_back(std::move(wanted_.front()));
    ask(std::move(next), out);
  }
  if (last_tag_ == before) return;
  asked_.at(last_tag_).ends_batch = true;
  ++batches_;
}

void cache_machine::ask(query next, actions& out) {
  if (next.what == kind::read && next.how == reach::itself) told_.erase(next.path);
  const auto which = ++last_tag_;
  const bool needs_watch = watch_by_ == cache_watch::one_shots || (next.what == kind::list && needs_member_watch());
  next.watch = needs_watch && (next.watch || !watches_by(next.what).contains(next.path));
  switch (next.what) {
    // `is_small` lets the driver count a missing znode as a small one when it sizes its batches. That is safe, because
    // visit_scattered() spreads the reads over the whole directory.
    case kind::read:
      out.emplace_back(request{which, read_node{.path = next.path, .watch = next.watch, .is_small = true}});
      break;
    case kind::list: out.emplace_back(request{which, list_children{next.path, next.watch}}); break;
    case kind::exists:
    case kind::bare: out.emplace_back(request{which, check_exists{next.path, next.watch}}); break;
  }
  asked_.emplace(which, std::move(next));
}

void cache_machine::on_reply(const reply& answer, actions& out) {
  if (answer.tag == barrier_) return on_barrier(answer, out);
  if (answer.tag == watch_) return on_watching(answer, out);
  const auto found = asked_.extract(answer.tag);
  if (!found) return;
  const auto& asked = found.mapped();
  display_.replied();
  waves_.answered(cause_ = asked.wave);
  // A reply that arrives out of order counts as a retry. It means that the server has rejected a batch of reads, and the
  // driver has sent them again one by one.
  if (asked.what == kind::read && answer.tag < latest_read_) waves_.retried(cause_);
  if (asked.what == kind::read) latest_read_ = std::max(latest_read_, answer.tag);
  if (asked.ends_batch) --batches_;
  if (asked.how == reach::everything) --comparisons_;
  if (asked.may_add && --additions_.at(asked.wave) == 0) additions_.erase(asked.wave);
  if (asked.what == kind::read && !answer.value && answer.value.error().code() == errc::no_node) sizes_.add(0);
  if (asked.what == kind::list && is_root(asked.path)) --root_lists_;
  const bool asks_whether = asked.what == kind::exists || asked.what == kind::bare;
  const bool leaves_watch = answer.value || (asks_whether && answer.value.error().code() == errc::no_node);
  auto& watches = watches_by(asked.what);
  if (asked.watch && leaves_watch) watches[asked.path] = answer.tag;
  if (stage_ == stage::failed) return;
  if (shows_lost_watch(asked, answer)) {
    of_nodes_.erase(asked.path);
    of_children_.erase(asked.path);
    return compare(asked.path);
  }
  if (!answer.value) return on_failure(asked, answer.value.error(), out);
  if (watch_by_ == cache_watch::one_shots && !watches.contains(asked.path)) return retry(asked);
  switch (asked.what) {
    case kind::read: return on_read(asked, *settled<node>(answer.value), out);
    case kind::list: return on_listed(asked, *settled<child_list>(answer.value), out);
    case kind::exists: return on_exists(asked, *settled<stat_t>(answer.value));
    case kind::bare:  // Another read may have succeeded meanwhile.
      if (refused_.contains(asked.path)) take(asked.path, {{}, *settled<stat_t>(answer.value)});
  }
}

/// Whether a comparison has found a change that a pending one-shot watch should have reported. The server uses up such a
/// watch without an event if the client may not read the znode at that moment.
bool cache_machine::shows_lost_watch(const query& asked, const reply& answer) const {
  if (!doubts_watches_ || watch_by_ != cache_watch::one_shots || asked.how != reach::everything || asked.watch)
    return false;
  const auto* const here = known_.find(asked.path);
  if (!answer.value) return here != nullptr && answer.value.error().code() == errc::no_node;
  if (here == nullptr) return true;
  const auto& before = here->node->stat;
  if (asked.what == kind::read) return !same_data(before, settled<node>(answer.value)->stat);
  const auto now = settled<child_list>(answer.value)->stat;
  return !same_data(before, now) || before.pzxid != now.pzxid;
}

void cache_machine::on_failure(const query& asked, const error& why, actions& out) {
  if (why.code() == errc::no_node) return on_missing(asked);
  switch (classify(why)) {
    case trouble::over:  // session_over or shut_down follows
      connected_ = false;
      return display_.suspend();
    case trouble::refused: {
      if (why.code() == errc::no_auth) return on_refused(asked, why, out);
      // Any error other than `no_auth` stops the whole cache until the next reload. Add the znode's path, because the error
      // of a batched read has no path.
      error problem(why.code(), settings_.recipe, asked.path, why.detail());
      if (reload_wait_ == 0 && watch_by_ != cache_watch::nothing)
        out.emplace_back(emit_action{.what = emit_report, .problem = problem});
      return stop_until_reload(std::move(problem), out);
    }
    default:
      waves_.retried(cause_);
      return asked.how == reach::everything ? compare(asked.path) : want(asked.what, asked.path, asked.how);
  }
}

void cache_machine::on_read(const query& asked, const node& now, actions& out) {
  sizes_.add(now.data.size());
  const auto* const before = known_.find(asked.path);
  const bool same = before != nullptr && before->node->stat.czxid == now.stat.czxid;
  refused_.erase(asked.path);
  if (!take(asked.path, now)) return;
  if (known_.size() > settings_.max_nodes) return stop_too_large(out);
  if (now.stat.num_children == 0) keep_children(asked.path, {});
  if (depth_of(asked.path) == settings_.max_depth) return;
  const bool nothing_to_list = now.stat.num_children == 0 && watch_by_ != cache_watch::one_shots;
  const bool all_are_known = same && asked.how == reach::itself;
  const bool is_being_listed = asked.how == reach::everything && listed_with(asked.path);
  if (nothing_to_list || all_are_known || is_being_listed) return;
  want(kind::list, asked.path, std::max(asked.how, reach::children));
}

void cache_machine::on_listed(const query& asked, const child_list& now, actions& out) {
  if (settings_.members && known_.find(asked.path) == nullptr) take(asked.path, {{}, now.stat});
  const auto* const here = known_.find(asked.path);
  if (here == nullptr) {
    // The znode is not cached: it is gone, or unreadable, or its read is still in flight. A read in flight relies on this
    // listing for the children, but we cannot store them yet. So in that case, repeat the listing.
    const bool is_relied_on = asked.how == reach::everything && listed_with(asked.path) && !now.names.empty();
    if (is_relied_on && is_being_read(asked.path)) retry(asked);
    return;
  }
  refused_.erase(asked.path);
  if (same_data(here->node->stat, now.stat)) {
    take(asked.path, {here->node->data, now.stat});
  } else {
    want(kind::read, asked.path);
  }
  auto names = now.names;
  std::erase_if(names, [&](const std::string& name) {
    return std::any_of(settings_.exclude.begin(), settings_.exclude.end(),
                       [&](const std::string& one) { return one == name || one == join_path(asked.path, name); });
  });
  if (names.size() >= settings_.max_nodes) return stop_too_large(out);
  std::sort(names.begin(), names.end());
  if (settings_.members) {  // Only a listing shows that an unreadable member has left.
    std::erase_if(refused_, [&](const auto& one) {
      return !std::binary_search(names.begin(), names.end(), node_name(one.first));
    });
  }
  const auto queued = wanted_.size();
  visit_scattered(names, [&](const std::string& name) {
    auto path = join_path(asked.path, name);
    if (asked.how == reach::everything) {
      compare(path);
    } else if (known_.find(path) == nullptr) {
      want(kind::read, std::move(path));
    }
  });
  if (asked.how == reach::everything && watch_by_ == cache_watch::whole_tree) take_turns(wanted_.size() - queued);
  keep_children(asked.path, std::move(names));
}

/// Removes the cached children that are not in `sorted_names`. While new znodes are being read, the removal is postponed,
/// because those znodes may replace the deleted ones.
void cache_machine::keep_children(const std::string& path, std::vector<std::string> sorted_names) {
  const auto listed = static_cast<std::ptrdiff_t>(sorted_names.size());
  if (!additions_.empty()) {
    for (const auto& child : known_.find(path)->children) {
      if (!child->node || std::binary_search(sorted_names.begin(), sorted_names.begin() + listed, child->name))
        continue;
      confirm_deletion(join_path(path, child->name));
      sorted_names.push_back(child->name);
    }
  }
  std::inplace_merge(sorted_names.begin(), sorted_names.begin() + listed, sorted_names.end());
  known_.keep_children(path, sorted_names);
}

void cache_machine::on_exists(const query& asked, const stat_t& now) {
  const auto* const here = known_.find(asked.path);
  if (here == nullptr) return compare(asked.path);
  const auto& known = here->node->stat;
  const bool differs = !same_data(known, now) || known.pzxid != now.pzxid || known.num_children != now.num_children ||
                       known.aversion != now.aversion;
  if (differs) want(kind::read, asked.path, reach::children);
}

/// Handles a read that an ACL denies. The cache leaves out the znode and its descendants. A member of a group stays in the
/// cache, but without its data. The next periodic check tries the read again.
void cache_machine::on_refused(const query& asked, const error& why, actions& out) {
  const bool caller_is_told = watch_by_ == cache_watch::nothing && (settings_.members || is_root(asked.path));
  const bool is_new = refused_.emplace(asked.path, why).second;
  if (is_new && !caller_is_told) out.emplace_back(emit_action{.what = emit_report, .problem = why});
  arm_round(out);
  if (settings_.members && asked.what == kind::read) return want(kind::bare, asked.path);
  display_.leave_out();
  if (!settings_.members) return known_.remove(asked.path);
  // Since 3.8.4 and 3.9.2, exists needs READ too. The error still shows that the member exists.
  if (!is_root(asked.path)) take(asked.path, {});
}

/// Handles a read that has found no znode. While new znodes are being read, the znode stays in the cache, because one of them
/// may be its replacement. Otherwise a snapshot could lack both. For new znodes in a later wave (group of requests), we wait
/// only as many round trips as loading one znode takes, or a steady stream of new znodes could hide the deletion forever.
/// With one-shot watches that takes longer, because it needs both a listing and a read.
void cache_machine::on_missing(const query& asked) {
  const int most_for_later_waves = watch_by_ == cache_watch::one_shots ? 3 : 1;
  const bool may_be_replaced =
      !additions_.empty() && (asked.confirmations < most_for_later_waves || additions_.begin()->first <= asked.wave);
  if (may_be_replaced && !is_root(asked.path) && known_.find(asked.path) != nullptr)
    return confirm_deletion(asked.path, asked.confirmations);
  on_gone(asked.path);
}

void cache_machine::on_gone(const std::string& path) {
  forget(path);
  if (!is_root(path) || watch_by_ != cache_watch::one_shots || of_nodes_.contains(path)) return;
  // Queue only one `exists` for the root, because a second one would delay the report of the deletion.
  const bool is_queued = std::ranges::any_of(
      wanted_, [&](const query& one) { return one.what == kind::exists && one.path == path && one.wave <= cause_; });
  if (!is_queued) want(kind::exists, path);
}

// ---- changes --------------------------------------------------------------------------------------------------------

void cache_machine::on_watch(const watch_fired& fired) {
  if (!has_watches()) return;
  const bool of_tree = fired.tag == watch_ && depth_of(fired.path) <= settings_.max_depth;
  const bool of_node = of_tree || remove_fired_watch(of_nodes_, fired);
  if (!of_node && !remove_fired_watch(of_children_, fired)) return;
  if (stage_ == stage::failed) return;
  switch (fired.type) {
    case watch_event_type::children_changed: return want(kind::list, fired.path, reach::children);
    case watch_event_type::removed:
      // If a recursive watch reports that the root was deleted, confirm that with a read. ClickHouse Keeper puts the root's
      // path into the event even if only a descendant was deleted.
      if (known_.find(fired.path) == nullptr || (is_root(fired.path) && !of_tree)) {
        on_gone(fired.path);
      } else if (of_node) {  // If only the child watch has fired, wait for the data watch to fire too.
        confirm_deletion(fired.path);
      }
      break;
    default: want(kind::read, fired.path);
  }
  // The parent's stat has changed too, because it counts the children.
  if (of_tree && fired.type != watch_event_type::data_changed && !is_root(fired.path)) {
    want(kind::read, std::string(parent_path(fired.path)));
  }
}

void cache_machine::arm_round(actions& out) {
  if (round_ == 0) out.emplace_back(start_timer{round_ = ++last_tag_, round});
}

void cache_machine::on_round(actions& out) {
  round_ = 0;
  if (watch_by_ == cache_watch::whole_tree || !refused_.empty()) arm_round(out);
  if (stage_ == stage::fencing && barrier_ == 0) return send_barrier(out);
  if (stage_ == stage::failed) return reload_if_due(out);
  if (stage_ != stage::following || !connected_) return;
  if (!watch_stands_ && watch_ == 0) return follow(out);
  const bool busy = skipped_round_ = !wanted_.empty() && !skipped_round_;
  for (const auto& [path, why] : refused_) {
    // With a recursive watch, skip a group's unreadable members. They are cached, so the periodic sample of cached znodes
    // below includes them.
    const bool covered = watch_by_ == cache_watch::whole_tree && known_.find(path) != nullptr;
    if (is_root(path) || !covered) compare(path);
  }
  if (busy || watch_by_ != cache_watch::whole_tree) return;
  const auto count = std::min(most_looks, known_.size() / least_rounds + 1);
  auto some = known_.some(looked_at_, count);
  looked_at_ = some.size() == count ? some.back() : settings_.path;
  want(kind::exists, settings_.path);
  for (auto& path : some) want(kind::exists, std::move(path));
}

// ---- the cached tree ------------------------------------------------------------------------------------------------

std::size_t cache_machine::depth_of(std::string_view path) const {
  if (is_root(path)) return 0;
  path.remove_prefix(settings_.path == "/" ? 0 : settings_.path.size());
  return static_cast<std::size_t>(std::count(path.begin(), path.end(), '/'));
}

/// Stores a znode. Returns false if its parent is not cached, because the parent is deleted or unreadable.
bool cache_machine::take(const std::string& path, node now) {
  display_.see(now.stat);
  const auto* const before = known_.find(path);
  if (before == nullptr && !is_root(path) && known_.find(parent_path(path)) == nullptr) return false;
  const bool is_readable = is_root(path) || !refused_.contains(path);
  const bool is_same = before != nullptr && before->node->stat == now.stat && before->node->data == now.data;
  if (is_same && is_unreadable(*before) != is_readable) return true;
  display_.change(before == nullptr ? std::nullopt : std::optional(before->node->stat), now.stat);
  known_.put(path, std::move(now), is_readable);
  return true;
}

/// Removes a znode and its descendants.
void cache_machine::forget(const std::string& path) {
  std::erase_if(refused_, [&](const auto& one) {
    const std::string_view other = one.first;
    return other.starts_with(path) && (other.size() == path.size() || path == "/" || other[path.size()] == '/');
  });
  known_.remove(path);
}

// ---- snapshots ------------------------------------------------------------------------------------------------------

void cache_machine::show(actions& out) {
  const bool follows = stage_ == stage::following && connected_ && watch_stands_;
  const auto first = refused_.begin();  // The map is sorted, so an unreadable root comes first.
  display_.show(
      follows, waves_, first != refused_.end() ? &first->second : nullptr, [this] { return known_.share(); }, out);
  if (!follows || !waves_.is_idle()) return;
  reload_wait_ = 0;
  if (watch_by_ != cache_watch::nothing) return;
  stage_ = stage::ended;
  out.emplace_back(finish{});
}

/// Stops a cache that exceeds `max_nodes`, and forgets its znodes. Otherwise znodes that are deleted in the meantime would
/// still count toward the limit at the next reload.
void cache_machine::stop_too_large(actions& out) {
  forget(settings_.path);
  stop_until_reload(error(errc::too_large, settings_.recipe, settings_.path,
                          "the tree has more than " + std::to_string(settings_.max_nodes) +
                              " znodes; raise max_nodes or cache a smaller tree"),
                    out);
}

/// Stops reading until the next attempt to load the tree. The last snapshot stays, with the problem `why`. The machine
/// remembers its pending watches, so that repeated attempts do not set duplicates.
void cache_machine::stop_until_reload(error why, actions& out) {
  stage_ = stage::failed;
  wanted_.clear();
  rounds_to_reload_ = reload_wait_ = std::clamp<std::size_t>(2 * reload_wait_, 1, most_rounds_to_reload);
  display_.unload(std::move(why), out);
  arm_round(out);
}

void cache_machine::reload_if_due(actions& out) {
  if (!connected_) return;  // The next connection reloads.
  if (--rounds_to_reload_ != 0) return arm_round(out);
  watch_stands_ ? compare_anew() : follow(out);
}

void cache_machine::end(std::optional<error> why, actions& out) {
  stage_ = stage::ended;
  display_.end(std::move(why), out);
}

}  // namespace zkr::recipes
