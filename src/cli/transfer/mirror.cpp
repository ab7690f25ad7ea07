#include <poll.h>

#include <algorithm>
#include <atomic>
#include <limits>
#include <set>
#include <utility>

#include "cli/common/exit_status.hpp"
#include "cli/common/output_end.hpp"
#include "cli/common/signals.hpp"
#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "cli/common/wakeup.hpp"
#include "cli/transfer/copy_commands.hpp"
#include "cli/transfer/mirror_pass.hpp"
#include "cli/transfer/source_checks.hpp"
#include "cli/trees/backoff.hpp"
#include "cli/trees/tree_changes.hpp"
#include "cli/trees/tree_listing.hpp"
#include "core/thread.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/tree_cache.hpp"

namespace zkr::cli {
namespace {

constexpr std::chrono::milliseconds audit_interval(2000);
constexpr std::chrono::seconds longest_audit_interval(30);

int mirror_once(const tree_end& from, tree_end& to, const mirror_request& asked) {
  helper_login login(to);
  progress shown;
  mirror_pass pass(from, to, login, asked.counters, shown);
  auto done = pass.compare(asked.allow_empty);
  if (done) done = pass.check();
  if (!done) return stop_before_writing("mirror", done.error(), shown);
  if (asked.dry_run) {
    shown.end();
    return print_raw(pass.lines() + pass.intention() + "\n");
  }
  done = pass.write(further_passes::none);
  shown.end();
  if (done) pass.warn_about_target();
  if (done) done = pass.check_source();
  return done ? print_after_change(pass.done() + "\n", pass.done()) : complain(done.error(), pass.to_go_on());
}

/// Ends whatever two clients wait for as soon as a signal comes.
class signal_watch {
 public:
  signal_watch(client& one, client& other)
      : thread_(detail::start_thread("zkr-signals", [this, &one, &other] {
          pollfd polled[] = {{signals_.fd(), POLLIN, 0}, {over_.fd(), POLLIN, 0}};
          ::poll(polled, 2, -1);
          if (!signals_.read()) return;
          has_come_ = true;
          one.close();
          other.close();
          come_.set();
        })) {}
  ~signal_watch() {
    over_.set();
    thread_.join();
  }
  signal_watch(const signal_watch&) = delete;
  signal_watch& operator=(const signal_watch&) = delete;

  [[nodiscard]] bool has_come() const noexcept { return has_come_; }
  [[nodiscard]] int fd() const noexcept { return come_.fd(); }

 private:
  signal_source signals_{activity::following};
  wakeup over_;
  wakeup come_;
  std::atomic<bool> has_come_ = false;
  std::thread thread_;
};

std::int64_t cached_descendants(const cached_node* top) {
  std::int64_t count = 0;
  for (std::vector<const cached_node*> left(top != nullptr ? 1 : 0, top); !left.empty();) {
    const auto& children = left.back()->children;
    left.pop_back();
    count += std::ssize(children);
    for (const auto& child : children) left.push_back(child.get());
  }
  return count;
}

/// Keeps a tree equal to what a cache shows of another.
class follower {
 public:
  follower(tree_end& from, tree_end& to, const mirror_request& asked)
      : from_(from),
        to_(to),
        may_empty_(asked.allow_empty),
        counters_(asked.counters),
        login_(to),
        cache_(from.with, {.path = from.path, .max_nodes = std::numeric_limits<std::size_t>::max()}),
        changes_(cache_.observe([this](const tree_snapshot&) { news_.set(); })),
        sessions_(to.with.watch_session([this](const session_info&) { news_.set(); })) {}

  result<void> start(call_options wait) { return cache_.start(std::move(wait)); }
  /// There may be something to do.
  [[nodiscard]] const wakeup& news() const noexcept { return news_; }

