#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "recipes/common/name_reports.hpp"
#include "zkrecipes/recipes/change_notifications.hpp"
#include "zkrecipes/recipes/settled_machine.hpp"

namespace zkr::recipes {

struct change_reader_settings {
  std::string path;
  std::string prefix;
  std::optional<duration> retention;
  /// If the directory has more children than this, the reader sets a persistent watch instead of listing it at each change.
  std::size_t most_listed = 32;
};

/// Follows a directory of notifications, and removes the old ones. PROTOCOL.md has the table that this class follows.
class change_reader_machine final : public settled_machine {
 public:
  /// A report was appended to `*reports`.
  static constexpr int emit_report_ready = 1;
  /// The delay between retries if the server rejects the listing of the directory.
  static constexpr duration pause = std::chrono::seconds(1);
  /// How often the reader checks the directory's stat while it relies on a persistent watch. That watch sends no event for a
  /// child that the client may not read.
  static constexpr duration check_interval = std::chrono::seconds(10);
  /// The limits of one transaction that deletes expired notifications.
  static constexpr std::size_t most_removals = 500;
  static constexpr std::size_t most_removal_bytes = 100'000;
  /// Expired notifications are deleted once `expired >= retained / retained_per_removal`, or once they fill a transaction.
  static constexpr std::size_t retained_per_removal = 16;

  /// @param reports Receives the reports, which change_watch then delivers.
  change_reader_machine(change_reader_settings settings, std::shared_ptr<std::vector<change_report>> reports);

 private:
  /// A notification's position in the order of all notifications.
  struct position {
    std::int64_t czxid = 0;
    std::int32_t sequence = 0;  ///< Orders the notifications of one transaction.
    [[nodiscard]] bool before(const position& other) const noexcept;
  };
  struct listed {
    position at;                    ///< The czxid is 0 if the znode has not been read yet, or is unreadable.
    std::int64_t ctime = 0;         ///< Milliseconds.
    bool removal_answered = false;  ///< The server has deleted the znode, or has rejected the deletion.
  };
  struct found {
    position at;
    change_notice what;
  };

  enum class tree_watch : std::uint8_t { unset, set, failed };
  /// What the persistent watch has reported since the directory was last listed or checked.
  struct announced {
    std::map<std::string, bool> exists;  ///< Keyed by the notification's name.
    std::uint32_t creations = 0;
    std::uint32_t deletions = 0;
  };

  void begin() override;
  /// Reads everything again, because servers that were restored from a backup reuse the names of lost notifications.
  void on_reconnected() override { begin(); }
  void on_listed(settled<child_list> all);
  void on_directory(settled<stat_t> directory);
  void on_read(const std::string& name, settled<node> seen);
  void on_removed(const std::vector<std::string>& names, settled<committed> gone);
  void on_watch();
  void on_tree_event(const watch_fired& fired);
  void on_checked(settled<stat_t> directory);

  void read_anew();
  void begin_round();
  void end_round();
  void watch_persistently();
  void check_later();
  void read_if_new(const std::string& name, std::int32_t sequence);
  void forget_listing();
  void list();
  void list_after_barrier();
  void forget_lost_history(const stat_t& directory);
  void take_names(const child_list& all);
  void report_changes();
  void read_again_later();
  [[nodiscard]] bool may_have_missed_changes();
  void remove_old();
  void refused(const error& why);
  void tell(change_report what);

  const change_reader_settings settings_;
  const std::shared_ptr<std::vector<change_report>> reports_;
  name_reports unknown_;

  tree_watch tree_watch_ = tree_watch::unset;  // for the current connection
  announced announced_;
  bool in_round_ = false;
  bool round_is_due_ = false;             // a watch has fired during this round
  bool removing_ = false;                 // a transaction is in flight
  bool follows_barrier_ = false;          // the listing in flight follows a write barrier
  std::size_t reading_ = 0;               // the number of reads in flight
  std::map<std::string, listed> listed_;  // the directory's notifications, as of the last listing

  // These members outlast a session:
  std::int64_t directory_ = 0;              // The directory's czxid, or 0 if it is missing or was never read.
  bool absent_ = false;                     // The subscriber has been told that the directory is missing.
  bool problem_told_ = false;               // An error has been reported since the last listing.
  bool removal_refused_ = false;            // A rejected deletion has been reported in this session.
  std::optional<std::uint32_t> creations_;  // twice_creations() of the directory, as of the last report.
  stat_t listed_stat_;                      // The directory's stat, as of the last listing or check.
  std::optional<position> last_;            // The position of the last notification that was reported.
  std::vector<found> found_;                // The notifications of the last listing that are not yet reported.
  std::optional<error> failure_;            // The server's error for a notification's read, other than no_auth.
  std::optional<error> unreadable_;         // Why a notification of the last listing could not be read.
};

}  // namespace zkr::recipes
