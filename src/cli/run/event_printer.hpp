#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "cli/run/acquisition.hpp"

namespace zkr::cli {

/// Why the process no longer holds the lock or the leadership.
enum class end_reason {
  resigned,  ///< The process released it before the lease ran out.
  expired,   ///< The lease ran out, because no renewal succeeded or the process was stopped.
  lost,      ///< It was taken away before the lease ran out, for example by deleting the znode.
};

/// Prints the events of an election or a lock, as text or as JSON lines (see docs/reference/formats.md).
///
/// A renewal extends the command's time only after its line has been printed. If the reader of the output stalls, a write
/// blocks at most until the last printed end of the lease. The write then fails, because the command has to stop.
class event_printer {
 public:
  enum class style { silent, text, events };

  /// Where text goes. JSON lines always go to standard output.
  enum class output { standard, error };

  event_printer(style how, output where, const acquisition& words, std::string path, std::string id)
      : style_(how),
        where_(where),
        waiting_(words.waiting),
        holding_(words.holding),
        path_(std::move(path)),
        id_(std::move(id)) {}

  void waiting();
  void granted(std::int64_t token, time_point at, time_point valid_until);
  /// @param is_longer  false if the lease now ends earlier, because a server negotiated a shorter session timeout.
  void renewed(std::int64_t token, time_point at, time_point valid_until, bool is_longer = true);
  void ended(std::int64_t token, time_point at, end_reason why, grant_cause cause);
  /// Prints the current leader, for --observe.
  void leads(const std::optional<participant>& leader, time_point at);

  /// False after a write has failed.
  [[nodiscard]] bool works() const noexcept { return works_; }
  /// Stops printing, because the reader has closed the output.
  void give_up() noexcept { works_ = false; }

 private:
  void line(std::string text);

  style style_;
  output where_;
  std::string_view waiting_;
  std::string_view holding_;
  std::string path_;
  std::string id_;
  time_point announced_end_ = no_deadline;
  bool works_ = true;
};

}  // namespace zkr::cli
