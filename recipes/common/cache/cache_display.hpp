#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "recipes/common/cache/read_waves.hpp"
#include "zkrecipes/recipes/cached_tree.hpp"
#include "zkrecipes/recipes/machine.hpp"

namespace zkr::recipes {

/// What a cache knows: written by its machine, looked at by its glue, both on the client's inner strand.
struct cache_view {
  tree_snapshot shown;
  /// Everything that was noticed has been read: all that the session's server has told so far is in `shown`.
  bool settled = false;
  read_waves::number open_wave = 0;  ///< No event so far belongs to a later wave.
  read_waves::progress reached;      ///< What `shown` has. Unlike `as_of`, its zxid is one of this session.
};

/// Whether two snapshots have no problem, or the same problem with the same znode.
[[nodiscard]] bool have_same_problem(const tree_snapshot& left, const tree_snapshot& right) noexcept;

/// What a cache's machine shows of the tree that it knows, when, and up to which transaction; see PROTOCOL.md.
class cache_display {
 public:
  /// The view has changed. Its number: as_of.
  static constexpr int emit_changed = 1;
  /// What a change may wait for others, in replies, before it is shown.
  static constexpr std::size_t most_unshown_replies = 64;

  cache_display(std::shared_ptr<cache_view> view, std::string path) : view_(std::move(view)) {
    view_->shown.path = std::move(path);
  }

  void session_began() noexcept { seen_ = view_->reached.zxid = 0; }
  [[nodiscard]] std::int64_t seen() const noexcept { return seen_; }
  /// The connection is lost, or the session: what is shown is history.
  void suspend() noexcept { fresh_ = false; }
  void replied() noexcept { ++unshown_replies_; }
  /// A node is left out.
  void leave_out() noexcept { complete_ = false; }
  /// A transaction that the server has shown.
  void see(const stat_t& stat) noexcept;
  /// A node is about to be known as it is now. `before`: unset where there was none.
  void change(const std::optional<stat_t>& before, const stat_t& now) noexcept;

  /// @param follows  the watches are set, on the current connection.
  /// @param refused  why something is left out, or nullptr.
  /// @param root     gives the tree as it is known.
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
  /// The machine cannot follow the tree. The view keeps the last one, with this problem, until another is loaded completely.
  void unload(error why, actions& out);
  /// The view stays as it is: the last that was known.
  void end(std::optional<error> why, actions& out);

 private:
  [[nodiscard]] bool settle(const std::optional<read_waves::progress>& reached, bool all_is_known) noexcept;
  void tell(const tree_snapshot& before, bool newly_settled, actions& out);

  const std::shared_ptr<cache_view> view_;
  std::int64_t seen_ = 0;  // the latest transaction that this session has shown
  std::size_t unshown_replies_ = 0;
  bool fresh_ = false;
  bool ever_fresh_ = false;
  bool complete_ = false;  // `as_of` is of a view that left nothing out
};

}  // namespace zkr::recipes
