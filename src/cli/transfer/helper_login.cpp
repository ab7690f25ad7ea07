#include "cli/transfer/helper_login.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <random>
#include <string_view>
#include <system_error>

#include "core/descriptor.hpp"

namespace zkr::cli {
namespace {

constexpr std::string_view helper_user = "zkr-import:";

/// Returns the random key in the user's state directory, and creates the key if it is missing. A key that cannot be
/// saved lasts only for this run.
std::string load_helper_key() {
  std::random_device random;
  std::string fresh = fmt::format("{:08x}{:08x}{:08x}{:08x}", random(), random(), random(), random());
  const char* const state = std::getenv("XDG_STATE_HOME");
  const char* const home = std::getenv("HOME");
  const std::string base = state != nullptr && *state == '/' ? state
                           : home != nullptr && *home == '/' ? std::string(home) + "/.local/state"
                                                             : "";
  if (base.empty()) return fresh;
  std::error_code ignored;
  std::filesystem::create_directories(base + "/zkr", ignored);
  const detail::descriptor file(
      ::open((base + "/zkr/import-key").c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));
  if (!file) return fresh;
  ::flock(file.get(), LOCK_EX);
  const auto length = static_cast<ssize_t>(fresh.size());
  std::string saved(fresh.size(), '\0');
  if (::pread(file.get(), saved.data(), saved.size(), 0) == length) return saved;
  if (::pwrite(file.get(), fresh.data(), fresh.size(), 0) == length) ::fsync(file.get());
  return fresh;
}

acl_entry helper_entry(const std::string& credentials) { return {perms::all, "digest", digest_id(credentials)}; }

}  // namespace

helper_login::helper_login(tree_end& to) : to_(to) {
  for (const auth_entry& one : make_client_options(to.settings).auth) {
    if (one.scheme == "digest") credentials_ = one.credentials;
  }
  if (!credentials_.empty()) entry_ = helper_entry(credentials_);
}

result<void> helper_login::authenticate() {
  if (!credentials_.empty()) return {};
  // Digest authentication reveals the password to the servers. The password is therefore a hash of the key and the target. From
  // that hash, the servers can derive neither the key nor the password for another target.
  const std::string credentials =
      digest_id(fmt::format("{}{} {} {}", helper_user, to_.servers, to_.whole_path(), load_helper_key()));
  if (auto added = to_.with.add_auth("digest", credentials); !added) return added;
  credentials_ = credentials;
  entry_ = helper_entry(credentials);
  is_generated_ = true;
  return {};
}

bool helper_login::is_temporary(const acl_entry& one) const {
  // Release 0.7.0 added this ACL entry without the WRITE permission.
  return acl_entry{one.perms | perms::write, one.scheme, one.id} == entry_ ||
         (one.scheme == "digest" && one.id.starts_with(helper_user));
}

std::string helper_login::to_continue() const { return is_generated_ ? "ZKR_AUTH=digest:" + credentials_ : ""; }

}  // namespace zkr::cli
