#include "cli/breaking/tree_removal.hpp"

#include <fmt/format.h>

#include <cstdio>

#include "cli/breaking/takeover.hpp"
#include "cli/breaking/tree_deletion.hpp"
#include "cli/common/future_handler.hpp"
#include "cli/common/text.hpp"
#include "client/session/host_list.hpp"
#include "zkrecipes/tree.hpp"

namespace zkr::cli {

result<void> tree_removal::remove(const std::string& root) {
  if (root == "/zookeeper") {
    const auto hosts = detail::read_hosts(make_client_options(settings_));
    if (!hosts || hosts->chroot.empty()) return remove_tree(with_, root);  // which rejects this path
  }
  auto removed = remove_in_rounds(root);
  if (removed) return removed;
  const auto& why = removed.error();
  error own(why.code(), "remove_tree", why.path().empty() ? root : why.path(), why.detail());
  if (why.sent()) own.set_sent(why.outcome());
  return own;
}

/// A round deletes only what its scan has seen, so it never hits a holder that has come since.
result<void> tree_removal::remove_in_rounds(const std::string& root) {
  constexpr int most_rounds = 32;
  const auto on = with_.pinned();  // the znodes with which the command holds a lock end with this session
  constexpr int most_denials = 3;
  int denials = 0;
  std::optional<takeover> locks;
  for (int round = 0; round < most_rounds; ++round) {
    if (was_interrupted()) return error(errc::cancelled, "remove", root, "interrupted by a signal");
    const auto tree = scan_tree(on, root);
    if (!tree) return round > 0 && tree.error().code() == errc::no_node ? result<void>() : tree.error();
    if (!tree->ephemerals.empty()) {
      if (!locks) locks.emplace(settings_, with_, on, signals(), stop_);
      if (locks->advance(*tree)) continue;
      locks->warn_of_others(*tree);
    }
    const auto deleted = delete_scanned(on, *tree, with_.session().id, [this] { return was_interrupted(); });
    if (!deleted.has_value()) return deleted.error();
    if (*deleted) return {};
    // An unreadable znode that outlasts several deletions has children, which no round will find.
    if (tree->denied && ++denials == most_denials) return *tree->denied;
  }
  if (locks) {
    fmt::print(stderr,
               "zkr: warning: clients keep changing {}, so it is deleted without asking the holders of its locks. Two "
               "processes can hold a lock at the same time until the first one notices\n",
               printable(root));
  }
  locks.reset();
  return remove_regardless(root);
}

result<void> tree_removal::remove_regardless(const std::string& root) {
  std::future<result<void>> outcome;
  async_remove_tree(with_, root, {}, future_handler(outcome), {.timeout = duration::max(), .stop = stop_.get_token()});
  auto removed = await_or_stop(outcome, signals(), stop_);
  return !removed && removed.error().code() == errc::no_node ? result<void>() : removed;
}

bool tree_removal::was_interrupted() {
  if (signals_ && signals_->read()) stop_.request_stop();
  return stop_.stop_requested();
}

signal_source& tree_removal::signals() {
  if (!signals_) signals_.emplace(std::initializer_list<int>{SIGTERM, SIGINT, SIGHUP});
  return *signals_;
}

}  // namespace zkr::cli
