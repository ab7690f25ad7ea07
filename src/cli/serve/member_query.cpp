#include "cli/serve/member_query.hpp"

#include <fmt/format.h>

#include <memory>
#include <string>

#include "cli/common/exit_status.hpp"
#include "cli/common/identity.hpp"
#include "cli/common/text.hpp"
#include "core/ascii.hpp"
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

}  // namespace

std::optional<member_query> member_query::prepare(const std::vector<testing::ensemble_member>& members,
                                                  const connection_settings& with, duration timeout) {
  member_query query;
  query.members_ = &members;
  query.timeout_ = timeout;
  for (const auto& one : members) {
    if (one.port() == 0) {
      query.targets_.push_back({{}, 0, "its zoo.cfg is missing", fmt::format("member-{}", one.number())});
      continue;
    }
    std::shared_ptr<testing::query_tls> tls;
    if (one.tls_only()) {
      const auto options = tls_for_member(one.config(), with);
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

}  // namespace zkr::cli
