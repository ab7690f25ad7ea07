#include <algorithm>

#include "client/holder_names.hpp"
#include "recipes/common/contenders/contender_machine.hpp"
#include "recipes/common/contenders/lock_patterns.hpp"
#include "zkrecipes/path.hpp"

// Detects that one path is used both for a semaphore and for a lock or an election. A semaphore keeps its contenders in
// subdirectories, so the two recipes would not wait for each other. Each contender therefore looks for contenders of the
// other kind after it has created its own znode. The later contender sees the earlier one, and fails.
namespace zkr::recipes {

std::vector<contender> contender_machine::rivals_among(const std::vector<std::string>& names, rival_kind kind) {
  if (kind == rival_kind::lock) return sort_queue(names, {}).ordered;
  return sort_contenders(names, {std::string(lease_pattern)}).ordered;
}

void contender_machine::look_for_permits() {
  enter(contender_state::listing);
  has_read_ahead_ = false;
  look_for_rivals({join_path(settings_.path, lease_directory), rival_kind::semaphore, [this] { list(); }});
}

/// Looks for contenders of the other kind in `search.directory`. If this client may not list the directory, the directory is
/// taken to belong to another user, and is no conflict.
void contender_machine::look_for_rivals(const rival_search& search) {
  ask(list_children{search.directory}, [this, search](settled<child_list> children) {
    if (!children && !children.is(errc::no_node) && !children.is(errc::no_auth)) return leave_with(children.error());
    auto suspects = children ? rivals_among(children->names, search.kind) : std::vector<contender>();
    // Check only the newest names. An application may keep thousands of persistent znodes that are named like contenders,
    // and live contenders are among the newest.
    constexpr std::ptrdiff_t most_reads = 16;
    suspects.erase(suspects.begin(), suspects.end() - std::min(std::ssize(suspects), most_reads));
    judge_rivals(search, std::move(suspects));
  });
}

void contender_machine::judge_rivals(const rival_search& search, std::vector<contender> suspects) {
  if (suspects.empty()) {
    has_no_rival_ = true;
    return search.then();
  }
  const auto znode = join_path(search.directory, suspects.back().name);
  suspects.pop_back();
  ask(check_exists{znode}, [this, search, znode, suspects = std::move(suspects)](settled<stat_t> found) {
    // A downgrade or a reservation may have replaced the znode.
    if (found.is(errc::no_node)) return look_for_rivals(search);
    if (!found && !found.is(errc::no_auth)) return leave_with(found.error());
    if (found && found->ephemeral_owner == 0 && !zkr::detail::holds_without_session(znode))
      return judge_rivals(search, suspects);
    const char* const owner = search.kind == rival_kind::lock ? "a lock or an election" : "a semaphore";
    leave_with(own_error(errc::invalid_state, "the owner of " + znode +
                                                  " may hold it at the same time; it belongs to " + owner +
                                                  ", so use the same recipe in all processes, or separate paths"));
  });
}

}  // namespace zkr::recipes
