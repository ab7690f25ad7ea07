#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "cli/files/limits.hpp"
#include "core/descriptor.hpp"
#include "zkrecipes/result.hpp"

namespace zkr::cli {

/// Reads a text file of any size line by line, and can return to a line that it has read. It accepts the same
/// text as `read_text`. Input from a pipe is copied to a temporary file as it is read.
///
/// The detail of each error is a whole message that names the file and, if there is one, the line.
class line_reader {
 public:
  /// The start of a line.
  struct position {
    std::uint64_t offset = 0;
    std::size_t line = 1;
  };

  /// @param name  the file, or "-" for standard input.
  [[nodiscard]] static result<line_reader> open(const std::string& name, std::size_t line_limit = max_line_bytes);

  /// Returns the next line without its line ending, or nothing at the end of the file. The view is valid until the
  /// next call of `next` or `seek`.
  /// @par Errors  io_error; too_large; invalid_argument: the file is not text.
  [[nodiscard]] result<std::optional<std::string_view>> next();

  /// Returns the position of the line that `next` will return.
  [[nodiscard]] position tell() const noexcept { return {buffer_offset_ + consumed_, line_}; }
  /// Returns to a position from `tell`.
  void seek(position to);

  /// Returns an error whose detail is "FILE: line LINE: WHAT".
  [[nodiscard]] error error_at(std::size_t line, std::string_view what, errc code = errc::invalid_argument) const;

 private:
  static constexpr std::size_t first_read_bytes = 4096;

  line_reader() = default;
  /// Appends to the buffer until `count` bytes of it are unconsumed. Returns false if the file ends before that.
  result<bool> fill(std::size_t count);
  result<std::size_t> read_at(std::uint64_t offset, char* into, std::size_t count);
  /// Returns the length in bytes of the next line, without its line ending.
  result<std::size_t> measure_line();
  [[nodiscard]] std::string_view unconsumed() const { return std::string_view(buffer_).substr(consumed_); }

  std::string name_;
  std::size_t line_limit_ = 0;
  detail::descriptor file_;   ///< The file itself, or the copy of the pipe.
  detail::descriptor pipe_;   ///< Set until the end of the pipe has been read.
  std::uint64_t copied_ = 0;  ///< The number of bytes copied from the pipe.
  std::string buffer_;
  std::uint64_t buffer_offset_ = 0;  ///< The offset in the file of the buffer's first byte.
  std::size_t consumed_ = 0;
  std::size_t read_bytes_ = first_read_bytes;  ///< Grows while the file is read in order.
  std::size_t line_ = 1;
};

}  // namespace zkr::cli
