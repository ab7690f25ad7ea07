#include "cli/status/leader_port.hpp"

#include "cli/common/text.hpp"

namespace zkr::cli {

std::optional<listen_address> parse_listen_address(std::string_view text) {
  const auto colon = text.rfind(':');
  if (colon == 0 || colon == std::string_view::npos) return std::nullopt;
  const auto host = text.substr(0, colon);
  const int port = parse_number<std::uint16_t>(text.substr(colon + 1)).value_or(0);
  const bool has_brackets = host.starts_with('[') && host.ends_with(']');
  if (port == 0 || has_brackets != (host.find(':') != std::string_view::npos)) return std::nullopt;
  return listen_address{std::string(has_brackets ? host.substr(1, host.size() - 2) : host), port};
}

result<void> leader_port::open(const listen_address& at) {
  auto opened = open_http(at.host, at.port, [this](const http_request& request) { return answer(request); });
  if (!opened) return opened.error();
  server_ = *std::move(opened);
  return {};
}

void leader_port::set_candidate(const client* candidate) {
  const std::scoped_lock lock(mutex_);
  candidate_ = candidate;
}

http_answer leader_port::answer(const http_request& request) {
  const auto reply = [](int status, const char* text) {
    return http_answer{status, "text/plain", text, {{"Allow", "GET, HEAD, OPTIONS"}, {"Cache-Control", "no-store"}}};
  };
  if (request.path != "/leader" && request.path != "/ready") return reply(404, "use /leader or /ready\n");
  if (request.method != "GET" && request.method != "HEAD" && request.method != "OPTIONS")
    return reply(405, "use GET\n");
  const bool leads = leadership_.get() != nullptr;
  if (request.path == "/leader") return leads ? reply(200, "leader\n") : reply(503, "not the leader\n");
  const std::scoped_lock lock(mutex_);
  const bool is_ready = candidate_ != nullptr && (leads || candidate_->session().state == session_state::connected);
  return is_ready ? reply(200, "ready\n") : reply(503, "not a candidate\n");
}

}  // namespace zkr::cli
