#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <random>

#include "cli/common/http.hpp"
#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "cli/files/json_text.hpp"
#include "cli/serve/server_ports.hpp"
#include "zkrecipes/faults.hpp"
#include "zkrecipes/server.hpp"

namespace zkr::cli {

namespace {

// The names of the enumerators, in their order.
constexpr std::array points = {
    "any_request", "create",    "remove",         "exists",        "get",        "set",         "get_acl",
    "set_acl",     "children",  "sync",           "multi",         "multi_read", "ping",        "auth",
    "set_watches", "add_watch", "remove_watches", "close_session", "connection", "new_session", "resumed_session"};
constexpr std::array actions = {"drop_request", "drop_reply",     "delay_request",  "delay_reply",     "close_before",
                                "close_after",  "expire_session", "refuse_session", "throttle_request"};
static_assert(points.size() == static_cast<std::size_t>(fault_point::resumed_session) + 1);
static_assert(actions.size() == static_cast<std::size_t>(fault_action::throttle_request) + 1);

error bad(const std::string& member, const char* what) {
  return error(errc::invalid_argument, "fault rule", {}, member + ": " + what);
}

template <typename Enum, std::size_t Size>
bool take_name(const nlohmann::json& from, const std::array<const char*, Size>& names, Enum& into) {
  if (!from.is_string()) return false;
  const auto found = std::find(names.begin(), names.end(), from.get_ref<const std::string&>());
  if (found == names.end()) return false;
  into = static_cast<Enum>(found - names.begin());
  return true;
}

bool take_count(const nlohmann::json& from, std::uint64_t& into) {
  if (from.is_number_unsigned()) into = from.get<std::uint64_t>();
  return from.is_number_unsigned();
}

bool take_text(const nlohmann::json& from, std::string& into) {
  if (from.is_string()) into = from.get<std::string>();
  return from.is_string();
}

/// Returns the session ID in a JSON number, or in a string for parse_session().
std::optional<std::int64_t> session_from(const nlohmann::json& value) {
  if (value.is_string()) return parse_session(value.get_ref<const std::string&>());
  if (!value.is_number_integer() || (value.is_number_unsigned() && value.get<std::uint64_t>() > INT64_MAX)) return {};
  return value.get<std::int64_t>();
}

/// Parses a rule from a JSON object. Its fields are those of fault_rule, with enumerators given by name, and `delay_ms`
/// for `delay`. `times` may be "always". Missing fields keep their defaults.
///
/// @par Errors  invalid_argument: a field or an enumerator is unknown, or a value has the wrong type or is out of
/// range. The message names it.
result<fault_rule> rule_from(const nlohmann::json& object) {
  if (!object.is_object()) return error(errc::invalid_argument, "fault rule", {}, "must be a JSON object");
  fault_rule rule;
  for (const auto& [member, value] : object.items()) {
    if (member == "at") {
      if (!take_name(value, points, rule.at)) return bad(member, "unknown fault point");
    } else if (member == "action") {
      if (!take_name(value, actions, rule.action)) return bad(member, "unknown action");
    } else if (member == "path") {
      if (!take_text(value, rule.path)) return bad(member, "must be a string");
    } else if (member == "path_prefix") {
      if (!take_text(value, rule.path_prefix)) return bad(member, "must be a string");
    } else if (member == "session_id" || member == "session_id_hex") {
      const auto session = session_from(value);
      if (!session) return bad(member, "must be a signed 64-bit integer, or a string such as \"0x1000ba2c5c40000\"");
      if (member == "session_id" || !object.contains("session_id")) rule.session_id = *session;
    } else if (member == "skip") {
      if (!take_count(value, rule.skip)) return bad(member, "must be a non-negative integer");
    } else if (member == "times") {
      if (value == "always") {
        rule.times = fault_rule::always;
      } else if (!take_count(value, rule.times)) {
        return bad(member, "must be a non-negative integer or \"always\"");
      }
    } else if (member == "delay_ms") {
      std::uint64_t ms = 0;
      if (!take_count(value, ms) || ms > 0x7fff'ffff)
        return bad(member, "must be an integer from 0 to 2147483647 (about 24 days)");
      rule.delay = std::chrono::milliseconds(ms);
    } else {
      return bad(member, "unknown field");
    }
  }
  return rule;
}

nlohmann::json to_json(const fault_report& report) {
  const fault_rule& rule = report.rule;
  nlohmann::json made = {{"id", report.id},
                         {"at", points.at(static_cast<std::size_t>(rule.at))},
                         {"action", actions.at(static_cast<std::size_t>(rule.action))},
                         {"skip", rule.skip},
                         {"matched", report.matched},
                         {"fired", report.fired}};
  made["times"] = rule.times == fault_rule::always ? nlohmann::json("always") : nlohmann::json(rule.times);
  if (!rule.path.empty()) made["path"] = rule.path;
  if (!rule.path_prefix.empty()) made["path_prefix"] = rule.path_prefix;
  if (rule.session_id != 0) {
    made["session_id"] = rule.session_id;
    made["session_id_hex"] = hex(rule.session_id);
  }
  if (rule.delay.count() != 0) made["delay_ms"] = rule.delay.count();
  return made;
}

nlohmann::json to_json(const server_statistics& counted) {
  nlohmann::json requests = nlohmann::json::object();
  for (const auto& [opcode, count] : counted.requests) requests[std::to_string(opcode)] = count;
  return {{"requests", requests},
          {"packets_received", counted.packets_received},
          {"packets_sent", counted.packets_sent},
          {"expired_sessions", counted.expired_sessions},
          {"connections", counted.connections},
          {"sessions", counted.sessions},
          {"nodes", counted.nodes},
          {"watches", counted.watches},
          {"last_zxid", counted.last_zxid}};
}

constexpr std::uint64_t longest_wait_ms = 60'000;

std::string random_token() {
  std::random_device source;
  std::string token;
  for (int i = 0; i < 32; ++i) token += "0123456789abcdef"[source() % 16U];
  return token;
}

// Compares in constant time, so that the timing does not reveal the token.
bool same(const std::string& one, const std::string& other) {
  unsigned differs = one.size() == other.size() ? 0 : 1;
  for (std::size_t i = 0; i < one.size() && i < other.size(); ++i) {
    differs |= static_cast<unsigned char>(one[i] ^ other[i]);
  }
  return differs == 0;
}

/// Returns null if the body is not valid JSON.
nlohmann::json json_body(const http_request& from) { return parse_json(from.body).value_or(nullptr); }

/// Returns the value of `member` if it is an integer and the body's only field.
std::optional<std::int64_t> number_of(const http_request& from, const char* member) {
  const nlohmann::json body = json_body(from);
  if (!body.is_object() || body.size() != 1 || !body.contains(member) || !body[member].is_number_integer()) return {};
  if (body[member].is_number_unsigned() && body[member].get<std::uint64_t>() > INT64_MAX) return {};
  return body[member].get<std::int64_t>();
}

struct fault_port {
  using answerer = http_answer (fault_port::*)(const http_request&);

  explicit fault_port(server& of) : zookeeper(of), faults(of.faults()) {}
  fault_port(const fault_port&) = delete;
  fault_port& operator=(const fault_port&) = delete;
  ~fault_port() {
    faults.clear();  // wakes the handlers that are waiting
  }

  http_answer answer(const http_request& from) {
    if (!same(from.authorization, "Bearer " + token)) {
      return refuse(401,
                    "missing or wrong token; send 'Authorization: Bearer TOKEN' with the token that the server printed "
                    "at startup");
    }
    static const std::map<std::string, answerer> fixed{
        {"GET /faults", &fault_port::list_rules},
        {"POST /faults", &fault_port::add_rule},
        {"DELETE /faults", &fault_port::clear_rules},
        {"POST /pause", &fault_port::plain<&server::pause>},
        {"POST /resume", &fault_port::plain<&server::resume>},
        {"POST /drop_connections", &fault_port::plain<&server::drop_connections>},
        {"POST /begin_lag", &fault_port::plain<&server::begin_lag>},
        {"POST /end_lag", &fault_port::plain<&server::end_lag>},
        {"POST /expire_session", &fault_port::expire_session},
        {"POST /set_next_sequence", &fault_port::set_next_sequence},
        {"POST /step_clock", &fault_port::step_clock},
        {"GET /sessions", &fault_port::sessions},
        {"GET /statistics", &fault_port::statistics},
    };
    const auto found = fixed.find(from.method + " " + from.path);
    return found != fixed.end() ? (this->*found->second)(from) : answer_of_rule(from);
  }

  // Handles /faults/ID and /faults/ID/wait.
  http_answer answer_of_rule(const http_request& from) {
    constexpr std::string_view before = "/faults/";
    constexpr std::string_view behind = "/wait";
    if (from.path.starts_with(before)) {
      std::string id = from.path.substr(before.size());
      const bool wait = id.ends_with(behind);
      if (wait) id.resize(id.size() - behind.size());
      const auto rule = parse_number<std::uint64_t>(id);
      if (rule && wait && from.method == "GET") return wait_for(*rule, from);
      if (rule && !wait && from.method == "DELETE") {
        return faults.remove(*rule) ? say(nlohmann::json::object()) : refuse(404, "there is no such rule");
      }
    }
    return refuse(404, "unknown method or path; see \"Injecting faults\" in the manual");
  }

  http_answer wait_for(fault_id rule, const http_request& from) const {
    const auto number = [&](const char* name, const char* otherwise) {
      const auto given = from.parameters.find(name);
      return parse_number<std::uint64_t>(given == from.parameters.end() ? otherwise : given->second);
    };
    const auto times = number("times", "1");
    const auto within = number("within_ms", "10000");
    if (!times || !within || *within > longest_wait_ms) {
      return refuse(400, "times must be a non-negative integer, and within_ms must be an integer from 0 to 60000");
    }
    return say({{"fired", faults.wait(rule, *times, std::chrono::milliseconds(*within))}});
  }

  // NOLINTNEXTLINE(readability-make-member-function-const): all of them stand in one table
  http_answer list_rules(const http_request&) {
    nlohmann::json all = nlohmann::json::array();
    for (const fault_report& one : faults.rules()) all.push_back(to_json(one));
    return say(all);
  }

  http_answer add_rule(const http_request& from) {
    const auto rule = rule_from(json_body(from));
    const auto id = rule ? faults.add(*rule) : result<fault_id>(rule.error());
    return id ? say({{"id", *id}}) : refuse(400, id.error().message());
  }

  http_answer clear_rules(const http_request&) {
    faults.clear();
    return say(nlohmann::json::object());
  }

  template <void (server::*Function)()>
  http_answer plain(const http_request&) {
    (zookeeper.*Function)();
    return say(nlohmann::json::object());
  }

  http_answer expire_session(const http_request& from) {
    const nlohmann::json body = json_body(from);
    const bool fits = body.is_object() && body.size() == 1 && body.contains("session_id");
    const auto session = fits ? session_from(body["session_id"]) : std::nullopt;
    if (!session) return refuse(400, R"(the body must be {"session_id": NUMBER} or {"session_id": "0x..."})");
    if (!zookeeper.expire_session(*session)) return refuse(404, "there is no such session");
    return say(nlohmann::json::object());
  }

  http_answer set_next_sequence(const http_request& from) {
    const nlohmann::json body = json_body(from);
    const bool fits = body.is_object() && body.size() == 2 && body.contains("path") && body["path"].is_string() &&
                      body.contains("number") && body["number"].is_number_integer() && body["number"] >= INT32_MIN &&
                      body["number"] <= INT32_MAX;
    if (!fits)
      return refuse(400,
                    "the body must be {\"path\": PATH, \"number\": NUMBER}, where NUMBER is a signed 32-bit integer");
    if (!zookeeper.set_next_sequence(body["path"], body["number"].get<std::int32_t>())) {
      return refuse(404, "there is no such znode");
    }
    return say(nlohmann::json::object());
  }

  http_answer step_clock(const http_request& from) {
    const auto ms = number_of(from, "ms");
    if (!ms || *ms < 0) return refuse(400, "the body must be {\"ms\": NUMBER}, where NUMBER is a non-negative integer");
    zookeeper.step_clock(std::chrono::milliseconds(*ms));
    return say(nlohmann::json::object());
  }

  // NOLINTNEXTLINE(readability-make-member-function-const)
  http_answer sessions(const http_request& from) {
    const auto format = from.parameters.find("format");
    if (format == from.parameters.end()) return say(zookeeper.sessions());
    if (format->second != "hex") return refuse(400, "format must be hex; omit it to get numbers");
    nlohmann::json all = nlohmann::json::array();
    for (const std::int64_t id : zookeeper.sessions()) all.push_back(hex(id));
    return say(all);
  }
  // NOLINTNEXTLINE(readability-make-member-function-const)
  http_answer statistics(const http_request&) { return say(to_json(zookeeper.statistics())); }

  server& zookeeper;
  fault_injector faults;
  const std::string token = random_token();
  std::unique_ptr<http_server> http;
};

}  // namespace

result<server_port> open_fault_port(server& of) {
  auto state = std::make_shared<fault_port>(of);
  auto http = open_http("127.0.0.1", 0, [at = state.get()](const http_request& from) { return at->answer(from); });
  if (!http) return http.error();
  state->http = *std::move(http);
  return server_port{state, fmt::format("faults on http://127.0.0.1:{} token {}\n", state->http->port(), state->token)};
}

}  // namespace zkr::cli
