#pragma once

#include <cstdint>
#include <filesystem>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "server/storage/data_folder.hpp"
#include "server/storage/recovery.hpp"

namespace zkr::cli {

/// The options of `zkr data`. Each subcommand uses some of them.
struct folder_request {
  std::string data_dir;
  std::string log_dir;
  bool json_text = false;
  bool with_data = false;
  bool allow_incomplete = false;
  std::int64_t from = 0;
  std::int64_t to = std::numeric_limits<std::int64_t>::max();
  std::string path = "/";
  std::string output;  ///< The file or directory to create.
  std::string moment;  ///< The zxid or time to restore to.
};

/// A data directory that a server may be using. The class takes no lock, because that would keep a server from starting.
class looked_at {
 public:
  explicit looked_at(const folder_request& asked);
  [[nodiscard]] const backend::data_folder& folder() const noexcept { return folder_; }
  /// Returns a function that tells whether a server may be writing to the directory. It is valid as long as this object.
  [[nodiscard]] backend::writer_probe probe() const {
    return [this] { return is_in_use(); };
  }
  /// Prints the notes and the warning from loading a state to standard error.
  static void print_notes(const backend::recovered& loaded);
  /// Whether the directory has no transaction log although a server may have used it. The constructor prints a warning then.
  [[nodiscard]] bool lacks_logs() const noexcept { return lacks_logs_; }
  /// Whether `loaded` is the server's last state, as far as the files show. It warns if the logs end before the snapshot.
  [[nodiscard]] bool is_complete(const backend::recovered& loaded) const;

 private:
  using file_times = std::map<std::string, std::filesystem::file_time_type>;

  [[nodiscard]] bool is_in_use() const;
  [[nodiscard]] bool is_locked() const;
  [[nodiscard]] bool is_open_for_writing() const;
  [[nodiscard]] bool is_changing() const;
  [[nodiscard]] file_times read_times() const;

  std::unique_ptr<backend::file_system> files_;
  backend::data_folder folder_;
  file_times first_times_;
  bool lacks_logs_;
  mutable std::optional<bool> is_in_use_;
};

/// Checks whether transactions are missing between the logged zxids `last` and `next`. `next` is unset at the end of the
/// logs. Gaps arise because a server purges old logs, and does not log the changes that it receives in a snapshot.
/// @return nothing if there is no gap. Otherwise `next`, or the zxid of a snapshot that shows the gap or cannot be read.
[[nodiscard]] std::optional<std::int64_t> end_of_gap(const backend::data_folder& in, std::int64_t last,
                                                     std::optional<std::int64_t> next);

/// Fails with a message unless the result is complete, or the user accepts that it is not. @return an exit status.
[[nodiscard]] int require_complete(bool is_complete, const folder_request& asked);

// These subcommands are in separate source files. @return the exit status.

int export_folder(const folder_request& asked);
int restore_folder(const folder_request& asked);

/// Parses a zxid such as "0x1f" or "31".
[[nodiscard]] std::optional<std::int64_t> parse_zxid(std::string_view text);
/// Parses a time as the tool prints it, including its zone. Returns milliseconds since 1970.
[[nodiscard]] std::optional<std::int64_t> parse_utc(std::string text);

}  // namespace zkr::cli