  /// Does what there is to do. @return a line for each change that was written; of the first time how many there were.
  result<std::string> catch_up();
  /// Searches the source for unreadable znodes if that is due. @return whether catch_up() has to report one.
  bool audit();
  /// After a failure: it has to be tried again, though there be no news.
  [[nodiscard]] bool is_to_be_repeated() const noexcept { return is_to_be_repeated_; }
  /// Whether the first pass has succeeded, so that the target has been complete once.
  [[nodiscard]] bool has_begun() const noexcept { return !is_first_; }
  [[nodiscard]] const std::string& to_go_on() const noexcept { return to_go_on_; }
  /// Whether the source has lost data that the target may still have.
  [[nodiscard]] bool is_suspended() const noexcept { return !lost_.empty(); }
  /// Whether the target may lack changes: no pass has succeeded since a failure, an interrupted write or a change of the source.
  [[nodiscard]] bool is_behind() const;
  void note_failure() noexcept { is_behind_ = true; }

 private:
  using connection_id = std::pair<std::uint64_t, std::uint64_t>;
  [[nodiscard]] static connection_id connection_of(const client& with) {
    const session_info info = with.session();
    return {info.generation, info.connection};
  }
  [[nodiscard]] bool is_mirrored(const std::string& path, const cached_node* one) const;
  [[nodiscard]] bool has_hidden_znodes();
  result<void> check_history(const tree_snapshot& now);
  result<void> find_changes(const tree_snapshot& now, mirror_pass& pass);

