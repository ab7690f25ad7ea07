#include "zkrecipes/recipes/change_notifications.hpp"

#include "recipes/change_notifications/change_watch.hpp"
#include "recipes/change_notifications/publication_machine.hpp"
#include "recipes/change_notifications/recipe_name.hpp"
#include "recipes/common/bound_call.hpp"
#include "recipes/common/campaign.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/run_machine.hpp"

namespace zkr {
namespace {

bool is_below(const std::string& path, const std::string& directory) {
  return path == directory || directory == "/" || path.starts_with(directory + "/");
}

std::optional<error> why_refused(const operations& client, const change_notifications_options& at) {
  if (auto valid = check_path(at.path); !valid) return std::move(valid).error();
  if (auto valid = check_path(at.receipts); !valid) return std::move(valid).error();
  if (at.prefix.empty() || at.prefix.find('/') != std::string::npos) {
    return error(errc::invalid_argument, recipes::change_recipe, at.path, "prefix: must not be empty or contain '/'");
  }
  if (auto valid = check_path(join_path(at.path, at.prefix), path_kind::sequential_stem); !valid) {
    return std::move(valid).error();
  }
  if (is_below(at.receipts, at.path)) {
    return error(errc::invalid_argument, recipes::change_recipe, at.path,
                 "receipts: must be outside the path that holds the notifications");
  }
  if (client.session().state == session_state::closed) return error(errc::closed, recipes::change_recipe, at.path);
  return std::nullopt;
}

/// `done` runs on the client's inner strand, or inside this call.
void begin_publish(const operations& client, const change_notifications_options& at,
                   std::shared_ptr<recipes::receipts> box, std::string data, transaction update,
                   handler<std::int64_t> done, call_options wait) {
  if (auto refusal = why_refused(client, at)) return done(*std::move(refusal));
  if (!wait.timeout) wait.timeout = recipes::default_timeout;
  auto machine =
      std::make_unique<recipes::publication_machine>(recipes::publication_settings{.path = at.path,
                                                                                   .prefix = at.prefix,
                                                                                   .receipts = at.receipts,
                                                                                   .data = std::move(data),
                                                                                   .update = std::move(update),
                                                                                   .acl = at.acl,
                                                                                   .parent_acl = at.parent_acl},
                                                     std::move(box));
  recipes::run_machine(client, std::move(machine), std::move(done), std::move(wait),
                       [](const recipes::verdict& end) { return end.said.number; });
}

}  // namespace

change_notifications::change_notifications(operations client, change_notifications_options options)
    : client_(std::move(client)),
      options_(std::move(options)),
      receipts_(std::make_shared<recipes::receipts>(client_)) {
  if (options_.receipts.empty()) options_.receipts = options_.path + "-receipts";
}

result<std::int64_t> change_notifications::publish(std::string data, transaction update, call_options wait) {
  return recipes::bind_call(begin_publish, client_, options_, receipts_, std::move(data), std::move(update))
      .block<std::int64_t>(recipes::change_recipe, wait);
}

void change_notifications::async_publish(std::string data, transaction update, handler<std::int64_t> done,
                                         call_options wait) {
  recipes::bind_call(begin_publish, client_, options_, receipts_, std::move(data), std::move(update))
      .async(std::move(done), wait);
}

subscription change_notifications::observe(unique_function<void(const change_report&)> handler) {
  const auto watch = std::make_shared<recipes::change_watch>();
  return watch->begin(client_, {options_.path, options_.prefix, options_.retention}, why_refused(client_, options_),
                      std::move(handler));
}

}  // namespace zkr
