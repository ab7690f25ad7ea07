#include "cli/transfer/left_out_holds.hpp"

#include <fmt/format.h>

#include <optional>
#include <set>

#include "cli/common/server_clock.hpp"
#include "cli/transfer/copying.hpp"
#include "recipes/common/queue/reservation_name.hpp"
#include "recipes/common/reliance.hpp"
#include "recipes/leader_election/pause_layout.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::cli {

std::vector<std::string> find_holds(const std::vector<tree_node>& znodes, const connection_settings* clock) {
  std::optional<std::int64_t> read_ms;
  const auto now_ms = [&read_ms, clock] {
    if (!read_ms) read_ms = clock != nullptr ? read_server_clock(*clock).value_or(0) : 0;
    return *read_ms;
  };
  std::set<std::string_view> flagged;
  for (const tree_node& one : znodes) {
    if (node_name(one.path) == recipes::pause_flag) flagged.insert(parent_path(one.path));
  }
  std::vector<std::string> holds;
  for (const tree_node& one : znodes) {
    const auto parent = parent_path(one.path);
    if (recipes::is_reservation(one.path)) {
      const node listed{{}, one.stat};
      const recipes::znode_facts facts{[&listed](const std::string&) { return &listed; }, {}, now_ms};
      if (!recipes::contender_reliance({recipes::znode_action::remove, facts, one.path})) continue;
      holds.push_back(fmt::format(
          "the reservation of {} is not copied, so another process can take the copy of that lock; to keep the lock "
          "reserved, run zkr reserve on the copy",
          parent));
    } else if (const auto pause = recipes::pause_record::parse(node_name(one.path));
               pause && flagged.contains(parent)) {
      const bool can_expire = pause->limit && one.stat.ctime != 0;
      if (can_expire && std::chrono::milliseconds(now_ms() - one.stat.ctime) >= *pause->limit) continue;
      holds.push_back(fmt::format(
          "the pause of {} is not copied, so a standby can take over in the copy of that election; start the primary "
          "there first",
          parent));
    }
  }
  return holds;
}

void warn_about_holds(std::string_view verb, const std::vector<std::string>& holds) {
  for (const std::string& one : holds) warn_about_copy(verb, one);
}

}  // namespace zkr::cli
