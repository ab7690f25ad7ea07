#include "cli/serve/member_releases.hpp"

#include <fmt/format.h>

#include <cstdlib>

#include "cli/common/text.hpp"
#include "core/ascii.hpp"
#include "core/atomic_file.hpp"
#include "core/files/whole_file.hpp"
#include "ensemble/data_comparison.hpp"
#include "ensemble/release_number.hpp"

namespace zkr::cli {
namespace {

using testing::ensemble_member;

constexpr const char* installation_file = "installation";
constexpr const char* version_file = "last-version";

/// Returns an empty string if the file does not exist.
result<std::string> read_member_file(const ensemble_member& one, const char* name) {
  const auto path = one.directory() / name;
  if (std::error_code unreadable; !std::filesystem::exists(path, unreadable) && !unreadable) return std::string();
  const auto text = detail::read_settings_file(path.string());
  if (!text) return error(errc::io_error, "ensemble", path.string(), text.error().detail());
  return std::string(detail::trim(*text, " \t\r\n"));
}

result<void> write_member_file(const ensemble_member& one, const char* name, const std::string& line) {
  const auto path = one.directory() / name;
  const auto failure = detail::replace_file(path, line + "\n", {.suffix = {}, .keep_permissions = true});
  return failure ? result<void>(error(errc::io_error, "ensemble", path.string(), failure->message())) : result<void>();
}

}  // namespace

result<void> member_releases::remember(const ensemble_member& one, const testing::apache_installation& chosen) {
  return write_member_file(one, installation_file, chosen.name());
}

result<member_releases::release*> member_releases::release_of(const ensemble_member& one,
                                                              const std::vector<ensemble_member>& all) {
  auto name = named_.empty() ? read_member_file(one, installation_file) : result<std::string>(named_);
  for (const auto& other : all) {
    if (name && name->empty()) name = read_member_file(other, installation_file);
  }
  if (!name) return name.error();
  const auto found = testing::apache_installation::find(*name);
  if (!found && named_.empty() && !name->empty()) {
    return error(
        found.error().code(), "ensemble", found.error().path(),
        fmt::format("{}; choose another one for member {} with --zookeeper", found.error().detail(), one.number()));
  }
  if (!found) return found.error();
  if (!by_name_.contains(found->name())) {
    const auto version = found->version();
    if (!version) return version.error();
    by_name_.emplace(found->name(), release{*found, *version});
  }
  release& chosen = by_name_.at(found->name());
  const char* const variable = std::getenv("ZKRECIPES_ZOOKEEPER");
  const bool is_default = name->empty() && (variable == nullptr || *variable == '\0');
  if (is_default && one.voters() > 1 && testing::can_lose_committed_writes(chosen.version)) {
    return error(
        errc::invalid_state, "ensemble", {},
        fmt::format("the system's Apache ZooKeeper {} can lose committed writes if it has several voters. Unpack "
                    "the binary release 3.9.4 or later from https://zookeeper.apache.org/releases.html, and "
                    "give its directory with --zookeeper DIR. To accept the risk, give --zookeeper system",
                    chosen.version));
  }
  return &chosen;
}

result<void> member_releases::check(const ensemble_member& one, const std::vector<ensemble_member>& all) {
  const bool runs = one.process().has_value();
  if (runs && named_.empty()) return {};
  const auto chosen = release_of(one, all);
  if (!chosen) return chosen.error();
  if (!runs || (read_member_file(one, installation_file).value_or(std::string()) == (*chosen)->installation.name() &&
                read_member_file(one, version_file).value_or(std::string()) == (*chosen)->version)) {
    return {};
  }
  return error(errc::invalid_state, "ensemble", {},
               fmt::format("member {0} is running another installation; stop it with zkr ensemble stop --member {0}, "
                           "and start it with --member {0} and the same --zookeeper",
                           one.number()));
}

result<void> member_releases::start(const ensemble_member& one, const std::vector<ensemble_member>& all) {
  const auto found = release_of(one, all);
  if (!found) return found.error();
  release& chosen = **found;
  const auto last = read_member_file(one, version_file).value_or(std::string());
  if (testing::parse_release(chosen.version) < testing::parse_release(last)) {
    print_message("ensemble: warning: member {} last ran Apache ZooKeeper {}, and now starts the older {}",
                  one.number(), printable(last), chosen.version);
  }
  if (one.voters() > 1 && testing::can_lose_committed_writes(chosen.version) &&
      !std::exchange(chosen.has_warned, true)) {
    print_message(
        "ensemble: warning: Apache ZooKeeper {} can lose committed writes; use --zookeeper to run 3.9.4 or later",
        chosen.version);
  }
  auto done = remember(one, chosen.installation);
  if (done) done = write_member_file(one, version_file, chosen.version);
  return done ? one.start(chosen.installation) : done;
}

}  // namespace zkr::cli
