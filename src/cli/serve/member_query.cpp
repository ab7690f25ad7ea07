#include "cli/serve/member_query.hpp"

#include <fmt/format.h>
#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>

#include <cerrno>
#include <future>
#include <memory>
#include <string>

#include "cli/common/exit_status.hpp"
#include "cli/common/identity.hpp"
#include "cli/common/text.hpp"
#include "cli/inspect/server_identity.hpp"
#include "core/ascii.hpp"
#include "core/descriptor.hpp"
#include "ensemble/host_lookup.hpp"
#include "ensemble/member_answer.hpp"

namespace zkr::cli {
namespace {

/// Returns the path of a key store or trust store, or an empty string if it is not a PEM file.
std::string pem_store(const testing::member_config& config, const std::string& store) {
  const auto file = config.value(store + ".location");
  const auto type = detail::ascii_lower(config.value(store + ".type"));
  return (type.empty() ? detail::ascii_lower(file).ends_with(".pem") : type == "pem") ? file : std::string();
}

std::optional<tls_options> tls_for_member(const testing::member_config& config, const connection_settings& with) {
  tls_options tls = with.tls.value_or(tls_options());
  if (tls.certificate_file.empty()) {
    tls.certificate_file = pem_store(config, "ssl.keyStore");
    tls.key_password = config.value("ssl.keyStore.password");
  }
  if (tls.ca_file.empty() && tls.ca_folder.empty()) {
    tls.ca_file = pem_store(config, "ssl.trustStore");
    if (tls.ca_file.empty()) tls.ca_file = pem_store(config, "ssl.keyStore");
    if (tls.ca_file.empty()) return with.tls;
    // The query only asks a local process for its role, and a certificate need not name the address it listens on.
    tls.check_names = false;
  }
  return tls;
}

/// Connects to a port, and sends nothing.
bool accepts_connections(const std::string& host, std::uint16_t port) {
  constexpr int patience_ms = 2000;
  const auto until = deadline_after(boot_clock::now(), std::chrono::milliseconds(patience_ms));
  for (const std::string& address : testing::host_lookup(host).get(until).addresses) {
    addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
    addrinfo* raw = nullptr;
    if (::getaddrinfo(address.c_str(), std::to_string(port).c_str(), &hints, &raw) != 0) continue;
    const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> where(raw, &freeaddrinfo);
    const detail::descriptor link(::socket(where->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    if (!link || (::connect(link.get(), where->ai_addr, where->ai_addrlen) != 0 && errno != EINPROGRESS)) continue;
    pollfd polled{link.get(), POLLOUT, 0};
    if (::poll(&polled, 1, patience_ms) == 1 && polled.revents == POLLOUT) return true;
  }
  return false;
}

/// Connects to all servers at once. Returns how many accept the connection.
std::size_t count_listening(const std::vector<detail::published_server>& servers, bool on_quorum_port) {
  std::vector<std::future<bool>> answers;
  answers.reserve(servers.size());
  for (const auto& one : servers) {
    answers.push_back(std::async(std::launch::async, accepts_connections, one.quorum.host,
                                 on_quorum_port ? one.quorum.port : one.election_port));
  }
  std::size_t positive = 0;
  for (auto& one : answers) positive += one.get() ? 1U : 0U;
  return positive;
}

}  // namespace

bool has_leader(const std::vector<detail::published_server>& servers) { return count_listening(servers, true) > 0; }

bool reaches_quorum(const std::vector<detail::published_server>& remote, std::size_t needed) {
  auto leads = std::async(std::launch::async, [&remote] { return has_leader(remote); });
  return count_listening(remote, false) >= needed || leads.get();
}

std::optional<member_query> member_query::prepare(const std::vector<testing::ensemble_member>& members,
                                                  const connection_settings& with, duration timeout) {
  member_query query;
  query.members_ = &members;
  query.timeout_ = timeout;
  for (const auto& one : members) {
    auto& options = query.tls_.emplace_back();
    if (one.port() == 0) {
      query.targets_.push_back({{}, 0, "its zoo.cfg is missing", fmt::format("member-{}", one.number())});
      continue;
    }
    std::shared_ptr<testing::query_tls> tls;
    if (one.tls_only()) {
      options = tls_for_member(one.config(), with);
      if (!options) {
        print_message(
            "ensemble: member {} accepts only TLS, and its zoo.cfg names no PEM files; give --cacert, and --cert if it "
            "requires a client certificate",
            one.number());
        return std::nullopt;
      }
      if (load_tls() != exit_status::ok) return std::nullopt;
      tls = std::make_shared<testing::query_tls>(*options);
    }
    query.targets_.push_back({{}, one.port(), {}, one.address(), std::move(tls)});
  }
  return query;
}

std::vector<testing::member_status> member_query::ask() const {
  auto statuses = testing::ask_members(targets_, timeout_);
  for (std::size_t i = 0; i < statuses.size(); ++i) statuses[i].votes = statuses[i].votes && (*members_)[i].votes();
  return statuses;
}

void member_query::cause_transaction(std::size_t index, duration timeout) const {
  const auto& one = (*members_)[index];
  connection_settings with;
  with.tls = tls_[index];
  auto session = open_probe_session(with, {.name = one.address(), .port = one.port(), .host = one.address()}, timeout);
  // With localSessionsEnabled, a new session is not a transaction.
  if (session) (void)session->commit(transaction().check("/", any_version));
}

}  // namespace zkr::cli
