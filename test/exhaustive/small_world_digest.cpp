#include <fmt/format.h>

#include "exhaustive/small_world.hpp"
#include "recipes/support/actions_text.hpp"
#include "recipes/support/operation_kinds.hpp"

// A world as text: what its future depends on, with names in the place of numbers that depend on the order of things.
namespace zkr::exhaustive {

using namespace recipes;
using recipes::testing::asks_for_watch;
using recipes::testing::watched_path;

std::string small_world::label(std::int64_t zxid) const {
  const auto found = writers_.find(zxid);
  return found == writers_.end() ? "?" : found->second;
}

std::string small_world::owner_label(std::int64_t session) const {
  const auto found = owners_.find(session);
  return found == owners_.end() ? "-" : found->second;
}

std::string small_world::to_text(const stat_t& stat) const {
  return fmt::format("({} {} {} {})", label(stat.czxid), label(stat.mzxid), stat.version,
                     owner_label(stat.ephemeral_owner));
}

std::string small_world::to_text(const result<reply_value>& value) const {
  if (!value) {
    const auto& problem = value.error();
    return fmt::format("{} {}", to_string(problem.code()), problem.failed_operation().value_or(99));
  }
  std::string text = "ok";
  if (const auto* made = std::get_if<created>(&*value)) text += " " + made->path + to_text(made->stat);
  if (const auto* read = std::get_if<node>(&*value)) text += " '" + read->data + "'" + to_text(read->stat);
  if (const auto* stat = std::get_if<stat_t>(&*value)) text += to_text(*stat);
  if (const auto* list = std::get_if<child_list>(&*value)) {
    for (const auto& name : list->names) text += " " + name;
  }
  if (const auto* results = std::get_if<std::vector<transaction_result>>(&*value)) {
    for (const auto& each : *results) text += " " + each.path + to_text(each.stat);
  }
  return text;
}

std::string small_world::nodes_text() const {
  std::string text;
  std::vector<const backend::node*> open{&server_.state().nodes().root()};
  while (!open.empty()) {
    const auto* at = open.back();
    open.pop_back();
    text += fmt::format("{}='{}' {} {} {} {} {};", at->path, at->data, label(at->czxid), label(at->mzxid), at->version,
                        at->creations, owner_label(at->owner));
    for (const auto* child = at->first_child; child != nullptr; child = child->next_sibling) {
      if (child->path != "/zookeeper") open.push_back(child);
    }
  }
  return text;
}

std::string small_world::digest() const {
  std::string text = nodes_text();
  if (lagging_) text += "lag:" + seen_by_lagging_;
  for (const auto fault : faults_) text += static_cast<char>('A' + static_cast<int>(fault));
  for (const auto& one : all_) {
    text +=
        fmt::format("|{}{}{}{}{}", one.started, one.finished, one.crashed, session_lives(one), lagging_ && one.lags);
    for (const auto& asked : one.to_server) {
      text += asked.sets_watches ? "w" : recipes::testing::to_text(asked.what);
    }
    if (one.crashed) continue;
    if (one.finished) continue;
    text += fmt::format("{} {} {}{}", one.past, owner_label(one.session), one.connected, one.at_server != 0);
    if (one.held) text += fmt::format("g{}{}", one.held->given, one.held->lapsed);
    for (const auto& message : one.to_client) {
      text += fmt::format(";{}{}{}", static_cast<int>(message.what), static_cast<int>(message.type), message.path);
      if (message.value) text += to_text(*message.value);
    }
    for (const auto& waits : one.waiting) text += recipes::testing::to_text(waits.what);
    // What a reconnect would tell of the watches, those of replies that have not come yet among them.
    const auto will_be_told = [&](const std::string& path, std::int64_t seen) {
      const auto* node = server_.state().nodes().find(path);
      text += fmt::format("w{}{}", path, node == nullptr ? 0 : (node->mzxid > seen ? 2 : 1));
    };
    for (const auto& armed : one.watches) {
      text += static_cast<char>('0' + static_cast<int>(armed.kind));
      will_be_told(armed.path, one.last_zxid);
    }
    for (const auto& message : one.to_client) {
      for (const auto& armed : one.watches) will_be_told(armed.path, message.zxid);
      if (message.value && asks_for_watch(message.asked.what)) {
        will_be_told(watched_path(message.asked.what), message.zxid);
      }
    }
    if (lagging_) text += label(one.last_zxid);  // a member that knows less refuses the client
  }
  return text;
}

}  // namespace zkr::exhaustive
