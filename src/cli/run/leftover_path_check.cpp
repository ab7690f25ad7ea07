#include "cli/run/leftover_path_check.hpp"

#include <fmt/format.h>

#include <utility>

#include "cli/common/text.hpp"
#include "kit/leftover_paths.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/kit/sequence.hpp"

namespace zkr::cli {
namespace {

/// Whether a znode seems to have just been created for this lock: it has no data, and none of its children was ever deleted.
bool looks_new(const stat_t& stat) { return stat.data_length == 0 && stat.cversion == stat.num_children; }

bool is_first_contender(std::string_view path) {
  return path.size() > detail::sequence_width &&
         recipes::parse_sequence(path.substr(path.size() - detail::sequence_width), "") == 0;
}

}  // namespace

std::string check_for_leftover_paths(operations on, const holder_settings& own, const grant& granted,
                                     const call_options& wait) {
  if (!own.acquisition.checks_leftover_paths || !is_first_contender(granted.path())) return {};
  auto stat = on.exists(own.path, {}, wait);
  // Check the new ancestors too, because the part of the path that varies may be in the middle, as in /orders/17/lock.
  for (std::string_view path = own.path; path.size() > 1 && stat && looks_new(*stat); path = parent_path(path)) {
    stat = on.exists(std::string(parent_path(path)), {}, wait);
    if (!stat || stat->num_children == 1) continue;
    const bool stays = !own.temporary_path || path != own.path;
    if (!stays || std::cmp_less(stat->num_children, detail::leftover_paths::many)) break;
    return fmt::format(
        "{} is one of {} znodes in {}, and stays until you delete it; if each call has a new name, put that name last "
        "in PATH, and use --temporary-path",
        printable(path), stat->num_children, printable(parent_path(path)));
  }
  return {};
}

}  // namespace zkr::cli
