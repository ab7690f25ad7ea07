#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "zkrecipes/recipes/double_barrier.hpp"
#include "zkrecipes/recipes/settled_machine.hpp"

namespace zkr::recipes {

/// The name of the znode that signals that all members have entered.
inline constexpr const char* ready_name = "ready";

/// Returns the name of a member's znode. All znodes of one `id` have the same suffix.
[[nodiscard]] std::string member_name(std::string_view uuid, std::string_view id);
/// Returns the error for a child of the barrier that is not ephemeral.
[[nodiscard]] error persistent_child(const std::string& path);

struct member_node {
  std::string path;
  stat_t stat;
};

/// Enters a double barrier. It creates a member's znode and waits until all members have entered. If it fails or is
/// cancelled, it deletes the znode. PROTOCOL.md has the state table.
class enter_machine final : public settled_machine {
 public:
  /// @param own Receives our znode, which remains after the machine has succeeded.
  enter_machine(double_barrier_options options, std::shared_ptr<member_node> own);

 private:
  void begin() override;
  void on_cancel() override;
  void on_suspended() override { look_again_ = true; }
  void on_reconnected() override { on_change(); }  // no watch reports a restore from a backup

  void on_created(settled<created> made);
  void on_ready(settled<stat_t> ready);
  void on_ready_change(watch_event_type what);
  void on_change();
  void on_listed(settled<child_list> children);
  void on_opened(settled<committed> opened);
  void on_other(const std::string& child, settled<stat_t> other);

  void create();
  void look();
  void look_behind();
  void judge(const std::vector<std::string>& others);
  [[nodiscard]] std::vector<std::string> one_per_id(const std::vector<std::string>& others) const;
  void report_same_id(const std::vector<std::string>& others);
  void examine(const std::vector<std::string>& members);
  void open(const std::vector<std::string>& members);
  void wait();
  void give_up(const error& why);
  void refuse_child(const std::string& child);
  [[nodiscard]] std::string ready_path() const;

  const double_barrier_options options_;
  const std::shared_ptr<member_node> own_;
  bool is_in_ = false;       // our znode may exist, and this machine must delete it on failure
  bool waiting_ = false;     // only watches are pending
  bool look_again_ = false;  // something has changed since the last read
  bool was_opened_ = false;  // An event has shown that ready was written after our znode.
  bool has_reported_ = false;
  std::optional<stat_t> ready_;  // as of the last read
  std::size_t unjudged_ = 0;     // the other members whose stat has not arrived yet
};

}  // namespace zkr::recipes
