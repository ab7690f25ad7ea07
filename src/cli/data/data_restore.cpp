#include <fmt/format.h>

#include <cstdio>
#include <filesystem>
#include <optional>

#include "cli/common/connection.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "cli/data/data_request.hpp"
#include "server/storage/inspection.hpp"
#include "server/storage/restoration.hpp"
#include "server/storage/snapshots.hpp"

namespace zkr::cli {
namespace {

int refuse_restore(const std::string& why) {
  fmt::print(stderr, "zkr: data: {}\n", why);
  return exit_status::failure;
}

struct past_moment {
  std::int64_t zxid = 0;
  std::int64_t time_ms = 0;
};

/// The last transaction before the first that came later: whatever clocks did, nothing from behind that moment is in.
struct moment_search {
  std::int64_t time_ms;
  std::optional<past_moment> found;
  std::optional<past_moment> first_later;

  void look_at(const backend::transaction_header& one) {
    if (first_later) return;
    (one.time_ms > time_ms ? first_later : found) = past_moment{one.zxid, one.time_ms};
  }
};

/// @return the zxid, or unset: standard error says why.
std::optional<std::int64_t> find_moment(const backend::data_folder& in, std::int64_t time_ms) {
  moment_search search{time_ms, {}, {}};
  const auto logs =
      backend::visit_log(in, [&search](const backend::transaction& what) { search.look_at(what.header); });
  if (!logs) {
    complain(logs.error());
    return std::nullopt;
  }
  if (!search.found) {
    refuse_restore(search.first_later ? fmt::format("the time in --to is too early; the logs begin at {} ({})",
                                                    utc(search.first_later->time_ms), hex(search.first_later->zxid))
                                      : "the logs contain no transactions");
    return std::nullopt;
  }
  for (const backend::file_report& one : *logs) {
    if (one.state != backend::file_report::condition::damaged || one.last_zxid != search.found->zxid) continue;
    refuse_restore(fmt::format(
        "{} is damaged after {} ({}), the last readable transaction before the requested time; use --to {} to restore "
        "up to that transaction",
        printable(one.file.path), hex(search.found->zxid), utc(search.found->time_ms), hex(search.found->zxid)));
    return std::nullopt;
  }
  return search.found->zxid;
}

}  // namespace

int restore_folder(const folder_request& asked) {
  auto zxid = parse_zxid(asked.moment);
  const auto time_ms = parse_utc(asked.moment);
  if (!zxid && !time_ms) {
    fmt::print(stderr, "zkr: data: --to: '{}' must be a zxid such as 0x1f, or a time such as 2026-03-01T09:30:00Z\n",
               printable(asked.moment));
    return exit_status::usage;
  }
  const std::string output_in_use =
      printable(asked.output) + " already exists and is not empty; give --output a new directory";
  std::error_code unreadable;
  if (std::filesystem::exists(asked.output, unreadable) && !std::filesystem::is_empty(asked.output, unreadable)) {
    return refuse_restore(output_in_use);
  }
  const looked_at at(asked);
  if (!zxid) zxid = find_moment(at.folder(), *time_ms);
  if (!zxid) return exit_status::failure;
  backend::database state;
  if (const auto loaded = backend::load_moment(at.folder(), *zxid, state); !loaded) return complain(loaded.error());

  const auto files = backend::make_posix_file_system();
  const auto made = backend::data_folder::open(*files, asked.output, "");
  if (!made) return complain(made.error());
  // Another restore or a server may have started to use the directory while this one was loading.
  const auto locks = made->lock();
  if (!locks) return complain(locks.error());
  const auto snapshots = made->list_snapshots();
  if (!snapshots) return complain(snapshots.error());
  if (!snapshots->empty()) return refuse_restore(output_in_use);
  if (const auto saved = backend::save_snapshot(*made, state); !saved) return complain(saved.error());
  return print_raw(fmt::format("{} has the state after transaction {}: {} sessions, {} nodes\n",
                               printable(asked.output), hex(*zxid), state.sessions().size(), state.nodes().size()));
}

}  // namespace zkr::cli
