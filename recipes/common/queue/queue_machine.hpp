#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "recipes/common/name_reports.hpp"
#include "recipes/common/queue/contenders_ahead.hpp"
#include "recipes/common/queue/queue_crowds.hpp"
#include "zkrecipes/recipes/settled_machine.hpp"

namespace zkr::recipes {

/// Whether a contender waits for those before it.
enum class queue_patience : std::uint8_t { wait, once };

/// The usual queue_settings::marks_from. Listing a shorter queue costs no more than reading and writing the mark.
inline constexpr std::uint8_t long_queue = 32;

/// Who lines up, and where.
struct queue_settings {
  /// The recipe, for errors; a literal.
  std::string_view recipe;
  /// The parent of the contenders.
  std::string path;
  /// The data of the contender's node.
  std::string id = {};
  acl_list acl = {};
  acl_list parent_acl = {};
  /// What stands in a contender's name before its number ("latch-"): that of ours, then those of others whom we line up
  /// with. At least one.
  std::vector<std::string> markers;
  /// Those of `markers` whose contenders do not stand in our way (readers for a reader).
  std::vector<std::string> passes = {};
  /// Watch the predecessor, and list the queue whenever it goes, for a recipe whose decisions depend on later contenders too.
  bool list_when_woken = false;
  /// In a queue of more than this many contenders, holders leave release marks, which save later ones the listing. Unset: never.
  std::optional<std::uint8_t> marks_from = std::nullopt;
  queue_patience patience = queue_patience::wait;
  /// Whether the first of `markers` is an `own_lock_pattern`. The recipe's marker is then the second.
  bool has_own_pattern = false;
  /// Whether missing parents are created as persistent znodes instead of containers.
  bool persistent_parents = false;
  /// Those of the client. Without them, every contender lists for itself.
  std::shared_ptr<queue_crowds> crowds = nullptr;
  /// Makes the machine of a contender, where it is more than the queue's.
  std::unique_ptr<settled_machine> (*make)(queue_settings) = nullptr;
};

/// One contender of a recipe that lines up by ephemeral sequential nodes: from the create to the removal of its node.
/// PROTOCOL.md has the table that this class follows; a name in it is a state or a handler here.
class queue_machine : public settled_machine {
 public:
  /// Said where patience is `once` and another one stands before us: the verdict; no other follows.
  static constexpr int emit_taken = 1;

  /// How often a predecessor that may not be read is asked for.
  static constexpr duration look_again_after = std::chrono::seconds(1);
  /// How long a contender is next in line before it watches its own znode too. A busy queue thus saves that request.
  static constexpr duration watch_own_after = std::chrono::milliseconds(200);

  /// @param named  the path in errors; empty: the directory.
  explicit queue_machine(queue_settings settings, const std::string& named = {});
  [[nodiscard]] bool seeks_grant() const noexcept final { return true; }

 protected:
  struct own_node {
    std::string path;
    std::int64_t czxid = 0;
  };

  void begin() override;
  void on_session_over() override;
  void on_reconnected() override;
  /// A new UUID for our name.
  [[nodiscard]] virtual std::string own_uuid() const { return uuid(); }
  /// Returns a UUID for which announces_itself() holds, if the ACL certainly lets us write to our znode.
  [[nodiscard]] std::string announcing_uuid() const;
  /// The part of our name after the UUID. It ends with the recipe's marker.
  [[nodiscard]] virtual std::string own_marker() const {
    return settings_.markers.at(settings_.has_own_pattern ? 1 : 0);
  }
  /// Acts on a listing of the queue.
  virtual void take_turn(const std::vector<contender>& turns);
  /// Nobody stands in our way.
  virtual void on_turn();
  /// Lists the contenders after a reconnect, and calls lose_turn() if one stands in our way again.
  virtual void check_turn();
  /// Removes what is ours, also where it seems to be gone: a removal too many costs nothing.
  virtual void withdraw();
  void on_cancel() override;
  void on_grant_ended() override;

  /// Creates an ephemeral sequential node of this contender.
  void create_sequential(std::string stem, on_answer<create_node> then);
  /// Whether the server gave this number after the end of its counter, and the error for that case.
  [[nodiscard]] static bool is_exhausted(std::int32_t sequence) noexcept;
  [[nodiscard]] error counter_exhausted(const std::string& directory) const;
  void begin_anew();
  void list();
  void list_if_waiting();
  void leave();
  void leave_with(error why);
  void decline();
  /// Whether a grant has been requested or given, and has not ended.
  [[nodiscard]] bool has_turn() const noexcept;
  void lose_turn();
  [[nodiscard]] const queue_settings& settings() const noexcept { return settings_; }

  std::optional<own_node> own_;

 private:
  enum class listing_for : std::uint8_t { position, recheck };

  void on_end() override;

  void on_created(settled<created> made);
  void line_up_in_crowd();
  [[nodiscard]] bool is_in_crowd() const noexcept;
  void request_listing(listing_for use, const shared_listing* outdated = nullptr);
  [[nodiscard]] result<contender_list> sorted(settled<reply_value> children) const;
  void on_listed(const result<contender_list>& all);
  void on_rechecked(const result<contender_list>& all);
  [[nodiscard]] bool passes(const contender& other) const;

  // queue_waiting.cpp
  [[nodiscard]] bool watches_second() const noexcept;
  [[nodiscard]] std::string_view watched() const { return watches_second() ? ahead_.second() : ahead_.predecessor(); }
  [[nodiscard]] operation watch_on(std::string_view name) const;
  void arm();
  void wait_for(std::span<const std::string_view> ahead, bool predecessor_is_first);
  [[nodiscard]] bool is_waiting() const noexcept;
  void on_watched(settled<reply_value> found);
  void on_change(watch_event_type change);
  void watch_own();
  [[nodiscard]] bool is_gone_for_good(std::string_view name, bool saw_removal) const;
  [[nodiscard]] bool is_next(bool saw_removal) const;
  void move_up(bool saw_removal);
  void read_mark();
  void on_mark(settled<node> directory);
  void release_with_mark();

  const queue_settings settings_;
  name_reports unknown_;
  queue_crowd* crowd_ = nullptr;
  contenders_ahead ahead_;
  bool predecessor_is_first_ = false;        // No other contender of any kind is before it.
  bool is_read_ahead_ = false;               // The read of the predecessor follows the check of our position.
  bool guards_own_ = false;                  // We watch our own znode, or a timer runs until we do.
  bool use_exists_ = false;                  // Other contenders may not be readable.
  bool is_long_ = false;                     // The queue was long enough for release marks when we last saw it.
  bool joins_in_crowd_ = false;              // No listing follows the create.
  std::int32_t mark_version_ = any_version;  // The directory's version, if we are to write a mark over it.
};

}  // namespace zkr::recipes
