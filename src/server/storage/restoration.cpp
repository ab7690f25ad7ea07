#include "server/storage/restoration.hpp"

#include <fmt/format.h>

#include <optional>

#include "server/storage/inspection.hpp"
#include "server/storage/snapshot.hpp"

namespace zkr::backend {

namespace {

result<recovered> load_exactly(const data_folder& from, std::int64_t zxid, database& into) {
  load_options options;
  options.up_to = zxid;
  options.exactly = true;
  return preview_recovery(from, into, options);
}

// Returns the earliest zxid that can be restored. A fuzzy snapshot also holds changes from after the zxid in its name, so
// the result is the zxid of the latest change in the oldest usable snapshot.
std::optional<std::int64_t> earliest_moment(const data_folder& from, const std::vector<data_file>& snapshots) {
  for (const data_file& one : snapshots) {
    const auto opened = from.files().open(one.path, open_mode::read);
    if (!opened) continue;
    database held;
    const auto age = read_snapshot(**opened, one.path, one.zxid, held);
    if (age && load_exactly(from, age->until, held)) return age->until;
  }
  return std::nullopt;
}

}  // namespace

result<recovered> load_moment(const data_folder& from, std::int64_t zxid, database& into) {
  auto loaded = load_exactly(from, zxid, into);
  if (loaded && into.last_zxid() == zxid) return loaded;
  const auto snapshots = from.list_snapshots();
  if (!snapshots) return snapshots.error();
  const auto earliest = earliest_moment(from, *snapshots);
  if (earliest && *earliest > zxid) {
    return error(errc::io_error, "restore", from.snapshots(),
                 fmt::format("the snapshots and logs only go back to zxid {:#x}", *earliest));
  }
  if (!loaded) return loaded.error();
  return error(errc::io_error, "restore", from.logs(),
               fmt::format("there is no transaction {:#x}", zxid) +
                   (into.last_zxid() < zxid ? fmt::format("; the last one before it is {:#x}", into.last_zxid()) : ""));
}

}  // namespace zkr::backend
