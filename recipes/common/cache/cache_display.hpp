#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "zkrecipes/recipes/cached_tree.hpp"
#include "zkrecipes/recipes/machine.hpp"

namespace zkr::recipes {

/// Tells how far a cache has caught up while events keep arriving. PROTOCOL.md has the argument.
///
/// Requests are grouped into numbered *waves*. If a reply causes a new request, that request joins the reply's wave. If a
/// watch event causes a request, the request joins the current wave, unless that wave already has a reply. In that case it
/// joins the next wave. So every wave ends, even if other clients never stop writing.
class read_waves {
 public:
  using number = std::uint64_t;
  /// All groups of requests up to number `wave` are complete, so the cache has every change up to `zxid`.
  struct progress {
    number wave = 0;
    std::int64_t zxid = 0;
  };

  /// Returns the number of the wave (group of requests) to which the reads for a new watch event belong.
  [[nodiscard]] number open() const noexcept { return is_closed_ ? number_ + 1 : number_; }
  [[nodiscard]] bool is_idle() const noexcept { return current_.requests == 0 && next_.requests == 0; }

  /// Starts a comparison of the whole tree. Earlier requests and progress no longer count.
  void restart() noexcept {
    number_ += 2;
    current_ = {};
    next_ = {};
    is_closed_ = false;
    previous_.reset();
    mark_.reset();
  }
  /// Counts a new request in the wave (group of requests) `to`. `seen` is the highest zxid that any reply has shown.
  void add(number to, std::int64_t seen) noexcept {
    if (to > number_ && !mark_) mark_ = seen;
    ++of(to).requests;
  }
  void answered(number in) noexcept {
    is_closed_ = true;
    --of(in).requests;
  }
  /// Records that a request in the group `in` was retried. The retry may be answered after requests of the next group, and
  /// then skips the znodes that the next group is still reading. So group `in` is complete only when the next group is too.
  void retried(number in) noexcept { of(in).has_retries = true; }

  /// If the current group of requests is fully answered, starts the next group and returns how far the cache has caught up.
  [[nodiscard]] std::optional<progress> advance(std::int64_t seen) noexcept {
    if (current_.requests != 0) return std::nullopt;
    const bool idle = is_idle();
    const auto reached = idle ? progress{open(), seen} : progress{number_, mark_.value_or(seen)};
    const auto complete = current_.has_retries && !idle ? previous_ : reached;
    previous_ = reached;
    number_ = reached.wave + 1;
    current_ = std::exchange(next_, {});
    is_closed_ = !idle;
    mark_.reset();
    return complete;
  }

 private:
  struct wave {
    std::size_t requests = 0;  ///< Queued or in flight.
    bool has_retries = false;
  };
  wave& of(number which) noexcept { return which <= number_ ? current_ : next_; }

  number number_ = 1;
  wave current_;
  wave next_;
  bool is_closed_ = false;
  /// The highest zxid that any reply had shown when the next group of requests got its first request.
  std::optional<std::int64_t> mark_;
  std::optional<progress> previous_;
};

/// A cache's state. The machine writes it and cache_hub reads it, both on the client's inner strand.
struct cache_view {
  tree_snapshot shown;
  /// Whether the cache has caught up, so that `shown` includes every change that the server has reported.
  bool settled = false;
  read_waves::number open_wave = 0;  ///< The newest group of requests that a watch event may have caused.
  /// How far `shown` has caught up. Unlike `shown.as_of`, this zxid always comes from the current session.
  read_waves::progress reached;
};

/// Whether two snapshots have no problem, or the same problem with the same znode.
[[nodiscard]] bool have_same_problem(const tree_snapshot& left, const tree_snapshot& right) noexcept;

/// Decides when a cache publishes its tree, and up to which zxid that snapshot is complete. See PROTOCOL.md.
class cache_display {
 public:
  /// Emitted when the view has changed. The action's number is `as_of`.
  static constexpr int emit_changed = 1;
  /// After this many replies, the cache publishes its changes even if related reads are still in flight.
  static constexpr std::size_t most_unshown_replies = 64;

  cache_display(std::shared_ptr<cache_view> view, std::string path) : view_(std::move(view)) {
    view_->shown.path = std::move(path);
  }

  void session_began() noexcept { seen_ = view_->reached.zxid = 0; }
  [[nodiscard]] std::int64_t seen() const noexcept { return seen_; }
  /// Marks the view as stale, because the connection or the session is lost.
  void suspend() noexcept { fresh_ = false; }
  void replied() noexcept { ++unshown_replies_; }
  /// Records that a znode is missing from the view.
  void leave_out() noexcept { complete_ = false; }
  /// Records the highest zxid in a reply's stat.
  void see(const stat_t& stat) noexcept;
  /// Call it before storing a znode's new state. `before` is unset if the znode was unknown.
  void change(const std::optional<stat_t>& before, const stat_t& now) noexcept;

  /// @param follows Whether the watches are set on the current connection.
  /// @param refused The reason why a znode is left out, or nullptr.
  /// @param root Returns the cached tree.
  template <typename Root>
  void show(bool follows, read_waves& waves, const error* refused, Root root, actions& out) {
    const auto before = view_->shown;
    const auto reached = follows ? waves.advance(seen_) : std::nullopt;
    const bool newly_settled = reached && !view_->settled;
    view_->settled = follows && waves.is_idle();
    view_->open_wave = waves.open();
    if (settle(reached, refused == nullptr)) {
      view_->shown.root = root();
      view_->shown.problem = refused == nullptr ? std::nullopt : std::optional(*refused);
    }
    tell(before, newly_settled, out);
  }
  /// Records that the machine cannot follow the tree. The view keeps its last tree, with the problem `why`, until a new tree
  /// is loaded completely.
  void unload(error why, actions& out);
  /// Finishes the machine. The view keeps its last tree.
  void end(std::optional<error> why, actions& out);

 private:
  [[nodiscard]] bool settle(const std::optional<read_waves::progress>& reached, bool all_is_known) noexcept;
  void tell(const tree_snapshot& before, bool newly_settled, actions& out);

  const std::shared_ptr<cache_view> view_;
  std::int64_t seen_ = 0;  // the highest zxid seen in this session
  std::size_t unshown_replies_ = 0;
  bool fresh_ = false;
  bool ever_fresh_ = false;
  bool complete_ = false;  // no znode was left out of the view when `as_of` was set
};

}  // namespace zkr::recipes
