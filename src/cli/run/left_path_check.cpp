#include "cli/run/left_path_check.hpp"

#include <fmt/format.h>

#include <utility>

#include "cli/common/text.hpp"
#include "kit/left_paths.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::cli {

std::string check_for_left_paths(operations on, const holder_settings& own, const grant& granted,
                                 const call_options& wait) {
  const bool is_first = own.acquisition.place != holder_place::claim && granted.path().ends_with("0000000000");
  if (!is_first || own.temporary_path || own.job) return {};
  // The changing name may be in the middle, as in /orders/17/lock.
  for (std::string_view path = own.path; path.size() > 1; path = parent_path(path)) {
    const auto parent = on.exists(std::string(parent_path(path)), {}, wait);
    if (!parent) break;
    if (std::cmp_greater_equal(parent->num_children, detail::left_paths::many)) {
      return fmt::format(
          "{} is one of {} znodes in {}, and stays until you delete it; if each call has a new name, put that name "
          "last "
          "in PATH, and add --temporary-path",
          printable(path), parent->num_children, printable(parent_path(path)));
    }
    if (parent->num_children > 1) break;
  }
  return {};
}

}  // namespace zkr::cli
