#include "server/storage/checksum.hpp"

#include <zlib.h>

#include "wire/writer.hpp"

namespace zkr::backend {

namespace {
std::uint32_t crc32(std::string_view bytes, std::uint32_t so_far) noexcept {
  return static_cast<std::uint32_t>(::crc32_z(so_far, reinterpret_cast<const Bytef*>(bytes.data()), bytes.size()));
}
}  // namespace

std::uint32_t adler32(std::string_view bytes, std::uint32_t so_far) noexcept {
  if (bytes.empty()) return so_far;
  return static_cast<std::uint32_t>(::adler32_z(so_far, reinterpret_cast<const Bytef*>(bytes.data()), bytes.size()));
}

namespace {

std::uint64_t digest_with_path(const node& one, std::string_view path) {
  if (one.parent == nullptr) path = {};
  if (path.substr(0, 11) == "/zookeeper/") return 0;
  std::string numbers;
  wire::writer to(numbers);
  // The order of the fields differs from that in a snapshot.
  to.int64(one.czxid);
  to.int64(one.mzxid);
  to.int64(one.pzxid);
  to.int64(one.ctime);
  to.int64(one.mtime);
  to.int32(one.version);
  to.int32(one.creations);
  to.int32(one.aversion);
  to.int64(one.owner);
  std::uint32_t sum = 0;
  // An empty view may have a null pointer, which makes zlib reset the checksum.
  if (!path.empty()) sum = crc32(path, sum);
  if (!one.data.empty()) sum = crc32(one.data, sum);
  return crc32(numbers, sum);
}

/// Replaces each non-ASCII character of a UTF-8 string with a question mark, as Java does.
std::string in_java_ascii(std::string_view path) {
  std::string ascii;
  for (const char one : path) {
    const auto byte = static_cast<unsigned char>(one);
    if (byte < 0x80) ascii += one;
    if (byte >= 0xc0) ascii += '?';
  }
  return ascii;
}

}  // namespace

std::uint64_t digest_of(const node& one) { return digest_with_path(one, one.path); }

bool has_digest(const tree& nodes, std::uint64_t digest) {
  if (digest == digest_of(nodes)) return true;
  walk(nodes, [&](const node& one) { digest -= digest_with_path(one, in_java_ascii(one.path)); });
  return digest == 0;
}

std::uint64_t digest_of(const tree& nodes) {
  std::uint64_t sum = 0;
  walk(nodes, [&](const node& one) { sum += digest_of(one); });
  return sum;
}

}  // namespace zkr::backend
