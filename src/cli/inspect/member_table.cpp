#include "cli/inspect/member_table.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <optional>

#include "cli/common/text.hpp"
#include "cli/common/text_table.hpp"

namespace zkr::cli {
namespace {

using json = nlohmann::ordered_json;
using testing::member_role;
using testing::member_status;
using testing::quorum_status;

constexpr std::int64_t counter_mask = 0xffff'ffff;

bool serves(const member_status& member) {
  return member.role == member_role::leader || member.role == member_role::follower ||
         member.role == member_role::observer || member.role == member_role::standalone;
}

/// Returns the number of transactions that a server has yet to apply. It is unset unless the server follows a known
/// leader.
std::optional<std::int64_t> lag_of(const member_status& member, const std::vector<member_status>& all,
                                   const quorum_status& together) {
  if (!together.leader || !serves(member) || &member == &all[*together.leader]) return std::nullopt;
  const member_status& leader = all[*together.leader];
  // A serving follower has all transactions of earlier epochs. So if its zxid is from an earlier epoch, its lag is the number
  // of transactions in the leader's current epoch.
  const bool same_epoch = member.zxid >> 32U == leader.zxid >> 32U;
  const std::int64_t applied = same_epoch ? member.zxid & counter_mask : 0;
  return std::max<std::int64_t>(0, (leader.zxid & counter_mask) - applied);
}

std::size_t unexamined_voters(const std::vector<member_status>& members) {
  return static_cast<std::size_t>(std::count_if(
      members.begin(), members.end(), [](const auto& one) { return one.votes && one.role == member_role::unknown; }));
}

std::string verdict(const std::vector<member_status>& members, const quorum_status& together, bool knows_voters,
                    std::string_view label) {
  // Observers have no vote, so they do not count towards the quorum.
  const auto needed = together.voters / 2 + 1;
  const char* const who = together.voters == members.size() ? "servers" : "voters";
  if (stray_standalone(members) != nullptr) return "not an ensemble: the list includes a standalone server";
  if (together.leaders > 1) {
    return fmt::format("{} leaders: one of them is partitioned and has not noticed yet; try again", together.leaders);
  }
  const auto quorum = quorum_of(members);
  if (quorum == quorum_state::lost && !knows_voters) {
    return fmt::format(
        "no quorum: {} of {} servers are serving; a majority of the voters must be running and able to reach each "
        "other, and it is unknown which servers vote and which are observers",
        together.serving, members.size());
  }
  if (quorum == quorum_state::lost) {
    return fmt::format("no quorum: {} of {} {} are serving; {} must be running and able to reach each other",
                       together.serving_voters, together.voters, who, needed);
  }
  const auto unexamined = unexamined_voters(members);
  if (quorum == quorum_state::unknown) {
    return fmt::format("quorum unknown: {} of {} {} are known to be serving, and {} could not be examined",
                       together.serving_voters, together.voters, who, unexamined);
  }
  if (!together.leader)
    return "no leader found; check that the list names every server of the ensemble, and that leaderServes is not off";
  const member_status& leader = members[*together.leader];
  if (leader.role == member_role::standalone) return "this is a standalone server, not part of an ensemble";
  if (together.serving == members.size()) {
    const bool has_observers = knows_voters && together.voters < members.size();
    return fmt::format("{}all {} servers are serving; the leader is {}{}", label, members.size(), leader.address,
                       has_observers ? fmt::format("; {} of {} can fail without an outage", together.voters - needed,
                                                   counted(together.voters, "voter"))
                                     : "");
  }
  const auto serving = together.serving_voters;
  return fmt::format("{}{} of {} {} are serving; the leader is {}; {}", label, serving, together.voters, who,
                     leader.address,
                     unexamined > 0      ? fmt::format("{} could not be examined", unexamined)
                     : !knows_voters     ? "it is unknown how many more can fail"
                     : serving <= needed ? "one more failure would stop the service"
                                         : fmt::format("{} more can fail without an outage", serving - needed));
}

}  // namespace

const member_status* stray_standalone(const std::vector<member_status>& members) {
  const auto found =
      std::find_if(members.begin(), members.end(), [](const auto& one) { return one.role == member_role::standalone; });
  return members.size() > 1 && found != members.end() ? &*found : nullptr;
}

quorum_state quorum_of(const std::vector<member_status>& members) {
  if (stray_standalone(members) != nullptr) return quorum_state::lost;
  const quorum_status together = testing::judge(members);
  const bool standalone = together.leader && members[*together.leader].role == member_role::standalone;
  const auto needed = together.voters / 2 + 1;
  if (standalone || together.serving_voters >= needed) return quorum_state::present;
  // An observer serves only while it has a leader.
  if (together.voters == 0 && together.serving > 0) return quorum_state::present;
  return together.serving_voters + unexamined_voters(members) < needed ? quorum_state::lost : quorum_state::unknown;
}

std::string member_verdict(const std::vector<member_status>& members, bool knows_voters, std::string_view label) {
  return verdict(members, testing::judge(members), knows_voters, label);
}

std::vector<std::string> member_versions(const std::vector<member_status>& members) {
  std::map<std::string, std::vector<std::string>> by_version;
  for (const auto& one : members) {
    if (serves(one) && !one.version.empty()) by_version[one.version].push_back(one.address);
  }
  std::vector<std::string> found;
  found.reserve(by_version.size());
  for (const auto& [version, names] : by_version) {
    found.push_back(by_version.size() == 1 ? version : fmt::format("{} on {}", version, fmt::join(names, " and ")));
  }
  return found;
}

lag_list member_lags(const std::vector<member_status>& members) {
  const quorum_status together = testing::judge(members);
  lag_list lags;
  lags.reserve(members.size());
  for (const auto& one : members) lags.push_back(lag_of(one, members, together));
  return lags;
}

std::string member_rows(const std::vector<member_status>& servers, const lag_list& lags) {
  text_table table({"MEMBER", "ROLE", ">ZXID", ">LAG", ">CONNECTIONS", ">NODES"}, {0, 11, 18, 6, 0, 8});
  for (std::size_t i = 0; i < servers.size(); ++i) {
    const auto& one = servers[i];
    if (const auto lag = lags[i]; serves(one)) {
      table.add({one.address, to_string(one.role), fmt::format("{:#x}", static_cast<std::uint64_t>(one.zxid)),
                 lag ? std::to_string(*lag) : "-", std::to_string(one.connections), std::to_string(one.nodes)});
    } else {
      table.add({one.address, to_string(one.role)}, one.problem);
    }
  }
  return table.text();
}

std::string member_table(const std::vector<member_status>& members) {
  const auto versions = member_versions(members);
  const auto version_line =
      versions.empty() ? "" : printable(fmt::format("version: {}", fmt::join(versions, ", "))) + '\n';
  return member_rows(members, member_lags(members)) + version_line + member_verdict(members) + '\n';
}

json member_json_rows(const std::vector<member_status>& servers, const lag_list& lags) {
  json list = json::array();
  for (std::size_t i = 0; i < servers.size(); ++i) {
    const auto& one = servers[i];
    json entry{{"address", one.address}, {"role", to_string(one.role)}};
    if (!one.problem.empty()) entry["problem"] = printable(one.problem);
    if (serves(one)) {
      entry["version"] = one.version;
      entry["zxid"] = one.zxid;
      if (const auto lag = lags[i]) entry["lag"] = *lag;
      entry["connections"] = one.connections;
      entry["nodes"] = one.nodes;
    }
    list.push_back(std::move(entry));
  }
  return list;
}

json quorum_json(quorum_state quorum) {
  return quorum == quorum_state::unknown ? json() : json(quorum == quorum_state::present);
}

json member_json(const std::vector<member_status>& members) {
  const quorum_status together = testing::judge(members);
  json all{{"members", member_json_rows(members, member_lags(members))}, {"serving", together.serving}};
  all["leader"] = together.leader ? json(members[*together.leader].address) : json();
  all["verdict"] = member_verdict(members);
  all["quorum"] = quorum_json(quorum_of(members));
  return all;
}

}  // namespace zkr::cli
