#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "kit/size_estimate.hpp"
#include "recipes/common/cache/cache_display.hpp"
#include "recipes/common/cache/known_tree.hpp"
#include "zkrecipes/recipes/reaction.hpp"

namespace zkr::recipes {

/// How a cache learns of changes.
enum class cache_watch : std::uint8_t {
  nothing,    ///< No watches. The cache stops once it has read everything.
  one_shots,  ///< A one-shot data watch and a one-shot child watch on each znode.
  /// One persistent recursive watch (ZooKeeper 3.6). Falls back to one-shot watches if the server lacks it.
  whole_tree,
};

struct cache_settings {
  std::string_view recipe;  ///< For errors.
  std::string path;
  std::size_t max_depth = 0;
  std::vector<std::string> exclude = {};  ///< Cannot be combined with `whole_tree`.
  std::size_t max_nodes = 1;
  std::size_t max_in_flight = 1;
  cache_watch watch = cache_watch::one_shots;
  /// Whether the cache lists the members of a group. If so, an unreadable member appears without data, and the root's data is
  /// not read. If the root cannot be listed, the cache keeps its previous members.
  bool members = false;
};

/// Follows a tree without writing to the server. PROTOCOL.md has the state table. It is not a settled_machine, because
/// its watch ends with the connection, so it must see every disconnect.
class cache_machine final : public machine {
 public:
  static constexpr int emit_changed = cache_display::emit_changed;
  /// Emitted when the machine begins the comparison that `compare_all` has requested. At that moment, cache_view::open_wave
  /// names a group of requests. The comparison is complete when that group is complete.
  static constexpr int emit_comparing = 2;
  /// The message that asks the machine to compare every znode with the server.
  struct compare_all {};
  static constexpr std::size_t most_unshown_replies = cache_display::most_unshown_replies;
  /// The interval of the periodic check, which retries unreadable znodes. With a recursive watch, the check also samples the
  /// other znodes. It is needed because no event reports an ACL change, or a change to an unreadable znode.
  static constexpr duration round = std::chrono::seconds(10);
  static constexpr std::size_t most_looks = 32;   ///< The most znodes that one periodic check samples.
  static constexpr std::size_t least_rounds = 8;  ///< Sampling all znodes takes about this many checks, or more.
  /// The longest wait before a reload, in periodic checks (`round`). A tree that was too large, or whose read has failed, is
  /// first reloaded after one check. The wait doubles with each attempt.
  static constexpr std::size_t most_rounds_to_reload = 8;
  /// The size up to which a group always has a child watch; see needs_member_watch().
  static constexpr std::size_t most_listed_members = 256;
  /// The most data that the reads in flight are expected to return. The driver limits batched reads further.
  static constexpr std::size_t most_watched_bytes = std::size_t{16} << 20U;

  cache_machine(cache_settings settings, std::shared_ptr<cache_view> view);

  void on(const event& what, context& with, actions& out) override;
  void on_message(const std::any& what, context& with, actions& out) override;
  [[nodiscard]] bool restarts_reads() const noexcept override { return true; }

 private:
  enum class stage : std::uint8_t { idle, fencing, following, failed, ended };
  enum class kind : std::uint8_t {
    read,
    list,
    exists,
    bare,  ///< Like `exists`, for an unreadable znode.
  };
  /// How much of a node is to be compared with the server.
  enum class reach : std::uint8_t { itself, children, everything };
  struct query {
    kind what = kind::read;
    std::string path;
    reach how = reach::itself;
    bool watch = false;       ///< The request sets a one-shot watch, because none is pending on the znode.
    bool ends_batch = false;  ///< This is the last of the requests that were sent together.
    bool may_add = false;     ///< The reply may show a znode that the cache does not know yet.
    /// If this read is to confirm that the znode was deleted: 1 for the first such read, 2 for the second, and so on.
    int confirmations = 0;
    std::uint32_t postpones =
        0;  ///< When this request is sent, this many of the following ones move to the back of the queue.
    read_waves::number wave = 0;
  };

