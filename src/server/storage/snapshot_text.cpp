#include "server/storage/snapshot_text.hpp"

#include <algorithm>

#include "server/storage/recovery.hpp"
#include "server/storage/snapshot.hpp"

namespace zkr::backend {
namespace {

class text_to_write final : public file {
 public:
  result<void> write(std::uint64_t offset, std::string_view bytes) override {
    text.resize(std::max<std::size_t>(text.size(), offset + bytes.size()));
    text.replace(offset, bytes.size(), bytes);
    return {};
  }
  result<void> sync() override { return {}; }
  result<std::string> read(std::uint64_t offset, std::size_t size) override { return text.substr(offset, size); }
  result<std::uint64_t> size() override { return std::uint64_t{text.size()}; }
  result<void> truncate(std::uint64_t size) override {
    text.resize(size);
    return {};
  }

  std::string text;
};

class text_to_read final : public file {
 public:
  explicit text_to_read(std::string_view text) : text_(text) {}
  result<void> write(std::uint64_t, std::string_view) override { return read_only(); }
  result<void> sync() override { return {}; }
  result<std::string> read(std::uint64_t offset, std::size_t size) override {
    return std::string(text_.substr(std::min<std::size_t>(offset, text_.size()), size));
  }
  result<std::uint64_t> size() override { return std::uint64_t{text_.size()}; }
  result<void> truncate(std::uint64_t) override { return read_only(); }

 private:
  static error read_only() { return error(errc::io_error, "write", {}, "the snapshot is open for reading only"); }

  std::string_view text_;
};

error no_snapshot(std::string why) { return error(errc::invalid_argument, "read snapshot", {}, std::move(why)); }

}  // namespace

std::string snapshot_text(const database& state) {
  text_to_write to;
  static_cast<void>(write_snapshot(to, state));  // writing to memory cannot fail
  return std::move(to.text);
}

result<void> read_snapshot_text(std::string_view text, database& into) {
  text_to_read from(text);
  const std::string name = text.starts_with("\x1F\x8B") ? "snapshot.gz" : "snapshot";
  const auto complete = looks_complete(from, name);
  if (!complete.has_value() || !*complete) return no_snapshot("the data is not a complete snapshot");
  const auto age = read_snapshot(from, name, 0, into);
  if (!age) return no_snapshot(age.error().detail());
  if (const std::string open = node_without_acl(into); !open.empty()) {
    return no_snapshot("the ACL of " + open +
                       " is missing; it is in the transaction log of the server that wrote this snapshot");
  }
  into.restore_zxid(age->until);
  return {};
}

}  // namespace zkr::backend