  tree_end& from_;
  tree_end& to_;
  bool may_empty_;
  counter_policy counters_;
  wakeup news_;
  helper_login login_;
  progress shown_;
  std::string to_go_on_;
  bool is_to_be_repeated_ = false;
  bool is_first_ = true;
  std::shared_ptr<const tree_snapshot>
      mirrored_;                     ///< The state of the source that the last successful pass has written.
  bool needs_comparison_ = true;     ///< The target may differ from `mirrored_`.
  connection_id target_connection_;  ///< The connection over which it was written.
  std::shared_ptr<const tree_snapshot> trusted_;  ///< The latest state of the source that has passed `check_history`.
  connection_id source_connection_;               ///< The connection over which it was read.
  std::string lost_;                              ///< The znode that has shown a loss of data, or "".
  bool is_behind_ = true;
  time_point next_audit_ = boot_clock::now() + audit_interval;
  tree_cache cache_;
  subscription changes_;
  subscription sessions_;
};

/// Ephemeral znodes and the server's own are left out.
bool follower::is_mirrored(const std::string& path, const cached_node* one) const {
  if (one == nullptr || counts_as_ephemeral(path, one->node->stat)) return false;
  return from_.whole_path() != "/" || !is_at_or_below(path, "/zookeeper");
}

bool follower::is_behind() const {
  if (is_behind_) return true;
  bool has_changed = false;
  const auto now = cache_.snapshot();
  for_each_change(*mirrored_, *now, [&](const std::string& path, const cached_node* was, const cached_node* is) {
    has_changed = has_changed || is_mirrored(path, was) || is_mirrored(path, is);
  });
  return has_changed;
}

// The source may have been wiped or restored during an outage, and then the target can have the only copy.
result<void> follower::check_history(const tree_snapshot& now) {
  // Later writes give new zxids to whatever has shown the loss, so only the return of the data itself ends a suspension.
  if (!is_suspended() || find_replaced_data(*trusted_, now).empty()) {
    auto lost = find_lost_data(from_.session, *trusted_, now);
    if (!lost) return std::move(lost).error();
    lost_ = *std::move(lost);
  }
  if (!is_suspended()) return {};
  return error(errc::data_inconsistency, "mirror", lost_,
               "SOURCE was wiped, restored or replaced during an outage, so mirroring is suspended and TARGET is left "
               "unchanged; save TARGET, and restart the command only if SOURCE has the data that you want");
}

// Servers send no event for a znode that we may not read, but they count it. Without the count, as before ZooKeeper 3.6, the
// cache has child watches, which do report such a znode.
bool follower::has_hidden_znodes() {
  const auto exceeds_cache = [this](std::int64_t count) {
    const auto now = cache_.snapshot();
    return count > cached_descendants(now->root.get());
  };
  const auto count = [this] { return from_.session.count_below(from_.path).value_or(0); };
  // Ordinary creations and deletions rarely make the count too high both before and after the refresh.
  const auto before = count();
  return exceeds_cache(before) && cache_.wait_for(INT64_MAX) && exceeds_cache(std::min(before, count())) &&
         code_of(list_tree(from_.session, from_.settings.timeout, from_.path, if_unreadable::fail)) == errc::no_auth;
}

bool follower::audit() {
  const auto began = boot_clock::now();
  if (began < next_audit_ || is_behind_ || from_.with.session().state != session_state::connected) return false;
  const bool has_found = has_hidden_znodes();
  // The search should take 2% of the time. The pause has a limit, because one slow reply looks like a large tree.
  constexpr int rest_factor = 50;
  const auto ended = boot_clock::now();
  next_audit_ = ended + std::clamp<duration>(rest_factor * (ended - began), audit_interval, longest_audit_interval);
  if (has_found) needs_comparison_ = true;  // Whole comparisons follow, which fail until the znode is readable or gone.
  return has_found;
}

result<std::string> follower::catch_up() {
  is_to_be_repeated_ = false;
  const auto source_connection = connection_of(from_.with);
  const auto target_connection = connection_of(to_.with);
  for (tree_end* end : {&from_, &to_}) end->session = end->with.pinned();
  auto now = cache_.snapshot();
  const bool follows_outage = trusted_ && source_connection != source_connection_;
  // The cache may not have noticed the outage yet. A refresh that follows a failed check would report itself as news.
  if (follows_outage && !is_suspended() && now->state == freshness::fresh && !now->problem) {
    const auto refreshed = cache_.wait_for(INT64_MAX);
    is_to_be_repeated_ = !refreshed;
    if (!refreshed) return refreshed.error();
    now = cache_.snapshot();
  }
  if (now->problem) return *now->problem;
  if (now->state != freshness::fresh || connection_of(from_.with) != source_connection) return std::string();
  if (const auto kept = follows_outage ? check_history(*now) : result<void>(); !kept) {
    is_to_be_repeated_ = !is_suspended();
    return kept.error();
  }
  if (!now->root) {
    return error(errc::no_node, "mirror", from_.path,
                 is_first_ ? "SOURCE does not exist; TARGET was left unchanged"
                           : "SOURCE was deleted; TARGET was left unchanged after that, but earlier deletions below "
                             "SOURCE have been mirrored");
  }
  trusted_ = now;
  source_connection_ = source_connection;
  if (follows_outage) next_audit_ = {};  // The outage may have made the last search look slow.
  if (follows_outage || target_connection != target_connection_) needs_comparison_ = true;

  mirror_pass pass(from_, to_, login_, counters_, shown_);
  auto done = needs_comparison_ ? pass.compare(may_empty_) : find_changes(*now, pass);
  if (done && connection_of(from_.with) != source_connection) {
    done = error(errc::connection_loss, "mirror", from_.path, "the connection was lost while SOURCE was being read");
  }
  if (done && is_first_) done = pass.check();  // Later passes carry the counters over at any cost.
  std::string lines = done ? pass.lines() : "";
  if (!lines.empty()) is_behind_ = true;
  if (done) done = pass.write(further_passes::follow);
  shown_.end();
  to_go_on_ = pass.to_go_on();
  needs_comparison_ = !done;
  is_to_be_repeated_ = !done;
  if (!done) return std::move(done).error();
  mirrored_ = trusted_;
  is_behind_ = false;
  target_connection_ = target_connection;
  if (is_first_) pass.warn_about_target();
  may_empty_ = true;  // what goes from now on is seen to go
  return std::exchange(is_first_, false) ? pass.done() + "\n" : lines;
}

result<void> follower::find_changes(const tree_snapshot& now, mirror_pass& pass) {
  std::vector<tree_node> written;
  std::vector<std::string> removed;
  std::set<std::string> parents;
  const bool is_whole_ensemble = from_.whole_path() == "/";
  for_each_change(*mirrored_, now, [&](const std::string& path, const cached_node* was, const cached_node* is) {
    if (is_whole_ensemble && is_at_or_below(path, "/zookeeper")) return;
    if (path != from_.path && (was == nullptr || is == nullptr || was->node->stat.czxid != is->node->stat.czxid)) {
      parents.emplace(parent_path(path));
    }
    if (is_mirrored(path, is)) {
      written.push_back({.path = path, .data = {}, .stat = is->node->stat});
    } else if (is_mirrored(path, was)) {
      removed.push_back(moved_path(path, from_.path, to_.path));
    }
  });
  for (const std::string& path : removed) parents.erase(moved_path(path, to_.path, from_.path));
  return pass.take(std::move(written), std::move(removed), std::move(parents));
}

int interrupted_before_complete(const std::string& advice) {
  return complain(error(errc::cancelled, "mirror", {}, "interrupted before TARGET was complete"), advice);
}

int mirror_on_and_on(tree_end& from, tree_end& to, const mirror_request& asked) {
  const signal_watch signals(from.with, to.with);
  follower follow(from, to, asked);
  if (const auto started = follow.start({.timeout = from.settings.timeout.value_or(default_timeout)}); !started) {
    return signals.has_come() ? interrupted_before_complete("") : complain(started.error());
  }
  std::string complaint;
  bool was_away = false;
  backoff pauses;
  for (;;) {
    follow.news().clear();
    const auto lines = follow.catch_up();
    const bool is_away = from.with.session().state != session_state::connected;
    if (signals.has_come() || (!lines && lines.error().code() == errc::cancelled)) break;
    if (!lines && !follow.has_begun()) return complain(lines.error(), follow.to_go_on());
    if (is_away != std::exchange(was_away, is_away)) {
      print_message("mirror: {}",
                    is_away ? "disconnected from SOURCE; TARGET is not updated meanwhile" : "reconnected to SOURCE");
    }
    if (!lines) follow.note_failure();
    if (lines) {
      complaint.clear();
      pauses.reset();
      if (const int printed = print_raw(*lines); printed != exit_status::ok) return printed;
    } else if (lines.error().message() != complaint) {
      complaint = lines.error().message();
      const auto advice = lines.error().code() == errc::no_auth ? "; " + permission_advice() : "";
      print_message("{}{}{}", printable(complaint), advice, follow.is_to_be_repeated() ? "; retrying" : "");
    }
    const bool repeat = follow.is_to_be_repeated();
    pollfd polled[] = {{signals.fd(), POLLIN, 0}, {repeat ? -1 : follow.news().fd(), POLLIN, 0}, when_nobody_reads};
    const int wait_ms = static_cast<int>((repeat ? pauses.next() : audit_interval).count());
    while (!follow.audit() && ::poll(polled, 3, wait_ms) == 0 && !repeat) continue;
    if (polled[0].revents != 0) break;
    if (polled[2].revents != 0) return exit_status::failure;
  }
  if (follow.is_suspended()) return exit_status::failure;
  if (follow.is_behind()) return interrupted_before_complete(follow.to_go_on());
  // A migration ends in this way if it stops the source first.
  if (was_away)
    print_message(
        "warning: stopped while disconnected from SOURCE, so TARGET lacks any change since the disconnection");
  accept_ctrl_c();
  return exit_status::ok;
}

}  // namespace

int mirror_tree(tree_ends& ends, const mirror_request& asked) {
  if (ends.to.path == "/" && !asked.allow_root && !asked.dry_run) {
    return refuse_copy("mirror",
                       "TARGET is the root, as it would be if a shell variable were not set; use --allow-root if you "
                       "intend to delete every znode there that SOURCE lacks",
                       exit_status::usage);
  }
  return asked.follow ? mirror_on_and_on(ends.from, ends.to, asked) : mirror_once(ends.from, ends.to, asked);
}

}  // namespace zkr::cli
