#include "server/storage/snapshot.hpp"

#include <algorithm>

#include "server/storage/checksum.hpp"
#include "server/storage/log_file.hpp"
#include "server/storage/snapshot_source.hpp"
#include "wire/writer.hpp"

namespace zkr::backend {

namespace {

constexpr std::string_view magic = "ZKSN";
constexpr std::int32_t format_version = 2;
constexpr std::string_view gzip_suffix = ".gz";
constexpr std::string_view snappy_suffix = ".snappy";
constexpr std::size_t piece_bytes = std::size_t{1} << 20U;
// Each section of a snapshot ends with a checksum (the "seal") and then this encoded string "/". The same string also ends
// the list of znodes.
constexpr std::string_view seal_end("\0\0\0\1/", 5);

bool ends_with(std::string_view text, std::string_view end) noexcept {
  return text.size() >= end.size() && text.substr(text.size() - end.size()) == end;
}

/// Buffers the output, writes it in pieces, and keeps its checksum.
class sink {
 public:
  explicit sink(file& to) : to_(to), out_(buffer_) {}

  wire::writer& out() noexcept { return out_; }
  result<void> pass_on(std::size_t at_least = piece_bytes) {
    if (buffer_.size() < at_least) return {};
    checksum_ = adler32(buffer_, checksum_);
    auto written = to_.write(offset_, buffer_);
    offset_ += buffer_.size();
    buffer_.clear();
    return written;
  }
  result<void> seal() {
    if (auto failed = pass_on(1); !failed) return failed;
    out_.int64(checksum_);
    out_.raw(seal_end);
    return pass_on(1);
  }

