#include "server/storage/log_writer.hpp"

#include "server/storage/log_file.hpp"
#include "server/storage/needed_files.hpp"

namespace zkr::backend {

// The file is not preallocated. After a power loss, a growing file ends in a short entry, which Apache tolerates. A
// preallocated file can hold a partly written entry, whose checksum Apache rejects.
result<void> log_writer::append(std::string_view entries, std::int64_t first) {
  if (file_ == nullptr) {
    // An existing file of this name can be replaced, because the server read no transaction from it at startup.
    path_ = to_.log_path(first);
    auto made = to_.make(to_.logs(), path_, [](file& fresh) { return fresh.write(0, log_header()); });
    if (!made) return std::move(made).error();
    file_ = *std::move(made);
    size_ = log_header_bytes;
  }
  // Checks the size of the file at `path_` before and after the write, to detect changes by another program. The first check
  // detects a truncation, which the write would hide by extending the file again. The second check detects that the file was
  // replaced by a copy, because the write goes to the original and the copy does not grow.
  if (auto failed = check_size(); !failed) return failed;
  if (auto failed = file_->write(size_, entries); !failed) return failed;
  size_ += entries.size();
  const time_point before = boot_clock::now();
  auto done = file_->sync();
  last_sync_ = boot_clock::now() - before;
  return done ? check_size() : done;
}

result<void> log_writer::check_size() {
  was_changed_ = to_.files().current_size(path_).value_or(size_) != size_;
  if (was_changed_) return changed_file(path_);
  return {};
}

}  // namespace zkr::backend
