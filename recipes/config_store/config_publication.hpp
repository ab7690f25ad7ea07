#pragma once

#include <memory>
#include <optional>
#include <string>
#include <variant>

#include "client/multi_step_operation.hpp"
#include "recipes/config_store/config_follower.hpp"
#include "recipes/config_store/publish_machine.hpp"

namespace zkr::recipes {

/// The input of a publication: changes, a whole content, or the number of a generation to roll back to.
using config_order = std::variant<config_changes, config_content, std::uint64_t>;

/// One publication. It reads the index and the current generation, builds and validates the new content, and runs a
/// publish_machine. It retries if another publisher was faster, or if the attempt is known not to have been applied
/// after a disconnect. Everything except run() happens on the follower's strand.
class config_publication final : public zkr::detail::multi_step_operation<config_published> {
 public:
  config_publication(std::shared_ptr<config_follower> of, config_order what, config_store::expectation expected,
                     call_options wait)
      : multi_step_operation(of->client(), "config_store", of->options().path, std::move(wait)),
        of_(std::move(of)),
        what_(std::move(what)),
        expected_(expected) {}

 private:
  using next_step = void (config_publication::*)(config_content);

  void begin() override;
  void attempt();
  void read_index();
  void on_read(const result<node>& index, const result<acl_list>& acl);
  void inherit_acl(const node& index, const acl_list& acl, const std::vector<identity>& own);
  void on_unread(const error& why);
  void on_index(const node& index);
  void on_history(config_index all);
  void create();
  void on_current(config_content current);
  void load(std::uint64_t generation, next_step then);
  [[nodiscard]] bool needs_content(next_step then) const;
  void on_damaged(next_step then, const std::string& how);
  [[nodiscard]] bool can_continue_after(errc problem);
  [[nodiscard]] std::size_t history_length() const;
  void offer(config_content next);
  void skip_unless_damaged();
  void skip_unless_outdated();
  void switch_to(config_content next);
  void on_offered(config_content next, const result<void>& how);
  [[nodiscard]] error failure(errc code, std::string detail = {}) const;

  const std::shared_ptr<config_follower> of_;
  const config_order what_;
  const config_store::expectation expected_;

  config_index index_;  // This and the following members belong to the current attempt.
  stat_t stat_;
  time_point began_;
  bool is_intact_ = false;  // The index was parsed, and not recovered from the pieces.
  acl_list acl_;            // of the new generation
  config_content current_;
  std::shared_ptr<publish_progress> progress_;
  std::string missing_;  // the UUID of the generation whose parts were missing
  // The session's generation at the last `session_lost` error, and whether the session's state was `lost` then.
  std::pair<std::uint64_t, bool> lost_in_;
  bool has_synced_ = false;
};

}  // namespace zkr::recipes
