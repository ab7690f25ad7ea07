#pragma once

#include <memory>
#include <string>
#include <vector>

#include "recipes/common/cache/cache_hub.hpp"
#include "zkrecipes/recipes/membership.hpp"

namespace zkr::recipes {

/// Returns the settings for a cache of a directory's children.
[[nodiscard]] cache_settings members_in(std::string directory, cache_watch watch);
/// What the children of a directory represent. This decides which children a member_list includes.
enum class children_are : std::uint8_t {
  members,  ///< Running processes, whose data may be hidden. Persistent children are left out.
  records   ///< Data, which may be persistent. Unreadable children are left out.
};
/// Converts the snapshot of a members_in() cache to a list.
[[nodiscard]] member_list members_of(const tree_snapshot& shown, children_are are = children_are::members);
/// Like members_of(), but an unreadable member sets `problem` only if no member is readable. Views use this function, because
/// applications discard a list whose `problem` is set.
[[nodiscard]] member_list view_of(const tree_snapshot& shown, children_are are);

/// Reads a directory's members once. `done` runs on the client's inner strand, or within this call.
void read_members(const operations& client, const std::string& directory, children_are are, handler<member_list> done,
                  call_options wait);
/// Like the overload above, but blocks until the members are read.
[[nodiscard]] result<member_list> read_members(const operations& client, const std::string& directory, children_are are,
                                               call_options wait);

/// Reports the list's problem to the client's observer. An operation uses this if its result has no field for the problem.
void report_unreadable(const operations& client, const member_list& all);
/// Fails if no member can be read, and otherwise calls report_unreadable(). Calls that omit unreadable members use it.
[[nodiscard]] result<void> check_readable(const operations& client, const member_list& all);

/// Returns an error if the list has members, but none could be parsed. `what` is the message's noun for one member.
[[nodiscard]] std::optional<error> nothing_parsed(const member_list& all, std::size_t parsed, std::string_view recipe,
                                                  const std::string& directory, std::string_view what);

/// Returns the changes between two lists. Both must be sorted by ID.
[[nodiscard]] std::vector<member_event> differences(const std::vector<member>& before, const std::vector<member>& now);

/// Follows the members in a directory until it is destroyed.
class member_watch {
 public:
  /// @param handler May be empty. Each call receives the difference from the previous call. Changes are thus coalesced, and a
  /// slow handler builds up no backlog.
  member_watch(const operations& client, std::string directory, unique_function<void(const member_change&)> handler,
               children_are are = children_are::members);
  member_watch(const member_watch&) = delete;
  member_watch& operator=(const member_watch&) = delete;
  ~member_watch();

  /// Returns the snapshot behind members(). The pointer changes whenever the members may have changed.
  [[nodiscard]] std::shared_ptr<const tree_snapshot> now() const { return cache_->current(); }
  [[nodiscard]] member_list members() const { return view_of(*now(), children_); }
  /// Calls `done` once the list is up to date, or has turned out to be unreadable. `done` runs on the thread that notices it.
  void when_read(handler<void> done) const { cache_->when_fresh(std::move(done)); }

 private:
  const std::shared_ptr<cache_hub> cache_;
  const children_are children_;
  subscription reports_;
};

}  // namespace zkr::recipes
