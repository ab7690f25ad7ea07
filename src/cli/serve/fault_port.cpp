#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <random>

#include "cli/common/http.hpp"
#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "cli/files/json_text.hpp"
#include "cli/serve/fault_json.hpp"
#include "cli/serve/server_ports.hpp"

namespace zkr::cli {

namespace {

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
