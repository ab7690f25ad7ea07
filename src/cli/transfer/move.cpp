#include <fmt/format.h>

#include <algorithm>
#include <cstdio>

#include "cli/common/exit_status.hpp"
#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "cli/transfer/copy_commands.hpp"
#include "cli/transfer/guarded_removal.hpp"
#include "cli/transfer/live_tree.hpp"
#include "cli/transfer/source_checks.hpp"

// `zkr mv`: a copy, a check that neither end has changed, and then the deletion of the source.
namespace zkr::cli {
namespace {

constexpr copy_purpose to_move{"mv", "already exist with different data or ACLs", "--replace to overwrite them", ""};
constexpr const char* source_is_intact = "no source znode was deleted; to continue, run the command again";

/// Lists the source without the guards of an interrupted move.
result<std::vector<tree_node>> list_for_move(const tree_end& from, bool may_write, progress& shown) {
  auto nodes = list_whole_tree(from, shown);
  if (nodes && may_write && std::any_of(nodes->begin(), nodes->end(), is_removal_guard)) {
    if (auto removed = remove_guards(from.session, *nodes); !removed) return removed.error();
    nodes = list_whole_tree(from, shown);
  }
  if (nodes) std::erase_if(*nodes, is_removal_guard);
  return nodes;
}

/// A second run cannot tell these copies from those of an interrupted move, so only the user can delete them.
std::string stale_copies(const node_tally& vanished) {
  if (vanished.count == 0) return {};
  return fmt::format(
      "; {} znodes (the first is {}) were deleted from SOURCE by another client or by the server, so delete their "
      "copies if TARGET should not have them",
      vanished.count, printable(vanished.first));
}

int report_changed_source(const live_tree& tree) {
  node_tally vanished;
  for (const auto& one : tree.changes()) {
    if (one.is_gone && tree.was_read(one.which)) vanished.add(tree.source_path(one.which));
  }
  fmt::print(stderr,
             "zkr: mv: no source znode was deleted, because {} of them changed during the copy (the first is {}); stop "
             "the clients that write to SOURCE, and run the command again with --replace{}\n",
             tree.changes().size(), printable(tree.source_path(tree.changes().front().which)), stale_copies(vanished));
  return exit_status::failure;
}

int report_partial_removal(const guarded_report& report, std::size_t total) {
  std::string text = fmt::format("mv: moved {} znodes", report.done);
  if (report.failure) {
    text = fmt::format("{}; {}the copy was complete, and {} of {} source znodes were deleted",
                       printable(report.failure->message()), unknown_outcomes(report.unknown), report.done, total);
  }
  if (report.changed.count > 0) {
    text += fmt::format(
        ", but {} remain in SOURCE (the first is {}) because they or their parents changed during the move; "
        "stop the clients that write to SOURCE, and run the command again with --replace to move them",
        report.changed.count, printable(report.changed.first));
  } else if (report.failure) {
    text += "; to continue, run the command again";
  }
  fmt::print(stderr, "zkr: {}{}\n", text, stale_copies(report.vanished));
  return exit_status::failure;
}

int remove_source(const tree_ends& ends, live_tree& tree, progress& shown) {
  auto checked = tree.check_top_remains(to_move.verb);
  if (checked) checked = tree.find_changes(shown);
  if (checked && tree.changes().empty()) checked = tree.check_copies_remain(ends.to.session, to_move.verb);
  if (!checked || !tree.changes().empty()) shown.end();
  if (!checked) return complain(checked.error(), source_is_intact);
  if (!tree.changes().empty()) return report_changed_source(tree);

  const auto report = remove_unchanged(ends.from.session, tree.sources(), shown);
  shown.end();
  const bool is_complete = !report.failure && report.changed.count == 0 && report.vanished.count == 0;
  const int status = is_complete ? exit_status::ok : report_partial_removal(report, tree.entries().size());
  if (report.failure) return status;
  if (const auto whole = tree.check_copies_remain(ends.to.session, to_move.verb); !whole) {
    return complain(whole.error(),
                    "the copy was complete and SOURCE has been deleted, but TARGET may now be incomplete");
  }
  if (!is_complete) return status;
  warn_about_quotas(ends.from, to_move.verb);
  const auto moved = fmt::format("moved {} nodes", report.done);
  return print_after_change(moved + "\n", moved);
}

}  // namespace

int move_tree(tree_ends& ends, const copy_wishes& how) {
  auto& [from, to] = ends;
  if (is_of_server(from.whole_path())) {
    return refuse_copy("mv", from.whole_path() + " belongs to the server and cannot be moved", exit_status::usage);
  }
  if (const auto history = job_history_beside(from)) {
    return refuse_copy("mv",
                       fmt::format("{} is a scheduled job, and without its history {} a finished firing would run "
                                   "again; stop the job on all hosts, and move the history to {} first",
                                   from.path, *history, to.path + history->substr(from.path.size())));
  }
  progress shown;
  auto nodes = list_for_move(from, !how.dry_run, shown);
  if (!nodes) return shown.fail(nodes.error());
  const auto ephemeral =
      std::find_if(nodes->begin(), nodes->end(), [](const tree_node& one) { return one.stat.ephemeral_owner != 0; });
  if (ephemeral != nodes->end()) {
    shown.end();
    return refuse_copy("mv",
                       ephemeral->path + " is an ephemeral znode, which belongs to its session and cannot be moved");
  }
  auto tree = live_tree::open(from.session, *std::move(nodes), from.path, to.path, live_tree::kinds::lasting, shown);
  if (!tree) return shown.fail(tree.error());
  helper_login login(to);
  importer work(to, *tree, to_move.verb, how.existing(), login, shown);
  auto looked = work.look();
  if (looked) looked = work.compare(true);  // An interrupted move has already created some znodes.
  if (looked) looked = work.examine_root();
  if (looked && (how.replace || work.in_the_way() == 0)) looked = work.require_persistent_leaves(!how.dry_run);
  if (!looked && looked.error().code() == errc::invalid_state) {
    shown.end();
    return refuse_copy("mv", looked.error().detail());
  }
  if (!looked) return shown.fail(looked.error());
  if (const auto ended = make_nodes(work, how, to_move, shown)) return *ended;
  return remove_source(ends, *tree, shown);
}

}  // namespace zkr::cli
