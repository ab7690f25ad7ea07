#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "cli/transfer/copy_commands.hpp"
#include "cli/transfer/live_tree.hpp"
#include "cli/transfer/source_checks.hpp"

namespace zkr::cli {

int copy_tree(tree_ends& ends, const copy_settings& how) {
  constexpr copy_purpose purpose{"cp", "already exist", "--keep to skip them or --replace to overwrite them", "--keep"};
  auto& [from, to] = ends;
  progress shown;
  auto nodes = list_whole_tree(from, shown);
  if (!nodes) return shown.fail(nodes.error());
  const auto holds = find_holds(*nodes, &from.settings);
  auto tree = live_tree::open(from.session, *std::move(nodes), from.path, to.path, live_tree::kinds::lasting, shown);
  if (!tree) return shown.fail(tree.error());
  helper_login login(to);
  importer work(to, *tree, purpose.verb, how.existing(), login, shown);
  auto looked = work.look();
  if (looked) looked = work.examine_root();
  if (!looked) return shown.fail(looked.error());
  const auto ended = make_nodes(work, how, purpose, shown);
  if (ended.value_or(exit_status::ok) == exit_status::ok) warn_about_holds(purpose.verb, holds);
  if (ended) return *ended;
  if (const auto checked = check_copied_source(from, *tree, purpose.verb); !checked) {
    return print_error(checked.error(), work.done() + ", but TARGET may be incomplete or inconsistent; do not use it");
  }
  return print_after_change(work.done() + ephemerals_left_out(*tree) + "\n", work.done());
}

}  // namespace zkr::cli
