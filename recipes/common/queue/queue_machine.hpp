#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "recipes/common/name_reports.hpp"
#include "recipes/common/queue/queue_tail_hints.hpp"
#include "zkrecipes/recipes/settled_machine.hpp"

namespace zkr::recipes {

/// Whether a contender waits for those before it.
enum class queue_patience { wait, once };

/// The usual queue_settings::marks_from. Listing a shorter queue costs no more than reading and writing the mark.
inline constexpr std::uint8_t long_queue = 32;

/// Who lines up, and where.
struct queue_settings {
  /// The recipe, for errors; a literal.
  std::string_view recipe;
  /// The directory; missing parents are created as containers.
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
  /// Somebody may come in before us (a writer that becomes a reader keeps its number): list again whenever one goes.
  bool list_when_woken = false;
  /// The same, but only if the predecessor is a writer of a shared_mutex.
  bool list_after_writer = false;
  /// In a queue of more than this many contenders, a holder leaves a release mark, which saves its successor the listing. Unset: never.
  std::optional<std::uint8_t> marks_from = std::nullopt;
  queue_patience patience = queue_patience::wait;
  /// The client's; null: every contender lists.
  std::shared_ptr<line_ends> ends = nullptr;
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

  /// @param named  the path in errors; empty: the directory.
  explicit queue_machine(queue_settings settings, const std::string& named = {});

 protected:
  struct own_node {
    std::string path;
    std::int64_t czxid = 0;
  };

  void begin() override;
  void on_session_over() override;
  void on_reconnected() override;
  /// The part of our name between the UUID and the number. It ends with the first of queue_settings::markers.
  [[nodiscard]] virtual std::string own_marker() const { return settings_.markers.front(); }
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
  std::unique_ptr<contender> last_;  // before the create: who may stand last; with a turn: who stood last behind it

 private:
  void on_end() override;

  void on_created(settled<created> made);
  void on_listed(settled<child_list> children);
  void on_predecessor(settled<reply_value> found);
  void on_change(watch_event_type change);

  void line_up_behind_last();
  void line_up_in_crowd();
  void arm();
  void move_up();
  void read_mark();
  void on_mark(settled<node> directory);
  [[nodiscard]] bool may_use_marks() const noexcept;
  [[nodiscard]] bool passes(const contender& other) const;

  const queue_settings settings_;
  name_reports unknown_;
  std::string predecessor_;            // the last of those before us that stand in our way
  bool predecessor_is_first_ = false;  // of the list: when it goes, it is our turn
  bool use_exists_ = false;            // predecessors may not be read
  bool is_long_ = false;               // the queue was long enough for release marks when we last saw it
  bool is_counted_ = false;            // line_ends counts this contender
  std::int32_t mark_version_ =
      any_version;  // the directory's version, if we have seen that we may write a mark over it
};

}  // namespace zkr::recipes
