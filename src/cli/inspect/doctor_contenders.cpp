#include <fmt/format.h>

#include <algorithm>
#include <thread>

#include "cli/common/stat_text.hpp"
#include "cli/inspect/diagnosis.hpp"
#include "cli/inspect/session_survey.hpp"
#include "cli/status/lock_status.hpp"

// No advice in this file may tell the operator to delete a contender's znode. The servers cannot prove that a process is
// dead, and deleting the znode of a live holder, or even of a live waiter, lets two processes hold the lock.
namespace zkr::cli {
namespace {

session_survey survey(const check_context& context) {
  return survey_sessions(context.answering(), deadline_after(boot_clock::now(), context.timeout));
}

/// Whether the znode still exists, and has not been recreated since it was read.
bool still_exists(client& connection, const tree_node& znode) {
  const auto now = connection.exists(znode.path);
  return now && now->czxid == znode.stat.czxid;
}

/// Whether `cons` has listed every client. It omits the clients of Apache's TLS port, and those of the servers that were not
/// queried.
bool lists_all_clients(const check_context& context, const session_survey& sessions) {
  const auto has_no_tls_port = [](const server_info& one) {
    return value_of(one.configuration, "secureClientPort") == -1;
  };
  return context.complete && sessions.untold.empty() &&
         std::all_of(context.servers.begin(), context.servers.end(), has_no_tls_port);
}

enum class owner_state { connected, not_listed, unknown_to_leader };

owner_state owner_of(const tree_node& znode, const session_survey& sessions) {
  const auto* owner = sessions.find(znode.stat.ephemeral_owner);
  if (owner != nullptr && !owner->server.empty()) return owner_state::connected;
  // A follower may lag, so only the leader's list of sessions counts.
  const bool missing = sessions.leader_told && (owner == nullptr || !owner->known.alive);
  return missing ? owner_state::unknown_to_leader : owner_state::not_listed;
}

/// Reports the ephemeral contenders whose session has no connection, or no longer exists.
void examine_owners(const check_context& context, client& connection, std::vector<const tree_node*> contenders,
                    diagnosis& found) {
  if (contenders.empty()) return;
  const auto first = survey(context);
  if (!first.told_owners) {
    for (const auto& why : first.problems) found.skip("the contenders' sessions: " + why);
    return;
  }
  std::erase_if(contenders, [&first](const auto* one) { return owner_of(*one, first) == owner_state::connected; });
  if (contenders.empty()) return;

  // A client may be moving to another server, and `dump` is not an atomic snapshot. So report only problems that both
  // surveys show.
  std::this_thread::sleep_for(std::min<duration>(context.timeout, std::chrono::seconds(1)));
  const auto second = survey(context);
  const bool all_listed = lists_all_clients(context, first) && lists_all_clients(context, second);
  std::size_t uncertain = 0;
  for (const auto* one : contenders) {
    const auto state = owner_of(*one, second);
    if (state != owner_of(*one, first) || !still_exists(connection, *one)) continue;
    const auto session = hex(one->stat.ephemeral_owner);
    if (state == owner_state::unknown_to_leader) {
      found.add(one->path, fmt::format("the ZooKeeper leader does not list its session {}", session),
                "wait for one session timeout; if the znode is still there, stop the process that created it, and look "
                "in the servers' logs for inconsistent data");
    } else if (all_listed) {
      const auto* owner = second.find(one->stat.ephemeral_owner);
      const bool dated = owner != nullptr && !owner->known.expires.empty();
      found.add(one->path,
                fmt::format("its session {} is disconnected, and expires {} unless its client reconnects", session,
                            dated ? "at " + owner->known.expires : "after its timeout"),
                "wait; the server deletes the znode when the session expires");
    } else {
      ++uncertain;
    }
  }
  if (uncertain == 0) return;
  found.skip(
      fmt::format("the connections of {} contender{}: cons does not list them, but it also omits clients that use TLS "
                  "or a server that was not queried",
                  uncertain, uncertain == 1 ? "" : "s"));
}

}  // namespace

void examine_contenders(const check_context& context, client& connection, const std::vector<tree_node>& znodes,
                        diagnosis& found) {
  std::vector<const tree_node*> ephemerals;
  for (const auto& one : znodes) {
    if (one.stat.ephemeral_owner != 0 && is_in_a_queue(one.path)) ephemerals.push_back(&one);
  }
  examine_owners(context, connection, std::move(ephemerals), found);
}

}  // namespace zkr::cli