 private:
  file& to_;
  std::string buffer_;
  wire::writer out_;
  std::uint64_t offset_ = 0;
  std::uint32_t checksum_ = 1;
};

void write_node(wire::writer& to, const node& one) {
  to.string(one.parent == nullptr ? std::string_view("") : one.path);
  to.buffer(one.null_data ? wire::buffer() : wire::buffer(one.data));
  to.int64(one.acl);
  to.int64(one.czxid);
  to.int64(one.mzxid);
  to.int64(one.ctime);
  to.int64(one.mtime);
  to.int32(one.version);
  to.int32(one.creations);
  to.int32(one.aversion);
  to.int64(one.owner);
  to.int64(one.pzxid);
}

// ---- reading --------------------------------------------------------------------------------------------------------

acl_list read_acl_list(snapshot_source& from) {
  acl_list list;
  const std::int32_t count = from.int32();
  if (from.ok() && count < 0) from.fail("an ACL is null");
  for (std::int32_t i = 0; i < count && from.ok(); ++i) {
    acl_entry& one = list.emplace_back();
    one.perms = from.int32();
    one.scheme = from.string();
    one.id = from.string();
  }
  return list;
}

void read_seal(snapshot_source& from) {
  const std::uint32_t expected = from.checksum();
  const std::int64_t stored = from.int64();
  const std::string_view end = from.string();
  if (from.ok() && (stored != std::int64_t{expected} || end != "/")) from.fail("the checksum does not match");
}

using lists_by_id = std::unordered_map<acl_id, acl_list>;

void read_node(snapshot_source& from, const std::string& path, const lists_by_id& lists, database& into) {
  const std::string_view data = from.string();
  node stored;
  stored.null_data = wire::is_null(data);
  stored.data = data;
  const acl_id acl = from.int64();
  stored.czxid = from.int64();
  stored.mzxid = from.int64();
  stored.ctime = from.int64();
  stored.mtime = from.int64();
  stored.version = from.int32();
  stored.creations = from.int32();
  stored.aversion = from.int32();
  stored.owner = from.int64();
  stored.pzxid = from.int64();
  if (!from.ok()) return;
  const auto found = lists.find(acl);
  const acl_list& list = acl == open_acl_id ? open_acl() : found == lists.end() ? missing_acl() : found->second;
  if (!into.restore_node(path, std::move(stored), list)) {
    from.fail("the parent of " + path + " is missing or ephemeral, or the znode appears twice");
  }
}

void read_state(snapshot_source& from, database& into) {
  if (from.int32() != 0x5A4B534E) from.fail("this is not a snapshot");
  static_cast<void>(from.int32());
  static_cast<void>(from.int64());
  for (std::int32_t left = from.int32(); left > 0 && from.ok(); --left) {
    const std::int64_t id = from.int64();
    into.restore_session(id, from.int32());
  }
  lists_by_id lists;
  for (std::int32_t left = from.int32(); left > 0 && from.ok(); --left) {
    const acl_id id = from.int64();
    lists[id] = read_acl_list(from);
  }
  bool first = true;
  while (from.ok()) {
    const std::string path(from.string());
    if (path == "/") break;
    if (first != path.empty()) from.fail("the root znode must be the first entry and appear only once");
    first = false;
    read_node(from, path, lists, into);
  }
  if (first) from.fail("the root znode is missing");
}

}  // namespace

result<void> write_snapshot(file& to, const database& state) {
  sink into(to);
  wire::writer& out = into.out();
  out.raw(magic);
  out.int32(format_version);
  out.int64(-1);
  out.int32(static_cast<std::int32_t>(state.sessions().size()));
  for (const auto& [id, timeout] : state.sessions()) {
    out.int64(id);
    out.int32(timeout);
  }
  out.int32(static_cast<std::int32_t>(state.acls().size()));
  state.acls().for_each([&](acl_id id, const acl_list& list) {
    out.int64(id);
    out.acl(list);
  });
  std::uint64_t digest = 0;
  result<void> written;
  walk(state.nodes(), [&](const node& one) {
    if (!written) return;
    digest += digest_of(one);
    write_node(out, one);
    written = into.pass_on();
  });
  if (!written) return written;
  out.string("/");
  if (written = into.seal(); !written) return written;
  // Apache checks the digest when its replay reaches this zxid. A database without transactions has the digest 0.
  const bool empty = state.last_zxid() == 0;
  out.int64(state.last_zxid());
  out.int32(digest_version);
  out.int64(empty ? 0 : static_cast<std::int64_t>(digest));
  if (written = into.seal(); !written) return written;
  return to.sync();
}

result<bool> looks_complete(file& from, const std::string& path) {
  const auto size = from.size();
  if (!size) return size.error();
  if (*size < 10) return false;
  if (ends_with(path, gzip_suffix) || ends_with(path, snappy_suffix)) return true;
  const auto end = from.read(*size - seal_end.size(), seal_end.size());
  if (!end) return end.error();
  return *end == seal_end;
}

namespace {

std::int64_t newest_in(const tree& nodes) {
  std::int64_t newest = 0;
  walk(nodes, [&](const node& one) { newest = std::max({newest, one.czxid, one.mzxid, one.pzxid}); });
  return newest;
}

}  // namespace

result<snapshot_age> read_snapshot(file& from, const std::string& path, std::int64_t zxid, database& into,
                                   bool* ends_early) {
  if (ends_with(path, snappy_suffix)) {
    return error(errc::unsupported, "read", path, "snapshots that are compressed with snappy cannot be read");
  }
  using packing = snapshot_source::packing;
  snapshot_source bytes(from, ends_with(path, gzip_suffix) ? packing::gzip : packing::none);
  read_state(bytes, into);
  read_seal(bytes);
  // Snapshots of older releases end here. Newer releases add a section with the digest, unless digests are disabled. Apache
  // 3.9 then adds a section with only the zxid, which the file name already gives.
  constexpr std::size_t sealed_zxid_bytes = 8 + 8 + seal_end.size();
  std::optional<std::int64_t> recorded;
  if (bytes.ok() && bytes.more()) {
    const bool has_digest = !bytes.ends_after(sealed_zxid_bytes);
    recorded = bytes.int64();
    if (has_digest && bytes.int32() < digest_version) {
      static_cast<void>(bytes.string());
    } else if (has_digest) {
      static_cast<void>(bytes.int64());
    }
    read_seal(bytes);
  }
  if (ends_early != nullptr) *ends_early = bytes.ends_early();
  if (!bytes.ok()) return damage(path, bytes.offset(), bytes.problem());
  into.restore_zxid(zxid);
  into.finish_restoring();
  const std::int64_t newest = newest_in(into.nodes());
  // Treats a recorded zxid of 0 as unknown unless the snapshot is empty. Apache records 0 whenever it has applied no
  // transaction since it loaded its znodes.
  if (recorded == 0 && (newest != 0 || !into.sessions().empty())) recorded.reset();
  return snapshot_age{.until = std::max({zxid, recorded.value_or(0), newest}), .recorded = recorded};
}

}  // namespace zkr::backend
