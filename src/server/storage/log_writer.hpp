#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "server/storage/data_folder.hpp"
#include "zkrecipes/clock.hpp"

namespace zkr::backend {

/// Appends to the transaction log. Each run of the server starts a new file, and so does each `roll`. A file is named
/// after its first transaction, and is created when that transaction is written.
///
/// Do not use this object after an error, because the contents on disk are then unknown.
class log_writer {
 public:
  explicit log_writer(data_folder to) : to_(std::move(to)) {}

  /// Writes whole entries, and returns when they are on disk. `first` is the zxid of the first entry.
  result<void> append(std::string_view entries, std::int64_t first);
  /// The next entries go into a new file.
  void roll() noexcept { file_.reset(); }
  /// If false, the next entries go into a new file.
  [[nodiscard]] bool is_open() const noexcept { return file_ != nullptr; }
  /// Whether `append` has failed because another program has changed the file.
  [[nodiscard]] bool was_changed() const noexcept { return was_changed_; }
  [[nodiscard]] duration last_sync() const noexcept { return last_sync_; }
  /// The file of the last entries, and its size.
  [[nodiscard]] const std::string& path() const noexcept { return path_; }
  [[nodiscard]] std::uint64_t size() const noexcept { return size_; }

 private:
  [[nodiscard]] result<void> check_size();

  data_folder to_;
  std::string path_;
  std::unique_ptr<file> file_;
  std::uint64_t size_ = 0;
  duration last_sync_{};
  bool was_changed_ = false;
};

}  // namespace zkr::backend
