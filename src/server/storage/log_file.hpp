#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "server/storage/file.hpp"
#include "server/storage/log_tail.hpp"

// One file of Apache's transaction log: a header, then entries of checksum, length, payload and an end byte.
namespace zkr::backend {

inline constexpr std::size_t log_header_bytes = 16;
[[nodiscard]] std::string_view log_header() noexcept;
/// Wraps what stands at the end of `to` from `start` on: a gap of `entry_head_bytes`, then the payload.
inline constexpr std::size_t entry_head_bytes = 12;
inline constexpr char entry_end_byte = 'B';
void finish_entry(std::string& to, std::size_t start);

struct entry_head {
  std::uint64_t checksum = 0;  ///< Of the payload, 32 bits.
  std::uint32_t length = 0;    ///< Of the payload.
};
/// @param bytes  at least `entry_head_bytes`.
[[nodiscard]] entry_head read_entry_head(std::string_view bytes) noexcept;
/// A length is a signed number. How long an entry may be is nobody's choice once it is written.
inline constexpr std::uint32_t largest_entry_bytes = 0x7FFF'FFFF;

/// Whether transactions are missing between two that follow each other. Only a new epoch of an ensemble skips zxids.
[[nodiscard]] constexpr bool leaves_gap(std::int64_t before, std::int64_t next) noexcept {
  return next > before && next - 1 != before && next >> 32U == before >> 32U;
}

/// The first zxid of an epoch stands for no transaction, but a snapshot can have it as its name.
[[nodiscard]] constexpr bool starts_epoch(std::int64_t zxid) noexcept { return static_cast<std::uint32_t>(zxid) == 0; }

/// An error about what a file holds: names it and the place.
[[nodiscard]] error damage(const std::string& path, std::uint64_t offset, const std::string& what);

/// Reads one file from its beginning to the end of its entries.
class log_reader {
 public:
  /// @param path  for messages.
  log_reader(file& from, std::string path) : from_(from), path_(std::move(path)) {}

  /// @par Errors  io_error: it cannot be read, is shorter than a header, or has another one.
  result<void> start();
  /// The payload of the next entry, valid until the next call; nothing at the end, which `tail` explains then.
  result<std::optional<std::string_view>> next();
  /// Where the entry that `next` gave begins, or where the entries end.
  [[nodiscard]] std::uint64_t offset() const noexcept { return offset_; }
  /// At the end: what stands there.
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
