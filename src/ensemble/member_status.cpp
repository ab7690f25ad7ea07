#include <fmt/format.h>

#include <charconv>
#include <future>
#include <string_view>
#include <utility>

#include "ensemble/four_letter_query.hpp"
#include "ensemble/host_lookup.hpp"
#include "ensemble/member_answer.hpp"

namespace zkr::testing {
namespace {

/// The text that follows `name`, up to the end of the line.
std::string_view field(std::string_view text, std::string_view name) {
  const auto at = text.find(name);
  if (at == std::string_view::npos) return {};
  text.remove_prefix(at + name.size());
  return text.substr(0, text.find('\n'));
}

template <typename Number>
Number number(std::string_view text, int base = 10) {
  Number value{};
  std::from_chars(text.data(), text.data() + text.size(), value, base);
  return value;
}

member_role role_of(std::string_view mode) {
  if (mode == "leader") return member_role::leader;
  if (mode == "follower") return member_role::follower;
  if (mode == "observer") return member_role::observer;
  return mode == "standalone" ? member_role::standalone : member_role::unknown;
}

member_status resolve_and_ask(query_target target, time_point until) {
  const bool v6 = target.host.find(':') != std::string::npos;
  auto address = fmt::format("{}:{}", v6 ? "[" + target.host + "]" : target.host, target.port);
  if (target.addresses.empty() && target.problem.empty()) {
    auto found = host_lookup(target.host).get(until);
    target.addresses = std::move(found.addresses);
    target.problem = std::move(found.problem);
  }
  std::vector<four_letter_query> query;
  query.emplace_back(std::move(target), std::vector<std::string_view>{"srvr"}, until);
  run_queries(query);
  return status_from(std::move(address), query.front().replies().front());
}

}  // namespace

bool is_from_keeper(std::string_view srvr) { return srvr.starts_with("ClickHouse Keeper"); }

void read_answer(std::string_view text, member_status& into) {
  if (text.find("not currently serving requests") != std::string_view::npos) {
    into.role = member_role::not_serving;
    return;
  }
  const auto mode = field(text, "Mode: ");
  into.role = role_of(mode);
  if (mode == "read-only") {
    into.role = member_role::not_serving;
    into.problem = "has no quorum and is in read-only mode";
    return;
  }
  if (into.role == member_role::unknown) {
    into.problem = text.substr(0, text.find('\n'));
    return;
  }
  const auto version = field(text, " version: ");
  into.version = version.substr(0, version.find_first_of("-, "));
  const auto zxid = field(text, "Zxid: ");  // Early releases of ClickHouse Keeper print it in decimal.
  into.zxid = static_cast<std::int64_t>(zxid.starts_with("0x") ? number<std::uint64_t>(zxid.substr(2), 16)
                                                               : number<std::uint64_t>(zxid));
  into.connections = number<std::size_t>(field(text, "Connections: "));
  if (into.connections > 0 && !is_from_keeper(text)) --into.connections;  // The count includes this query.
  into.nodes = number<std::size_t>(field(text, "Node count: "));
}

const char* to_string(member_role role) noexcept {
  switch (role) {
    case member_role::unreachable: return "unreachable";
    case member_role::not_serving: return "not serving";
    case member_role::unknown: return "unknown";
    case member_role::standalone: return "standalone";
    case member_role::leader: return "leader";
    case member_role::follower: return "follower";
    case member_role::observer: return "observer";
  }
  return "unknown";
}

member_status status_from(std::string address, const four_letter_reply& srvr) {
  member_status status{std::move(address)};
  if (srvr.text.empty()) {
    status.role = srvr.closed ? member_role::unknown : member_role::unreachable;
    status.problem = srvr.problem;
  } else {
    read_answer(srvr.text, status);
  }
  return status;
}

std::vector<member_status> ask_members(const std::vector<query_target>& targets, duration timeout) {
  const auto until = deadline_after(boot_clock::now(), timeout);
  // Each server has a thread of its own, so that a slow lookup does not use up the time of the others.
  std::vector<std::future<member_status>> pending;
  pending.reserve(targets.size());
  for (const auto& one : targets) pending.push_back(std::async(std::launch::async, resolve_and_ask, one, until));
  std::vector<member_status> statuses;
  statuses.reserve(targets.size());
  for (auto& one : pending) statuses.push_back(one.get());
  return statuses;
}

member_status ask_member(const std::string& host, std::uint16_t port, std::chrono::milliseconds timeout) {
  return resolve_and_ask({{}, port, {}, host}, deadline_after(boot_clock::now(), timeout));
}

quorum_status judge(const std::vector<member_status>& members) noexcept {
  quorum_status all;
  for (std::size_t i = 0; i < members.size(); ++i) {
    const member_role role = members[i].role;
    const bool leads = role == member_role::leader || role == member_role::standalone;
    const bool serves = leads || role == member_role::follower || role == member_role::observer;
    if (serves) ++all.serving;
    const bool votes = leads || (members[i].votes && role != member_role::observer);
    if (votes) ++all.voters;
    if (votes && serves) ++all.serving_voters;
    if (!leads) continue;
    ++all.leaders;
    // If two servers claim to lead, the one with the later epoch is the real leader.
    if (!all.leader || members[i].zxid > members[*all.leader].zxid) all.leader = i;
  }
  return all;
}

}  // namespace zkr::testing
