#pragma once

#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <variant>

#include "recipes/config_store/config_follower.hpp"
#include "recipes/config_store/publish_machine.hpp"

namespace zkr::recipes {

/// What is to be published: changes, a content, or that of a former generation.
using config_order = std::variant<config_changes, config_content, std::uint64_t>;

/// A publication: reads the index and what it names, makes the next content, has it checked, and has a machine publish it;
/// again where others were faster, or where it is certain that a lost connection took it along. All but run() happens on
/// the follower's strand.
class config_publication : public std::enable_shared_from_this<config_publication> {
 public:
  config_publication(std::shared_ptr<config_follower> of, config_order what, config_store::expectation expected,
                     handler<config_published> done)
      : of_(std::move(of)), what_(std::move(what)), expected_(expected), done_(std::move(done)) {}

  void run(call_options wait);

 private:
  using next_step = void (config_publication::*)(config_content);

  void read_index();
  void on_read(const result<node>& index, const result<acl_list>& acl);
  void on_unread(const error& why);
  void on_index(const node& index);
  void on_history(config_index all);
  void create();
  void on_current(config_content current);
  void load(std::uint64_t generation, next_step then);
  [[nodiscard]] bool needs_content(next_step then) const;
  void on_damaged(next_step then, const std::string& how);
  [[nodiscard]] bool goes_on_after(errc problem);
  [[nodiscard]] std::size_t history_length() const;
  void offer(config_content next);
  void skip_unless_damaged();
  void skip_unless_outdated();
  void switch_to(config_content next);
  void on_offered(config_content next, std::optional<error> failed);
  void end(result<config_published> how);
  void finish(const result<void>& why);
  [[nodiscard]] error failure(errc code, std::string detail = {}) const;
  [[nodiscard]] const std::string& path() const noexcept { return of_->options().path; }
  [[nodiscard]] call_options step_options() const { return {.timeout = timeout_, .stop = stop_.get_token()}; }

  const std::shared_ptr<config_follower> of_;
  const config_order what_;
  const config_store::expectation expected_;
  handler<config_published> done_;
  duration timeout_{};                               // of all: no step takes longer
  std::stop_source stop_;                            // ends the step that is under way
  handler<void> ended_;                              // tells the end of all; goes with it
  std::optional<result<config_published>> outcome_;  // set before ended_ is called

  config_index index_;  // of this attempt, as all below
  stat_t stat_;
  bool is_intact_ = false;  // The index was parsed, and not recovered from the pieces.
  acl_list acl_;            // of the new generation
  config_content current_;
  std::shared_ptr<publish_progress> progress_;
  bool offering_ = false;                   // the machine is at work
  std::optional<error> gave_up_;            // the wait is over: as soon as the machine has said how far it came
  std::string missing_;                     // the publication whose parts were not there
  std::pair<std::uint64_t, bool> lost_in_;  // the client's session at the last session_lost, and whether it was lost
  bool has_synced_ = false;
  bool over_ = false;
};

}  // namespace zkr::recipes
