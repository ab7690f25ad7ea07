#include "zkrecipes/recipes/membership.hpp"

#include "recipes/common/cache/member_watch.hpp"
#include "recipes/common/campaign.hpp"
#include "recipes/common/converted.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/run_machine.hpp"

namespace zkr {
namespace {

using member_vector = std::vector<member>;

member_vector member_listing(const operations& client, member_list all) {
  recipes::report_unreadable(client, all);
  return std::move(all.members);
}

/// Returns the options for a member's znode, or an error if the path or the ID is invalid.
result<persistent_node_options> node_of(const membership_options& group, const std::string& id, std::string data) {
  if (group.path.empty()) return error(errc::invalid_path, "join", {}, "membership_options::path is not set");
  if (id.empty() || id.find('/') != std::string::npos) {
    return error(errc::invalid_path, "join", group.path, "id: must not be empty or contain '/'");
  }
  return persistent_node_options{.path = join_path(group.path, id),
                                 .data = std::move(data),
                                 .rival = group.rival,
                                 .acl = group.acl,
                                 .parent_acl = group.parent_acl};
}

}  // namespace

std::string_view to_string(member_event_type what) noexcept {
  switch (what) {
    case member_event_type::joined: return "joined";
    case member_event_type::left: return "left";
    case member_event_type::bounced: return "bounced";
    case member_event_type::updated: return "updated";
  }
  return "?";
}

membership::membership(operations client, membership_options options)
    : client_(std::move(client)), options_(std::move(options)) {}

result<registration> membership::join(const std::string& id, std::string data, call_options wait) {
  auto node = node_of(options_, id, std::move(data));
  if (!node) return std::move(node).error();
  return persistent_node(client_, *std::move(node)).start(std::move(wait));
}

void membership::async_join(const std::string& id, std::string data, handler<registration> done, call_options wait) {
  auto node = node_of(options_, id, std::move(data));
  if (node) return persistent_node(client_, *std::move(node)).async_start(std::move(done), std::move(wait));
  recipes::on_handlers(client_, std::move(done))(std::move(node).error());
}

result<member_vector> membership::members(call_options wait) {
  auto all = recipes::read_members(client_, options_.path, recipes::children_are::members, std::move(wait));
  if (!all) return std::move(all).error();
  return member_listing(client_, *std::move(all));
}

void membership::async_members(handler<member_vector> done, call_options wait) {
  const auto listing = [client = client_](member_list all) { return member_listing(client, std::move(all)); };
  handler<member_vector> for_user = recipes::on_handlers(client_, std::move(done));
  recipes::read_members(client_, options_.path, recipes::children_are::members,
                        recipes::converted<member_list>(std::move(for_user), listing), std::move(wait));
}

member_view membership::observe(unique_function<void(const member_change&)> handler) {
  return member_view{std::make_shared<recipes::member_watch>(client_, options_.path, std::move(handler)), {}};
}

member_view::member_view(std::shared_ptr<recipes::member_watch> watch, subscription reports) noexcept
    : reports_(std::move(reports)), watch_(std::move(watch)) {}

member_list member_view::members() const { return watch_ ? watch_->members() : member_list(); }

}  // namespace zkr
