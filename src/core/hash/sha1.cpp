#include "core/hash/sha1.hpp"

#include <sha1.h>

#include <cstdint>

namespace zkr::detail {

std::string sha1(std::string_view bytes) {
  SHA1_CTX state;
  SHA1Init(&state);
  if (!bytes.empty()) SHA1Update(&state, reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size());
  std::string hash(SHA1_DIGEST_LENGTH, '\0');
  SHA1Final(reinterpret_cast<std::uint8_t*>(hash.data()), &state);
  return hash;
}

}  // namespace zkr::detail
