#include "core/hash/sha1.hpp"

#include <nettle/sha1.h>

#include <cstdint>

namespace zkr::detail {

std::string sha1(std::string_view bytes) {
  sha1_ctx state;
  sha1_init(&state);
  sha1_update(&state, bytes.size(), reinterpret_cast<const std::uint8_t*>(bytes.data()));
  std::string hash(SHA1_DIGEST_SIZE, '\0');
  sha1_digest(&state, hash.size(), reinterpret_cast<std::uint8_t*>(hash.data()));
  return hash;
}

}  // namespace zkr::detail
