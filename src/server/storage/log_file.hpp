#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "server/storage/file.hpp"
#include "server/storage/log_tail.hpp"

// One file of Apache's transaction log is a header followed by entries. An entry consists of a checksum, a length, the
// payload and an end byte.
namespace zkr::backend {

inline constexpr std::size_t log_header_bytes = 16;
[[nodiscard]] std::string_view log_header() noexcept;
/// To write an entry, append `entry_head_bytes` of space and then the payload to a string. Then call `finish_entry` with the
/// offset at which the entry starts.
inline constexpr std::size_t entry_head_bytes = 12;
inline constexpr char entry_end_byte = 'B';
void finish_entry(std::string& to, std::size_t start);

struct entry_head {
  std::uint64_t checksum = 0;  ///< The payload's 32-bit checksum.
  std::uint32_t length = 0;    ///< The payload's size.
};
/// `bytes` must hold at least `entry_head_bytes`.
[[nodiscard]] entry_head read_entry_head(std::string_view bytes) noexcept;
/// The length field is a signed integer. Readers impose no smaller limit, because every written entry must be readable.
inline constexpr std::uint32_t largest_entry_bytes = 0x7FFF'FFFF;

/// Whether transactions are missing between two consecutive entries. Only a new epoch of an ensemble skips zxids.
[[nodiscard]] constexpr bool leaves_gap(std::int64_t before, std::int64_t next) noexcept {
  return next > before && next - 1 != before && next >> 32U == before >> 32U;
}

/// The first zxid of an epoch belongs to no transaction, but a snapshot can be named after it.
[[nodiscard]] constexpr bool starts_epoch(std::int64_t zxid) noexcept { return static_cast<std::uint32_t>(zxid) == 0; }

/// Returns an error for damaged content, with the file's path and the offset.
[[nodiscard]] error damage(const std::string& path, std::uint64_t offset, const std::string& what);

/// Reads the entries of one log file in order.
class log_reader {
 public:
  /// `path` is used only in messages.
  log_reader(file& from, std::string path) : from_(from), path_(std::move(path)) {}

  /// Checks the header. Fails with io_error if the file cannot be read, or its header is incomplete or wrong.
  result<void> start();
  /// Returns the next payload, which is valid until the next call. Returns nothing after the last readable entry, and
  /// `tail` then tells why.
  result<std::optional<std::string_view>> next();
  /// The offset of the entry that `next` returned, or of the end of the entries.
  [[nodiscard]] std::uint64_t offset() const noexcept { return offset_; }
  /// Classifies the bytes after the last readable entry.
  result<log_tail> tail();

 private:
  result<std::string_view> view(std::uint64_t offset, std::size_t size);

  file& from_;
  std::string path_;
  std::uint64_t offset_ = 0;
  std::uint64_t next_ = log_header_bytes;
  std::string window_;
  std::uint64_t window_at_ = 0;
};

}  // namespace zkr::backend
