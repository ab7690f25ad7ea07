#include "cli/common/acl_check.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>

#include "cli/common/acl_text.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/common/text.hpp"
#include "client/core/acl_trial.hpp"
#include "kit/acl_inheritance.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/transaction.hpp"

namespace zkr::cli {
namespace {

/// Tries the ACL on a new child of `directory`. Returns the error of the first operation that failed.
error probe_acl(operations& client, const acl_list& acl, std::string_view directory, std::int32_t needed,
                const call_options& wait) {
  const auto probe = join_path(directory, fmt::format("zkr-acl-probe-{}-{}", getpid(), nanoseconds(boot_clock::now())));
  const detail::acl_trial trial(probe, acl, needed);
  for (const auto deadline = boot_clock::now() + wait.timeout.value_or(default_timeout);;) {
    auto outcome = client.commit(trial.steps(), wait);
    if (outcome)
      return error(errc::data_inconsistency, "acl", probe, "the server applied a transaction that had to fail");
    if (outcome.error().code() != errc::connection_loss || boot_clock::now() > deadline) return outcome.error();
  }
}

/// Like probe_acl(), but moves up to the nearest directory that exists.
error probe_acl_near(operations& client, const acl_list& acl, const acl_use& use, const call_options& wait) {
  std::string_view directory = use.directory;
  auto failure = probe_acl(client, acl, directory, use.needed, wait);
  while (failure.code() == errc::no_node && failure.failed_operation() == 0U && directory != "/") {
    directory = parent_path(directory);
    failure = probe_acl(client, acl, directory, use.needed, wait);
  }
  return failure;
}

bool shows_lockout(const error& failure) {
  return failure.code() == errc::no_auth && failure.failed_operation().value_or(0) > 0;
}

/// If the server did not answer, the ACL is unchecked. Any other error is not about the ACL, and the command reports it.
int require_answer(const error& failure) {
  return failure.code() == errc::connection_loss || failure.code() == errc::timed_out ? complain(failure)
                                                                                      : exit_status::ok;
}

int check_own_access(operations& client, const acl_list& acl, const acl_use& use, const call_options& wait) {
  const auto failure = probe_acl_near(client, acl, use, wait);
  if (failure.code() == errc::invalid_acl) {
    const bool has_auth = std::any_of(acl.begin(), acl.end(), [](const auto& entry) { return entry.scheme == "auth"; });
    return exit_with(
        exit_status::failure,
        "--acl: the server rejects this ACL; {}check each scheme and ID, and give one entry per --acl",
        has_auth ? "the scheme auth needs credentials (ZKR_AUTH, --login, --kerberos or --cert); also " : "");
  }
  if (shows_lockout(failure)) {
    return exit_with(exit_status::failure,
                     "--acl: this ACL would lock this client out of its own znodes; give the permissions {} to one of "
                     "the identities that zkr whoami prints",
                     permission_letters(use.needed));
  }
  return require_answer(failure);
}

/// A digest ID without its hash, which servers hide from most clients.
std::string_view identity_name(const acl_entry& entry) {
  return std::string_view(entry.id).substr(0, entry.scheme == "digest" ? entry.id.find(':') : std::string::npos);
}

/// The permissions that `acl` gives to the identity that `other` names.
std::int32_t permissions_for(const acl_entry& other, const acl_list& acl, const result<std::vector<identity>>& own) {
  // The scheme auth stands for all of this client's identities except its address. Servers before 3.7 do not list them.
  const bool is_own =
      other.scheme != "world" && other.scheme != "ip" &&
      (!own || std::count(own->begin(), own->end(), identity{other.scheme, std::string(identity_name(other))}) > 0);
  std::int32_t granted = 0;
  for (const auto& entry : acl) {
    const bool same = entry.scheme == other.scheme && identity_name(entry) == identity_name(other);
    if (same || entry.scheme == "world" || (entry.scheme == "auth" && is_own)) granted |= entry.perms;
  }
  return granted;
}

void warn_of_open_znodes(operations& client, const acl_list& acl, const std::vector<std::string>& paths,
                         const call_options& wait) {
  const auto own = client.who_am_i(wait);
  for (const auto& path : paths) {
    std::vector<std::string> wider;
    const auto found = client.get_acl(path, wait).value_or(node_acl());
    for (auto entry : found.acl) {
      entry.perms &= ~(perms::read | permissions_for(entry, acl, own));
      if (entry.perms != 0) wider.push_back(printable(acl_text(entry)));
    }
    if (wider.empty()) continue;
    print_message(
        "warning: {} already exists, and its ACL allows more than --acl does ({}); restrict it with zkr acl set",
        printable(path), fmt::join(wider, " "));
  }
}

int inherit_acl(operations& client, acl_list& acl, const acl_use& use, const call_options& wait) {
  std::string path = use.directory;
  auto above = client.get_acl(path, wait);
  while (!above && above.error().code() == errc::no_node && path != "/") {
    path = std::string(parent_path(path));
    above = client.get_acl(path, wait);
  }
  if (!above && above.error().code() == errc::no_node) return exit_status::ok;  // The command reports a missing chroot.
  if (!above) {
    const bool is_denied = above.error().code() == errc::no_auth;
    return complain(above.error(),
                    is_denied ? "if this client may create znodes there, give their ACL with --acl" : "");
  }
  const auto anyone = public_permissions(above->acl);
  if (anyone == perms::all) return exit_status::ok;

  auto copy = detail::can_be_copied(above->acl)
                  ? std::optional(above->acl)
                  : detail::acl_for_readers(above->acl, client.who_am_i(wait).value_or(std::vector<identity>()));
  if (copy) {
    const auto failure = probe_acl_near(client, *copy, use, wait);
    if (!shows_lockout(failure)) {
      acl = *std::move(copy);
      return require_answer(failure);
    }
  }
  // Such an ACL protects only its own znode, because any client can list, delete and replace the children.
  constexpr std::int32_t over_children = perms::create | perms::remove | perms::read;
  if ((anyone & over_children) == over_children) return exit_status::ok;
  const auto why = detail::can_be_copied(above->acl)
                       ? fmt::format("it does not give this client the permissions {}", permission_letters(use.needed))
                       : std::string("copying its password hashes requires ADMIN permission");
  return exit_with(exit_status::failure,
                   "new znodes cannot inherit the ACL of {}, because {}; give their ACL with --acl", printable(path),
                   why);
}

}  // namespace

int choose_acl(operations client, acl_list& acl, const acl_use& use, const call_options& wait) {
  if (acl.empty()) return inherit_acl(client, acl, use, wait);
  const int status = check_own_access(client, acl, use, wait);
  if (status == exit_status::ok && !use.relied_on.empty()) warn_of_open_znodes(client, acl, use.relied_on, wait);
  return status;
}

std::optional<client> connect_for_acl(const connection_settings& with) {
  auto connected = connect_client(make_client_options(with), {.timeout = with.timeout.value_or(default_timeout)},
                                  nullptr, usual_permissions);
  if (connected.client) return *std::move(connected.client);
  complain_about_connecting(connected, with);
  return std::nullopt;
}

}  // namespace zkr::cli
