#include "recipes/change_notifications/publication_machine.hpp"

#include "recipes/change_notifications/recipe_name.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/kit/helpers.hpp"

namespace zkr::recipes {

publication_machine::publication_machine(publication_settings settings, std::shared_ptr<receipts> box)
    : receipted_machine({change_recipe, settings.path, settings.receipts, settings.acl}, std::move(box)),
      settings_(std::move(settings)) {}

transaction publication_machine::writes() {
  auto all = settings_.update;
  leave_to_application(all);
  all.create(join_path(settings_.path, settings_.prefix), settings_.data,
             {.mode = create_mode::persistent_sequential, .acl = settings_.acl});
  return all;
}

void publication_machine::on_applied(const committed& results) {
  succeed({.what = emit_published, .number = results.back().stat.mzxid});
}

void publication_machine::on_refused(const error& why, std::size_t at) {
  if (is_over()) return end();
  const auto fail_as = [&](error own) {
    if (why.outcome() == outcome::unknown) own.set_sent(outcome::unknown);
    fail(std::move(own));
  };
  const auto notification_at = settings_.update.operations().size();
  const bool of_update = at < notification_at;
  if (!of_update && why.code() == errc::no_node) {  // a directory is missing
    const auto problem = why_missing(at == notification_at ? settings_.path : settings_.receipts);
    if (made_ && problem) return fail_as(error(problem->code(), change_recipe, problem->path(), problem->detail()));
    made_ = true;
    make_directory(settings_.path, {.mode = create_mode::persistent, .acl = settings_.parent_acl});
    make_directory(settings_.receipts, {.acl = settings_.parent_acl});
    return attempt();
  }
  if (at == notification_at && why.code() == errc::node_exists) {
    return fail_as(
        error(why.code(), change_recipe, settings_.path,
              "the next sequence number is in use, so the counter is exhausted or was reset; delete this znode with "
              "its notifications to start again"));
  }
  error own(why.code(), change_recipe, why.path().empty() ? settings_.path : why.path(), why.detail());
  if (of_update && why.failed_operation()) own.set_failed_operation(at);
  fail_as(std::move(own));
}

}  // namespace zkr::recipes
