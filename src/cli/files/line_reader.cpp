#include "cli/files/line_reader.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <utility>

#include "cli/files/input_file.hpp"
#include "cli/files/temporary_directory.hpp"
#include "core/files/whole_file.hpp"
#include "core/saved_text.hpp"

namespace zkr::cli {
namespace {

error cannot_copy_pipe(const std::string& name) {
  const char* const reason = std::strerror(errno);
  return error(errc::io_error, {}, {},
               fmt::format("cannot copy {} to a temporary file in {}: {}; set TMPDIR to another directory", name,
                           temporary_directory(), reason));
}

}  // namespace

result<line_reader> line_reader::open(const std::string& name, std::size_t line_limit) {
  auto opened = open_input(name);
  if (!opened) return opened.error();
  line_reader reader;
  reader.name_ = input_name(name);
  reader.line_limit_ = line_limit;
  if (struct stat about{}; ::fstat(opened->get(), &about) == 0 && S_ISREG(about.st_mode)) {
    reader.buffer_offset_ = static_cast<std::uint64_t>(std::max<off_t>(::lseek(opened->get(), 0, SEEK_CUR), 0));
    reader.file_ = std::move(*opened);
  } else {
    std::string copy = temporary_directory() + "/zkr-XXXXXX";
    reader.file_ = detail::descriptor(::mkostemp(copy.data(), O_CLOEXEC));
    if (!reader.file_) return cannot_copy_pipe(reader.name_);
    ::unlink(copy.c_str());
    reader.pipe_ = std::move(*opened);
  }
  return reader;
}

result<std::optional<std::string_view>> line_reader::next() {
  const auto length = measure_line();
  if (!length) return length.error();
  // Read two bytes beyond the line, because the line ending may be "\r\n".
  if (const auto filled = fill(*length + 2); !filled.has_value()) return filled.error();
  const std::string_view rest = unconsumed();
  if (rest.empty()) return std::optional<std::string_view>();
  std::string_view line = rest.substr(0, *length);
  while (line.starts_with(detail::utf8_byte_order_mark)) line.remove_prefix(detail::utf8_byte_order_mark.size());
  consumed_ += std::min(rest.size(), *length + (rest.substr(*length, 2) == "\r\n" ? 2 : 1));
  ++line_;
  return std::optional(line);
}

void line_reader::seek(position to) {
  line_ = to.line;
  if (to.offset >= buffer_offset_ && to.offset <= buffer_offset_ + buffer_.size()) {
    consumed_ = static_cast<std::size_t>(to.offset - buffer_offset_);
    return;
  }
  buffer_.clear();
  buffer_offset_ = to.offset;
  consumed_ = 0;
  read_bytes_ = first_read_bytes;
}

error line_reader::error_at(std::size_t line, std::string_view what, errc code) const {
  return error(code, {}, {}, fmt::format("{}: line {}: {}", name_, line, what));
}

result<std::size_t> line_reader::measure_line() {
  for (std::size_t length = 0;;) {
    const auto has_more = fill(length + 1);
    if (!has_more.has_value()) return has_more.error();
    const std::string_view rest = unconsumed();
    if (!*has_more) return rest.size();
    for (; length < rest.size(); ++length) {
      if (rest[length] == '\n' || rest[length] == '\r') return length;
      if (rest[length] == '\0') return error_at(line_, detail::nul_byte_message);
      if (length >= line_limit_) {
        return error_at(line_, fmt::format("the line is longer than the limit of {} MiB", line_limit_ >> 20U),
                        errc::too_large);
      }
    }
  }
}

result<bool> line_reader::fill(std::size_t count) {
  while (buffer_.size() - consumed_ < count) {
    buffer_.erase(0, consumed_);
    buffer_offset_ += std::exchange(consumed_, 0);
    const std::size_t before = buffer_.size();
    buffer_.resize(before + read_bytes_);
    const auto got = read_at(buffer_offset_ + before, buffer_.data() + before, read_bytes_);
    buffer_.resize(before + (got ? *got : 0));
    if (!got) return got.error();
    if (*got == 0) return false;
    read_bytes_ = std::min<std::size_t>(2 * read_bytes_, 65536);
  }
  return true;
}

result<std::size_t> line_reader::read_at(std::uint64_t offset, char* into, std::size_t count) {
  const bool from_pipe = pipe_ && offset == copied_;
  ssize_t got = -1;
  do {
    got = from_pipe ? ::read(pipe_.get(), into, count) : ::pread(file_.get(), into, count, static_cast<off_t>(offset));
  } while (got < 0 && errno == EINTR);
  if (got < 0) return detail::cannot_read(name_);
  if (from_pipe && got == 0) pipe_.reset();
  if (from_pipe) {
    if (!detail::write_all(file_.get(), {into, static_cast<std::size_t>(got)})) return cannot_copy_pipe(name_);
    copied_ += static_cast<std::uint64_t>(got);
  }
  return static_cast<std::size_t>(got);
}

}  // namespace zkr::cli
