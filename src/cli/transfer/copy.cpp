#include <fmt/format.h>

#include <algorithm>
#include <cstdio>

#include "cli/common/exit_status.hpp"
#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "cli/transfer/copy_commands.hpp"
#include "cli/transfer/live_tree.hpp"

// `zkr cp` and `zkr mv`, which is a copy whose source goes.
namespace zkr::cli {
namespace {

constexpr copy_purpose to_copy{"cp", "already exist", "--keep to skip them or --replace to overwrite them", "--keep"};
constexpr copy_purpose to_move{"mv", "already exist with different data or ACLs", "--replace to overwrite them", ""};

/// What was copied goes, if it is still that.
int remove_source(const client& from, client& to, const live_tree& copied, progress& shown) {
  if (const auto whole = copied.check_copies_remain(to, to_move.verb); !whole) {
    shown.end();
    return complain(whole.error(), "no source znode was deleted; to continue, run the command again");
  }
  const auto nodes = copied.sources();
  shown.begin("removed", nodes.size());
  const auto report = remove_nodes(from, nodes, shown);
  shown.end();
  if (report.failure) {
    fmt::print(stderr,
               "zkr: {}; {}the copy is complete, and {} of {} source znodes were deleted; to continue, run the command "
               "again\n",
               printable(report.failure->message()), unknown_outcomes(report.unknown), report.removed, nodes.size());
    return exit_status::failure;
  }
  if (report.left > 0) {
    fmt::print(stderr,
               "zkr: mv: moved {} znodes, but {} remain in SOURCE (the first is {}) because they were modified or got "
               "new children during the move; run the command again with --replace to move them\n",
               report.removed, report.left, printable(report.first_left));
    return exit_status::failure;
  }
  if (const auto whole = copied.check_copies_remain(to, to_move.verb); !whole) {
    return complain(whole.error(),
                    "the copy was complete and SOURCE has been deleted, but TARGET may now be incomplete");
  }
  return print_raw(fmt::format("moved {} nodes\n", report.removed));
}

int copy_or_move(tree_ends& ends, const copy_wishes& how, bool moves) {
  const copy_purpose& purpose = moves ? to_move : to_copy;
  auto& [from, to] = ends;
  progress shown;
  auto nodes = list_whole_tree(from, shown);
  if (!nodes) return shown.fail(nodes.error());
  const auto ephemeral =
      std::find_if(nodes->begin(), nodes->end(), [](const tree_node& one) { return one.stat.ephemeral_owner != 0; });
  if (moves && ephemeral != nodes->end()) {
    shown.end();
    return refuse_copy("mv",
                       ephemeral->path + " is an ephemeral znode, which belongs to its session and cannot be moved");
  }
  auto tree = live_tree::open(from.with, *std::move(nodes), from.path, to.path, live_tree::kinds::lasting, shown);
  if (!tree) return shown.fail(tree.error());
  helper_login login(to);
  importer work(to, *tree, purpose.verb, how.existing(), login, shown);
  auto looked = work.look();
  if (looked && moves) looked = work.compare();  // An interrupted move has already created some znodes.
  if (looked) looked = work.examine_root();
  if (!looked) return shown.fail(looked.error());
  if (const auto ended = make_nodes(work, how, purpose, shown)) return *ended;
  if (const auto remains = tree->check_top_remains(purpose.verb); !remains) {
    return complain(remains.error(), work.done() + ", but TARGET may be incomplete");
  }
  if (!moves) return print_raw(work.done() + ephemerals_left_out(*tree) + "\n");
  if (const auto claimed = work.rewrite_equal_nodes(); !claimed) {
    shown.end();
    return complain(claimed.error(), "no source znode was deleted; to continue, run the command again");
  }
  return remove_source(from.with, to.with, *tree, shown);
}

}  // namespace

int copy_tree(tree_ends& ends, const copy_wishes& how) { return copy_or_move(ends, how, false); }

int move_tree(tree_ends& ends, const copy_wishes& how) {
  if (is_of_server(ends.from.whole_path())) {
    return refuse_copy("mv", ends.from.whole_path() + " belongs to the server and cannot be moved", exit_status::usage);
  }
  return copy_or_move(ends, how, true);
}

}  // namespace zkr::cli
