#include "recipes/support/model_server.hpp"

#include "recipes/support/frames.hpp"
#include "server/requests/processor.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::recipes::testing {
namespace {

constexpr backend::instant standstill{time_point(std::chrono::hours(1)), 0};

result<reply_value> read_in(const model_server::tree& nodes, const operation& what) {
  const auto path = watched_path(what);
  const auto found = nodes.find(path);
  if (found == nodes.end() && path != "/") return error(errc::no_node, "model", path);
  const auto one = found == nodes.end() ? model_server::entry{} : found->second;
  if (std::holds_alternative<read_node>(what)) return reply_value(node{one.data, one.stat});
  if (std::holds_alternative<check_exists>(what)) return reply_value(one.stat);
  return reply_value(child_list{model_server::names_of(nodes, path), one.stat});
}

void copy_below(const backend::node& parent, int creator, model_server::tree& into) {
  for (const auto* one = parent.first_child; one != nullptr; one = one->next_sibling) {
    if (one->path == "/zookeeper") continue;
    into.emplace(one->path, model_server::entry{one->data, backend::client_stat(*one), creator});
    copy_below(*one, creator, into);
  }
}

}  // namespace

model_server::model_server()
    : server_(std::make_unique<backend::processor>(backend::processor_options(), standstill)) {}
model_server::~model_server() = default;

std::vector<std::string> model_server::names_of(const tree& nodes, const std::string& parent) {
  std::vector<std::string> names;
  for (const auto& [path, ignored] : nodes) {
    if (parent_path(path) == parent) names.emplace_back(node_name(path));
  }
  return names;
}

std::int64_t model_server::open_session() {
  const auto link = server_->open({}, standstill);
  server_->receive(link, handshake_frame(0, {}, 0, 10'000), standstill);
  return connections_.emplace(take_handshake(server_->output(link))->session_id, link).first->first;
}

void model_server::close_session(std::int64_t id) {
  connections_.erase(id);
  server_->expire(id, standstill);
  copy_tree(-1);
}

result<reply_value> model_server::apply(std::int64_t session, int creator, const operation& what, const tree* view) {
  if (!is_transaction(what)) return read_in(view != nullptr ? *view : *tree_, what);
  const auto link = connections_.at(session != 0 ? session : administrator_);
  server_->receive(link, request_frame(1, what), standstill);
  auto answer = decoded(what, split(std::exchange(server_->output(link), {})).at(0));
  if (!answer || !is_write(what)) return answer;
  const auto first = std::ssize(changes_);
  copy_tree(creator);
  // A comparison of the trees misses a write to a znode that the same transaction deletes, but a watch fires for it.
  if (const auto* all = std::get_if<commit>(&what)) {
    for (const auto& one : all->writes.operations()) {
      const auto* set = std::get_if<transaction::set_op>(&one);
      if (set == nullptr || tree_->contains(set->path)) continue;
      changes_.insert(changes_.begin() + first, {set->path, watch_event_type::data_changed});
    }
  }
  return answer;
}

/// Notes what differs from the copy before.
void model_server::copy_tree(int creator) {
  auto now = std::make_shared<tree>();
  copy_below(server_->state().nodes().root(), creator, *now);
  for (const auto& [path, before] : *tree_) {
    const auto same = now->find(path);
    if (same == now->end() || same->second.stat.czxid != before.stat.czxid) {
      changes_.push_back({path, watch_event_type::removed});
      continue;
    }
    same->second.creator = before.creator;
    if (same->second.stat.mzxid != before.stat.mzxid) changes_.push_back({path, watch_event_type::data_changed});
  }
  for (const auto& [path, one] : *now) {
    const auto before = tree_->find(path);
    const bool is_new = before == tree_->end() || before->second.stat.czxid != one.stat.czxid;
    if (is_new) changes_.push_back({path, watch_event_type::created});
  }
  tree_ = std::move(now);
}

void model_server::put(const std::string& path, std::string data, std::int64_t owner) {
  if (tree_->contains(path)) {
    (void)apply(0, -1, set_data{path, std::move(data)});
  } else {
    const auto mode = owner != 0 ? create_mode::ephemeral : create_mode::persistent;
    (void)apply(owner, -1, create_node{path, std::move(data), {.mode = mode}});
  }
}

void model_server::erase(const std::string& path) { (void)apply(0, -1, remove_node{path}); }

void model_server::erase_all(const std::string& directory) {
  std::vector<std::string> all;
  for (const auto& [path, ignored] : *tree_) {
    if (path == directory || path.starts_with(directory + "/")) all.push_back(path);
  }
  for (auto it = all.rbegin(); it != all.rend(); ++it) erase(*it);
}

}  // namespace zkr::recipes::testing
