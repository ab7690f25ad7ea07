#include "wire/reader.hpp"

#include <algorithm>

namespace zkr::wire {

namespace {

// The smallest encoded size of each kind of list item. plausible() uses these sizes to cap a list's count, so that a hostile
// count cannot reserve memory for more items than the frame can hold.
constexpr std::size_t smallest_string = 4;
constexpr std::size_t smallest_acl_entry = 12;

std::size_t plausible(std::int32_t count, std::size_t bytes, std::size_t smallest) {
  return std::min(static_cast<std::size_t>(count), bytes / smallest);
}

}  // namespace

std::string_view reader::string() noexcept {
  const std::int32_t length = int32();
  if (!ok_ || length == -1) return {};
  if (length < 0 || static_cast<std::size_t>(length) > remaining()) {
    fail();
    return {};
  }
  const std::string_view text(next_, static_cast<std::size_t>(length));
  next_ += length;
  return text;
}

std::int32_t reader::count() noexcept { return std::max(int32(), 0); }

stat_t reader::stat() noexcept {
  constexpr std::size_t size = 68;
  stat_t stat;
  if (remaining() < size) {
    fail();
    return stat;
  }
  const char* const bytes = next_;
  next_ += size;
  const auto wide = [bytes](int at) { return static_cast<std::int64_t>(load_big_endian<std::uint64_t>(bytes + at)); };
  const auto narrow = [bytes](int at) { return static_cast<std::int32_t>(load_big_endian<std::uint32_t>(bytes + at)); };
  stat.czxid = wide(0);
  stat.mzxid = wide(8);
  stat.ctime = wide(16);
  stat.mtime = wide(24);
  stat.version = narrow(32);
  stat.cversion = narrow(36);
  stat.aversion = narrow(40);
  stat.ephemeral_owner = wide(44);
  stat.data_length = narrow(52);
  stat.num_children = narrow(56);
  stat.pzxid = wide(60);
  return stat;
}

string_list reader::strings() {
  const std::int32_t items = count();
  string_list list;
  list.reserve(plausible(items, remaining(), smallest_string));
  for (std::int32_t i = 0; i < items && ok_; ++i) list.push_back(string());
  return list;
}

acl_list reader::acl() {
  const std::int32_t items = count();
  acl_list list;
  list.reserve(plausible(items, remaining(), smallest_acl_entry));
  for (std::int32_t i = 0; i < items && ok_; ++i) {
    acl_entry& entry = list.emplace_back();
    entry.perms = int32();
    entry.scheme = string();
    entry.id = string();
  }
  return list;
}

}  // namespace zkr::wire
