#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include "recipes/common/registration/kept_node.hpp"
#include "zkrecipes/recipes/settled_machine.hpp"

namespace zkr::recipes {

/// Maintains one znode with a fixed name: creates it, recreates it, updates its data, and finally deletes it. The state
/// table in PROTOCOL.md uses the names of this class's states and handlers.
class registration_machine final : public settled_machine {
 public:
  /// Our znode exists. `number` is its czxid, and `text` is its generation, if it has one.
  static constexpr int emit_present = 1;
  /// The connection is lost. Our znode exists for as long as the session does.
  static constexpr int emit_suspended = 2;
  /// Our znode is gone, and is about to be recreated.
  static constexpr int emit_absent = 3;
  /// Another owner's znode exists, and is stored in `*rival`. Reply with await_rival, replace_rival or yield_to_rival. `text`
  /// is "waited" if an earlier await_rival has timed out.
  static constexpr int emit_rival = 4;
  /// The update with the serial number `number`, or a later one, is stored. If `problem` is set, the write was rejected.
  static constexpr int emit_stored = 5;
  /// The delay between retries if the server rejects a request that it allowed before.
  static constexpr duration pause = std::chrono::seconds(1);

  /// @param rival Receives the other owner's znode before emit_rival.
  registration_machine(registration_settings settings, std::shared_ptr<claim_register> claims,
                       std::shared_ptr<node> rival);

  // The messages from registration_keeper. `cancel` and `release` end the machine.
  struct new_data {
    std::string data;
    std::int32_t serial = 0;  ///< Increases with each update.
  };
  /// Waits until the other znode is gone, for up to `at_most` (0 means no limit). The time restarts at each reconnect.
  struct await_rival {
    stat_t rival;
    duration at_most{};
  };
  /// Replaces the other znode, whose owner is known to be dead. A registration without a generation znode waits instead.
  struct replace_rival {
    stat_t rival;
  };
  struct yield_to_rival {
    error why;
  };

 private:
  /// The states that differ in how they handle events.
  enum class stage : std::uint8_t { away, looking, judging, waiting, present, pausing };
  /// The result of the create in the current batch of requests.
  enum class attempt : std::uint8_t { none, made, lacks_parent, lacks_generation, refused, beaten };
  struct rival_wait {
    std::int64_t czxid = 0;
    duration limit{};  ///< 0 if the wait is unlimited.
    tag timer = 0;
    bool is_over = false;
  };

  void begin() override;
  void on_session_over() override;
  void on_cancel() override;
  void on_suspended() override;
  void on_reconnected() override;
  void on_reply_lost() override;
  void on_told(const std::any& what) override;
  void on_end() override { node_.release_claim(); }

  void retry();
  void begin_look();
  void look();
  void settle();
  void write_znode(operation what, on_answer<operation> then);
  void read_behind();
  void make_claim(std::optional<std::int32_t> replaced = std::nullopt);
  void make_parents();
  void on_generation(settled<reply_value> found);
  void on_claimed(settled<reply_value> made);
  void on_looked(settled<node> found);
  void on_change(watch_event_type change);
  void on_missing();

  void on_conflict(const node& rival);
  void await(const stat_t& rival, duration at_most = {});
  void restart_wait();
  void stop_waiting();

  void take(const node& found);
  void adopt();
  void store();
  void on_stored(settled<reply_value> stored);
  void report_present();
  void lose_claim();

  void remove();
  void examine();
  void refused(const error& why);
  void back_off(const error& refusal);

  registration_settings settings_;
  const std::shared_ptr<node> rival_;
  kept_node node_;
  stage stage_ = stage::away;
  attempt attempt_ = attempt::none;
  std::optional<error> refusal_;  // why the attempt was rejected
  std::optional<error> generation_error_;
  rival_wait wait_;
  new_data wanted_;
  std::optional<new_data> sent_;  // the data of the update in flight
  std::string stored_;
  bool made_parents_ = false;   // The current batch of requests has created the znode's parents.
  bool may_have_made_ = false;  // The last create was not rejected.
  bool was_present_ = false;
  bool has_stored_ = false;   // This registration has tried to change a znode's data.
  bool unconfirmed_ = false;  // the node has not been read since a connection was lost
  bool removing_ = false;
  bool reported_ = false;
};

}  // namespace zkr::recipes
