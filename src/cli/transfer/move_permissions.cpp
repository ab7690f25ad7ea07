#include "cli/transfer/move_permissions.hpp"

#include <fmt/format.h>

#include <map>
#include <numeric>
#include <random>
#include <vector>

#include "cli/bulk/write_trials.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::cli {
namespace {

class move_permission_check {
 public:
  /// @param above_top  The permissions that the parent of the tree gives to every client.
  move_permission_check(const tree_end& from, const live_tree& tree, std::int32_t above_top)
      : from_(from), tree_(tree), above_top_(above_top) {}

  enum class step { deletion, guard_beside, guard_inside };

  /// Returns those of `znodes` for which the step is denied. It tries the step once for each ACL that is not open.
  [[nodiscard]] result<std::vector<std::size_t>> denied(step what, std::vector<std::size_t> znodes) const {
    const std::int32_t needed =
        (what == step::deletion ? 0 : perms::create) | (what == step::guard_beside ? 0 : perms::remove);
    const auto decider = [&](std::size_t which) {
      return what == step::guard_inside ? which : tree_.entries()[which].parent;
    };
    const auto acl_number = [&](std::size_t which) {
      return decider(which) == node_source::no_parent ? std::int64_t{-1}
                                                      : std::int64_t{tree_.acl_number(decider(which))};
    };
    std::erase_if(znodes, [&](std::size_t which) {
      const bool is_above = decider(which) == node_source::no_parent;
      return ((is_above ? above_top_ : tree_.entries()[decider(which)].public_perms) & needed) == needed;
    });
    std::map<std::int64_t, std::size_t> trial_of_acl;
    std::vector<std::size_t> samples;
    for (const std::size_t which : znodes) {
      if (trial_of_acl.try_emplace(acl_number(which), samples.size()).second) samples.push_back(which);
    }
    const auto outcomes = run_trials(from_.session, from_.settings.timeout, samples.size(),
                                     [&](std::size_t i) { return trial(what, tree_.source_path(samples[i])); });
    if (!outcomes) return outcomes.error();
    std::erase_if(znodes, [&](std::size_t which) {
      return !is_denial((*outcomes)[trial_of_acl.at(acl_number(which))], what == step::guard_inside ? 2 : 1);
    });
    return znodes;
  }

 private:
  [[nodiscard]] transaction trial(step what, const std::string& path) const {
    if (what == step::deletion) return deletion_trial(path);
    const auto guard = join_path(what == step::guard_inside ? std::string_view(path) : parent_path(path), guard_name_);
    transaction writes;
    writes.create(guard).remove(guard).check(guard);
    return writes;
  }

  const tree_end& from_;
  const live_tree& tree_;
  std::int32_t above_top_;
  std::string guard_name_ = fmt::format("zkr-{:08x}", std::random_device()());
};

}  // namespace

result<void> check_move_permissions(const tree_end& from, const live_tree& tree) {
  using step = move_permission_check::step;
  const auto above = operations(from.session).get_acl(std::string(parent_path(from.path)));
  if (!above && above.error().code() != errc::no_auth) return above.error();
  const move_permission_check check(from, tree, above ? public_permissions(above->acl) : 0);
  std::vector<std::size_t> all(tree.entries().size());
  std::iota(all.begin(), all.end(), std::size_t{0});

  auto denied = check.denied(step::deletion, all);
  const char* reason = "deleting this znode needs the DELETE permission on its parent";
  if (denied && denied->empty()) {
    denied = check.denied(step::guard_beside, std::move(all));
    if (denied) denied = check.denied(step::guard_inside, *std::move(denied));
    reason =
        "a safe deletion needs a temporary znode, and so the CREATE permission on this znode's parent, or CREATE and "
        "DELETE on the znode itself";
  }
  if (!denied) return denied.error();
  if (denied->empty()) return {};
  return error(errc::no_auth, "mv", tree.source_path(denied->front()), reason);
}

}  // namespace zkr::cli