  void on_reply(const reply& answer, actions& out);
  void on_watching(const reply& answer, actions& out);
  void on_barrier(const reply& answer, actions& out);
  void on_read(const query& asked, const node& now, actions& out);
  void on_listed(const query& asked, const child_list& now, actions& out);
  void on_exists(const query& asked, const stat_t& now);
  void on_failure(const query& asked, const error& why, actions& out);
  void on_refused(const query& asked, const error& why, actions& out);
  void on_missing(const query& asked);
  void on_gone(const std::string& path);
  void on_watch(const watch_fired& fired);
  void on_round(actions& out);

  void proceed(actions& out);
  void end_session();
  void send_barrier(actions& out);
  void follow(actions& out);
  void compare_anew();
  void keep_member_watch();
  void compare(const std::string& path);
  void want(kind what, std::string path, reach how = reach::itself);
  void enqueue(query next);
  void confirm_deletion(std::string path, int earlier = 0);
  void keep_children(const std::string& path, std::vector<std::string> sorted_names);
  void retry(const query& asked);
  void take_turns(std::size_t siblings);
  void pump(actions& out);
  void ask(query next, actions& out);
  std::unordered_map<std::string, tag>& watches_by(kind what) { return what == kind::list ? of_children_ : of_nodes_; }
  bool take(const std::string& path, node now);
  void forget(const std::string& path);
  void arm_round(actions& out);
  void show(actions& out);
  void stop_too_large(actions& out);
  void stop_until_reload(error why, actions& out);
  void reload_if_due(actions& out);
  void end(std::optional<error> why, actions& out);

  [[nodiscard]] bool is_root(std::string_view path) const { return path == settings_.path; }
  [[nodiscard]] bool has_watches() const { return stage_ == stage::following || stage_ == stage::failed; }
  [[nodiscard]] std::size_t depth_of(std::string_view path) const;
  [[nodiscard]] std::size_t window() const;
  [[nodiscard]] bool listed_with(const std::string& path) const;
  [[nodiscard]] bool is_being_read(const std::string& path) const;
  [[nodiscard]] bool needs_member_watch() const;
  [[nodiscard]] bool shows_lost_watch(const query& asked, const reply& answer) const;

  const cache_settings settings_;
  cache_watch watch_by_;  ///< Becomes `one_shots` if the recursive watch is unavailable.
  cache_display display_;
  tag last_tag_ = 0;
  stage stage_ = stage::idle;
  bool connected_ = false;
  tag barrier_ = 0;
  tag round_ = 0;
  tag latest_read_ = 0;  ///< The highest tag of a read that has its reply.

  tag watch_ = 0;  ///< The recursive watch.
  bool watch_stands_ = false;
  /// The pending one-shot watches: for each path, the tag of the request that set the watch.
  std::unordered_map<std::string, tag> of_nodes_;
  std::unordered_map<std::string, tag> of_children_;

  known_tree known_;
  std::deque<query> wanted_;
  /// The paths of the queued reads with reach::itself. The value is the number of the read's group in `waves_`.
  std::unordered_map<std::string, read_waves::number> told_;
  read_waves waves_;
  read_waves::number cause_ = 0;  ///< The wave of the event or reply that is being handled.
  std::size_t batches_ = 0;       ///< The number of batches of requests in flight.
  std::size_t root_lists_ = 0;    ///< The number of listings of the root that are queued or in flight.
  std::size_t comparisons_ = 0;   ///< The number of requests with reach::everything that are queued or in flight.
  std::map<read_waves::number, std::size_t> additions_;  ///< The number of unanswered `may_add` requests, by wave.
  bool wants_comparison_ = false;
  /// Whether a `compare_all` has run since the last reconnect or reload. If so, and a comparison finds a change that no watch
  /// has reported, the machine assumes that the znode's watch is lost.
  bool doubts_watches_ = false;
  bool skipped_round_ = false;
  std::size_t reload_wait_ = 0;  ///< The length of the latest wait before a reload, in periodic checks.
  std::size_t rounds_to_reload_ = 0;
  std::unordered_map<tag, query> asked_;
  size_estimate sizes_;
  std::map<std::string, error> refused_;
  std::string looked_at_;  ///< The last path in the previous round's sample.
};

}  // namespace zkr::recipes
