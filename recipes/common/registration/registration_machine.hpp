#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include "recipes/common/registration/kept_node.hpp"
#include "zkrecipes/recipes/settled_machine.hpp"

namespace zkr::recipes {

/// Keeps one node of a fixed name: made, made again, given new data, removed at the end. PROTOCOL.md has the table that
/// this class follows; a name in it is a state or a handler here.
class registration_machine final : public settled_machine {
 public:
  /// Our node is there: `number` is its czxid, `text` its generation, where there is one.
  static constexpr int emit_present = 1;
  /// The connection is lost; our node is there as long as the session lives.
  static constexpr int emit_suspended = 2;
  /// Our node is gone, and is about to be made again.
  static constexpr int emit_absent = 3;
  /// Another's node is there: `*rival`. Answer with one of the verdicts below. `text` is "waited" where the time that an
  /// earlier verdict gave is over.
  static constexpr int emit_rival = 4;
  /// The data with the serial `number` or later ones are in the node; or they were refused: `problem`.
  static constexpr int emit_stored = 5;
  /// Between two attempts where the server refuses what it has granted before.
  static constexpr duration pause = std::chrono::seconds(1);

  /// @param rival  where the node of another is written before emit_rival.
  registration_machine(registration_settings settings, std::shared_ptr<claim_register> claims,
                       std::shared_ptr<node> rival);

  // What the glue tells. `cancel` and `release` end it.
  struct new_data {
    std::string data;
    std::int32_t serial = 0;  ///< Grows.
  };
  /// Waits until the rival is gone; at most so long on one connection, where `at_most` is not 0.
  struct await_rival {
    stat_t rival;
    duration at_most{};
  };
  /// Takes the rival's place: it is known to be of nobody who lives. Needs a generation node, else the same as waiting.
  struct replace_rival {
    stat_t rival;
  };
  struct give_way {
    error why;
  };

 private:
  /// The states, as far as events mean different things in them.
  enum class stage : std::uint8_t { away, looking, judging, waiting, present, pausing };
  /// What became of the create in the flight that is out.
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
  void on_end() override { node_.let_go(); }

  void try_anew();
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
  void nobody_there();

  void meet(const node& rival);
  void await(const stat_t& rival, duration at_most = {});
  void restart_wait();
  void stop_waiting();

  void take(const node& found);
  void adopt();
  void store();
  void on_stored(settled<reply_value> stored);
  void say_present();
  void lose_claim();

  void remove();
  void examine();
  void refused(const error& why);
  void rest(const error& refusal);

  registration_settings settings_;
  const std::shared_ptr<node> rival_;
  kept_node node_;
  stage stage_ = stage::away;
  attempt attempt_ = attempt::none;
  std::optional<error> refusal_;  // of the attempt
  std::optional<error> generation_error_;
  rival_wait wait_;
  new_data wanted_;
  std::optional<new_data> sent_;  // of the store that is out
  std::string stored_;
  bool made_parents_ = false;   // in the flight that is out
  bool may_have_made_ = false;  // the last create was not refused
  bool was_present_ = false;
  bool has_stored_ = false;   // we have changed the data of a node
  bool unconfirmed_ = false;  // the node has not been read since a connection was lost
  bool removing_ = false;
  bool reported_ = false;
};

}  // namespace zkr::recipes
