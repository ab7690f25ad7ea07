#include "client/core/access.hpp"
#include "zkrecipes/recipes/machine.hpp"

namespace zkr::detail {
namespace {

void remove_within_session(operations session, const std::string& path) {
  session.async_remove(path, any_version, [session, path](const result<void>& removed) {
    if (removed || removed.error().code() == errc::no_node) return;
    const auto kind = recipes::classify(removed.error());
    if (kind == recipes::trouble::refused) return recipes::report_problem(session, removed.error());
    if (kind != recipes::trouble::over) remove_within_session(session, path);
  });
}

}  // namespace

void remove_in_background(const operations& client, const std::string& path) {
  const auto& core = recipe_access::core(client);
  if (!core) return;
  const auto pinned = recipe_access::generation(client);
  remove_within_session({core, core->inner_executor(), pinned != 0 ? pinned : core->session().generation}, path);
}

}  // namespace zkr::detail
