#include "server/storage/log_file.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "server/storage/checksum.hpp"
#include "wire/big_endian.hpp"

namespace zkr::backend {

namespace {

constexpr std::size_t window_bytes = std::size_t{1} << 20U;

}  // namespace

std::string_view log_header() noexcept {
  static constexpr char bytes[] = {'Z', 'K', 'L', 'G', 0, 0, 0, 2, 0, 0, 0, 0, 0, 0, 0, 0};
  return {bytes, sizeof bytes};
}

void finish_entry(std::string& to, std::size_t start) {
  const std::string_view payload = std::string_view(to).substr(start + entry_head_bytes);
  wire::store_big_endian(to.data() + start, std::uint64_t{adler32(payload)});
  wire::store_big_endian(to.data() + start + 8, static_cast<std::uint32_t>(payload.size()));
  to.push_back(entry_end_byte);
}

entry_head read_entry_head(std::string_view bytes) noexcept {
  return {wire::load_big_endian<std::uint64_t>(bytes.data()), wire::load_big_endian<std::uint32_t>(bytes.data() + 8)};
}

error damage(const std::string& path, std::uint64_t offset, const std::string& what) {
  return error(errc::io_error, "read", path, fmt::format("at byte {}: {}", offset, what));
}

result<void> log_reader::start() {
  const auto head = view(0, log_header_bytes);
  if (!head) return head.error();
  if (head->size() < log_header_bytes) return damage(path_, head->size(), "the file ends inside its header");
  // Apache checks only the magic number.
  if (head->substr(0, 4) != log_header().substr(0, 4)) return damage(path_, 0, "this is not a transaction log");
  return {};
}

// Returns a range of the file, truncated at the file's end. The file is read and cached a megabyte at a time.
result<std::string_view> log_reader::view(std::uint64_t offset, std::size_t size) {
  const bool held = offset >= window_at_ && offset + size <= window_at_ + window_.size();
  if (!held) {
    auto bytes = from_.read(offset, std::max(size, window_bytes));
    if (!bytes) return std::move(bytes).error();
    window_ = *std::move(bytes);
    window_at_ = offset;
  }
  return std::string_view(window_).substr(static_cast<std::size_t>(offset - window_at_), size);
}

result<std::optional<std::string_view>> log_reader::next() {
  constexpr std::optional<std::string_view> over;
  offset_ = next_;
  const auto first = view(offset_, entry_head_bytes);
  if (!first) return first.error();
  if (first->size() < entry_head_bytes) return over;
  const entry_head head = read_entry_head(*first);
  if (head.length == 0 || head.length > largest_entry_bytes) return over;
  const std::uint64_t end = offset_ + entry_head_bytes + head.length;
  if (head.length > window_bytes) {
    // Check the file size first, so that a damaged length cannot cause a huge allocation.
    const auto size = from_.size();
    if (!size) return size.error();
    if (end >= *size) return over;
  }
  const auto body = view(offset_ + entry_head_bytes, std::size_t{head.length} + 1);
  if (!body) return body.error();
  if (body->size() < std::size_t{head.length} + 1 || body->back() != entry_end_byte) return over;
  const std::string_view payload = body->substr(0, head.length);
  if (adler32(payload) != head.checksum) return over;
  next_ = end + 1;
  return std::optional(payload);
}

// Classifies the bytes after the last readable entry. If they are not all zeros, the unreadable entry is read again, because
// a running server may have been writing it. A server writes in order, so if a later entry exists, the second read finds
// this entry complete.
result<log_tail> log_reader::tail() {
  for (bool is_repeated = false;; is_repeated = true) {
    auto found = examine_tail(from_, offset_);
    if (!found || found->is == log_tail::kind::clean) return found;
    window_.clear();
    const auto entry = next();
    if (!entry.has_value()) return entry.error();
    if (*entry) return log_tail{log_tail::kind::growing, "a running server is writing to this log", found->end};
    // A read that overlaps a write can see any mixture of old and new bytes, so damage counts only if two reads find it.
    if (found->is == log_tail::kind::torn || is_repeated) return found;
  }
}

}  // namespace zkr::backend
