#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "server/storage/file.hpp"

namespace zkr::backend {

/// Reads a snapshot as a stream, decompresses it if necessary, and keeps its checksum.
///
/// After the first failed read, `ok` stays false and all values are 0 or empty. Callers can therefore read a whole
/// record and check once.
class snapshot_source {
 public:
  enum class packing { none, gzip };
  snapshot_source(file& from, packing how);
  ~snapshot_source();
  snapshot_source(const snapshot_source&) = delete;
  snapshot_source& operator=(const snapshot_source&) = delete;

  [[nodiscard]] std::int32_t int32();
  [[nodiscard]] std::int64_t int64();
  /// A null string gives a null view. The view is valid until the next call.
  [[nodiscard]] std::string_view string();
  /// Whether any bytes remain.
  [[nodiscard]] bool more();
  /// Whether exactly `size` bytes remain.
  [[nodiscard]] bool ends_after(std::size_t size);

  [[nodiscard]] bool ok() const noexcept { return problem_.empty(); }
  [[nodiscard]] const std::string& problem() const noexcept { return problem_; }
  /// Whether the problem is that the file ends in the middle of a value.
  [[nodiscard]] bool ends_early() const noexcept { return ends_early_; }
  /// The checksum and the number of the decompressed bytes read so far.
  [[nodiscard]] std::uint32_t checksum() const noexcept { return checksum_; }
  [[nodiscard]] std::uint64_t offset() const noexcept { return taken_; }
  void fail(std::string why);

 private:
  struct unpacker;
  [[nodiscard]] std::string_view take(std::size_t size);
  bool have(std::size_t size);
  bool fill();

  file& from_;
  std::unique_ptr<unpacker> unpacker_;
  std::uint64_t file_offset_ = 0;
  std::string buffer_;
  std::size_t at_ = 0;
  std::uint64_t taken_ = 0;
  std::uint32_t checksum_ = 1;
  std::string problem_;
  bool ends_early_ = false;
};

}  // namespace zkr::backend
