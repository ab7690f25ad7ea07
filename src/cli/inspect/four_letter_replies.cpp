#include "cli/inspect/four_letter_replies.hpp"

#include <algorithm>
#include <ctime>

#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "core/ascii.hpp"
#include "ensemble/member_answer.hpp"

namespace zkr::cli {
namespace {

using testing::member_role;

/// Removes the text up to and including the first `mark`, and returns it without the mark.
std::string_view take_up_to(std::string_view& text, char mark) {
  const auto end = text.find(mark);
  const auto taken = text.substr(0, end);
  text.remove_prefix(end == std::string_view::npos ? text.size() : end + 1);
  return taken;
}

std::string_view without_blanks(std::string_view text) { return detail::trim(text, " \t\r"); }

/// Converts a Java date such as "Mon Dec 21 01:43:26 UTC 2026" to "2026-12-21T01:43:26Z". A date in another zone is
/// returned unchanged.
std::string readable_date(std::string_view date) {
  std::string given(date);
  std::tm broken{};
  const char* const end = strptime(given.c_str(), "%a %b %d %H:%M:%S UTC %Y", &broken);
  if (end == nullptr || *end != '\0') return given;
  const auto text = utc(static_cast<std::int64_t>(timegm(&broken)) * 1000);
  return text.substr(0, text.find('.')) + "Z";
}

/// Parses the minimum, average and maximum latency, as in "0/1.8095/17".
void read_latencies(std::string_view text, server_state& into) {
  take_up_to(text, '/');
  into.average_ms = parse_number<double>(take_up_to(text, '/'));
  into.longest_ms = parse_number<std::int64_t>(text);
}

}  // namespace

std::optional<std::int64_t> hex_in(std::string_view text) {
  if (!text.starts_with("0x")) return std::nullopt;
  return parse_number<std::uint64_t>(text.substr(2), 16);
}

bool server_state::serves() const noexcept {
  const auto role = status.role;
  return role == member_role::leader || role == member_role::follower || role == member_role::observer ||
         role == member_role::standalone;
}

server_state read_state(const known_server& server, const four_letter_reply& srvr) {
  server_state state;
  state.status = testing::status_from(server.name, srvr);
  state.located = !server.addresses.empty();
  state.took = srvr.took;
  state.silent = srvr.accepted && state.status.role == member_role::unreachable;
  state.server_certificate = srvr.server_certificate;
  state.client_certificate = srvr.client_certificate;
  const auto values = read_values(srvr.text, ':');
  const auto whole = [&values](std::string_view name) -> std::optional<std::int64_t> {
    const auto found = values.find(name);
    return found == values.end() ? std::nullopt : parse_number<std::int64_t>(found->second);
  };
  if (const auto found = values.find("Latency min/avg/max"); found != values.end())
    read_latencies(found->second, state);
  state.received = whole("Received");
  state.outstanding = whole("Outstanding");
  state.complete = values.contains("Zxid") && whole("Node count") && state.outstanding && !state.status.version.empty();
  return state;
}

named_values read_values(std::string_view text, char between) {
  named_values values;
  while (!text.empty()) {
    auto line = take_up_to(text, '\n');
    const auto name = without_blanks(take_up_to(line, between));
    if (!name.empty()) values.insert_or_assign(std::string(name), std::string(without_blanks(line)));
  }
  return values;
}

std::optional<double> value_of(const named_values& values, std::string_view name) {
  const auto found = values.find(name);
  return found == values.end() ? std::nullopt : parse_number<double>(found->second);
}

std::vector<client_connection> read_connections(std::string_view cons) {
  constexpr std::int64_t year_2001_ms = 978'307'200'000;  // Smaller values come from a monotonic clock.
  std::vector<client_connection> found;
  while (!cons.empty()) {
    // " /10.0.0.7:41234[1](queued=0,recved=8,sent=8,sid=0x2000...,lop=PING,est=1797817386291,to=20000,...)"
    // ClickHouse Keeper does not print the "[1]".
    auto line = without_blanks(take_up_to(cons, '\n'));
    const auto open = line.find('(');
    if (open == std::string_view::npos || !line.ends_with(')')) continue;
    client_connection one;
    auto client = line.substr(0, open);
    if (client.ends_with(']')) client = client.substr(0, client.rfind('['));
    one.client = client.substr(client.rfind('/') + 1);  // a host name may precede the slash
    auto fields = line.substr(open + 1, line.size() - open - 2);
    while (!fields.empty()) {
      auto value = take_up_to(fields, ',');
      const auto name = take_up_to(value, '=');
      if (name == "sid") one.session = hex_in(value).value_or(0);
      if (name == "to") one.timeout_ms = parse_number<std::int64_t>(value);
      if (name == "est") one.since_ms = parse_number<std::int64_t>(value);
      if (name == "lresp") one.last_seen_ms = parse_number<std::int64_t>(value);
      if (name == "recved") one.received = parse_number<std::int64_t>(value).value_or(0);
      if (name == "avglat") one.average_ms = parse_number<double>(value).value_or(0);
      if (name == "lop") one.last_operation = value;
    }
    if (one.last_seen_ms.value_or(0) < year_2001_ms) one.last_seen_ms.reset();
    if (one.session != 0) found.push_back(std::move(one));
  }
  return found;
}

std::string connections_problem(const server_state& server, const four_letter_reply& cons) {
  if (cons.not_serving()) return "is not serving because it is not part of a quorum";
  // ClickHouse Keeper sends nothing if it has no clients.
  if (cons.closed && server.serves() && server.status.connections == 0) return {};
  if (!cons.problem.empty()) return cons.problem;
  const bool is_known = cons.text.find("recved=") != std::string::npos || detail::trim(cons.text, " \r\n").empty();
  return is_known ? "" : "its reply to cons has an unknown format";
}

known_sessions read_sessions(std::string_view dump) {
  known_sessions known;
  known.understood = detail::trim(dump, " \r\n").empty();
  enum class part { sessions, ephemerals, connections } now = part::sessions;
  std::string expires;
  known_sessions::session* owner = nullptr;
  while (!dump.empty() && now != part::connections) {
    const auto line = take_up_to(dump, '\n');
    constexpr std::string_view expiry = " expire at ";
    if (line.starts_with("SessionTracker dump:") || line.starts_with("Sessions dump (")) {
      known.understood = true;
    } else if (line.starts_with("Sessions with Ephemerals (")) {
      now = part::ephemerals;
    } else if (line.starts_with("Connections dump:")) {
      now = part::connections;
    } else if (now == part::ephemerals) {
      // "0x2000...:", and then "\t/path" for each znode. ClickHouse Keeper does not print the colon.
      if (line.starts_with('\t')) {
        if (owner != nullptr) ++owner->ephemerals;
      } else {
        const auto id = hex_in(line.substr(0, line.find(':')));
        owner = id ? &known.by_id[*id] : nullptr;
      }
    } else if (const auto at = line.find(expiry); at != std::string_view::npos && line.ends_with(':')) {
      expires = readable_date(line.substr(at + expiry.size(), line.size() - at - expiry.size() - 1));
    } else {
      // "\t0x2000..." below a date, or "0x2000...\t20000ms"
      auto rest = without_blanks(line);
      const auto id = hex_in(take_up_to(rest, '\t'));
      if (!id) continue;
      auto& one = known.by_id[*id];
      known.understood = one.alive = true;
      one.expires = expires;
      if (rest.ends_with("ms")) one.timeout_ms = parse_number<std::int64_t>(rest.substr(0, rest.size() - 2));
    }
  }
  return known;
}

}  // namespace zkr::cli
