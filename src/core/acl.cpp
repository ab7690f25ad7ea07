#include "zkrecipes/acl.hpp"

#include <nettle/sha1.h>

#include <array>

#include "core/base64.hpp"

namespace zkr {
namespace {

std::string base64_sha1(std::string_view text) {
  sha1_ctx state;
  sha1_init(&state);
  sha1_update(&state, text.size(), reinterpret_cast<const std::uint8_t*>(text.data()));
  std::array<std::uint8_t, SHA1_DIGEST_SIZE> hash{};
  sha1_digest(&state, hash.size(), hash.data());
  return detail::to_base64({reinterpret_cast<const char*>(hash.data()), hash.size()});
}

}  // namespace

// These lists are never destroyed, because the destructor of a global object may still use a client.
const acl_list& open_acl() {
  static const auto* const list = new acl_list{{perms::all, "world", "anyone"}};
  return *list;
}

const acl_list& read_acl() {
  static const auto* const list = new acl_list{{perms::read, "world", "anyone"}};
  return *list;
}

const acl_list& creator_all_acl() {
  static const auto* const list = new acl_list{{perms::all, "auth", ""}};
  return *list;
}

std::string digest_id(std::string_view user, std::string_view password) {
  std::string credentials(user);
  return digest_id(credentials.append(":").append(password));
}

std::string digest_id(std::string_view credentials) {
  std::string id(credentials.substr(0, credentials.find(':')));
  return id.append(":").append(base64_sha1(credentials));
}

}  // namespace zkr
