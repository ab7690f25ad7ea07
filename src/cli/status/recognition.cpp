#include "cli/status/recognition.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <sstream>

#include "cli/bulk/request_window.hpp"
#include "cli/common/server_clock.hpp"
#include "cli/common/text.hpp"
#include "core/subtree.hpp"
#include "recipes/common/contenders/reservation_name.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::cli {

std::string stranger_advice(const std::string& pattern) {
  if (pattern.empty()) return "no --extra-pattern can match that name, so keep its protocol and use zkr::lease_node";
  return "--extra-pattern " + shell_word(pattern) +
         " waits for it, and the manual's page on sharing locks says whether its owner would wait too";
}

std::vector<std::string> enclosing_holders() {
  std::vector<std::string> all;
  for (const char* variable : {"ZKR_NODE", "ZKR_OUTER_NODES"}) {
    const char* const value = std::getenv(variable);
    std::istringstream lines(value != nullptr ? value : "");
    for (std::string line; std::getline(lines, line);) all.push_back(line);
  }
  return all;
}

in_use_check::in_use_check(operations on, const connection_settings* clock) : on_(std::move(on)) {
  facts_.get = [this](const std::string& path) { return get(path); };
  facts_.children = [this](const std::string& path, auto filter) -> const auto& { return children(path, filter); };
  facts_.now_ms = [this, clock] {
    if (!now_ms_) now_ms_ = clock != nullptr ? read_server_clock(*clock).value_or(0) : 0;
    return *now_ms_;
  };
}

result<void> in_use_check::check(znode_action action, std::string_view path, const stat_t& stat,
                                 std::string_view tree) {
  const recipes::use_query asked{action, facts_, path, stat, tree};
  const auto answer = recipes::find_use(asked);
  if (!status_) {  // A read has failed. Clear the caches, so that a later call reads again.
    nodes_.clear();
    listings_.clear();
    return std::exchange(status_, {});
  }
  if (!answer) return {};
  const auto is_own = [path](const std::string& holder) { return detail::is_at_or_below(holder, path); };
  if (asked.covers(answer->root) && std::ranges::any_of(enclosing_holders(), is_own)) return {};
  return error(errc::invalid_state, action == znode_action::remove ? "remove" : "set", {},
               fmt::format("{} {}", path, answer->text));
}

std::int32_t in_use_check::expired_version(const std::string& path) const {
  const auto known = recipes::is_reservation(path) ? nodes_.find(path) : nodes_.end();
  if (known == nodes_.end()) return any_version;
  const auto& found = known->second;
  return found && found->stat.mzxid != 0 && found->stat.num_children == 0 ? found->stat.version : any_version;
}

void in_use_check::add_ephemeral(std::string_view path) {
  ephemerals_[std::string(parent_path(path))].emplace_back(node_name(path));
}

const node* in_use_check::get(const std::string& path) {
  const auto [known, is_new] = nodes_.try_emplace(path);
  if (is_new && status_) {
    auto found = on_.get(path);
    if (found || code_of(found) == errc::no_auth) {
      known->second = std::move(found).value_or(node());
    } else if (code_of(found) != errc::no_node) {
      status_ = found.error();
    }
  }
  return known->second ? &*known->second : nullptr;
}

const std::vector<std::string>& in_use_check::children(const std::string& path, recipes::name_filter filter) {
  const auto [known, is_new] = listings_[path].try_emplace(filter);
  auto& names = known->second;
  if (!is_new) return names;
  if (const auto given = ephemerals_.find(path); given != ephemerals_.end()) {
    names = given->second;
  } else if (auto listed = on_.children(path)) {
    names = std::move(listed->names);
  } else if (code_of(listed) != errc::no_node) {
    status_ = listed.error();
  }
  std::erase_if(names, std::not_fn(filter));
  return names;
}

result<void> check_overwrite(operations on, const std::string& path) {
  const auto stat = on.exists(path);
  if (code_of(stat) == errc::no_node) return {};
  if (!stat && code_of(stat) != errc::no_auth) return stat.error();
  return in_use_check(std::move(on)).check(znode_action::overwrite, path, stat.value_or(stat_t()));
}

}  // namespace zkr::cli
