#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "recipes/config_store/config_index.hpp"
#include "zkrecipes/recipes/settled_machine.hpp"

namespace zkr::recipes {

/// What is published, and on top of what.
struct publish_settings {
  std::string path;
  config_index seen;
  stat_t seen_stat;                ///< Of the index: it is switched only if it still has this version.
  std::vector<std::string> parts;  ///< At least one.
  std::size_t history = 1;
  acl_list acl = {};
};

/// What is known of a publication while it goes on, to the machine and its glue.
struct publish_progress {
  config_entry entry;  ///< The generation, once it was published.
};

/// One publication that finds out whether it was applied, and removes what dead publishers and old generations left.
/// It emits an emit_notice if it sees the mark of another publisher.
/// recipes/config_store/PROTOCOL.md has the table that this class follows.
class publish_machine final : public settled_machine {
 public:
  /// It was published: see publish_progress::entry.
  static constexpr int emit_published = 1;
  /// Somebody else has published since; ours was not, and will not be.
  static constexpr int emit_beaten = 2;

  /// @param open The result of keep_open(). The caller gets its result before the old generations are deleted, and may close
  ///   the client at once.
  publish_machine(publish_settings settings, std::shared_ptr<publish_progress> progress,
                  std::shared_ptr<void> open = nullptr);

 private:
  void begin() override;
  void on_cancel() override;
  void on_session_over() override;
  void on_end() override { open_.reset(); }

  void on_uploaded(settled<reply_value> made);
  void on_marked(settled<stat_t> index);
  void count_upload();
  void switch_over();
  void on_switched(settled<committed> switched);
  void withdraw();
  void clear();
  void on_index(settled<node> index);
  void judge(const node& index);
  void published();
  void failed(error why);
  [[nodiscard]] std::string below(const std::string& name) const;
  [[nodiscard]] std::string mark() const { return below(publisher_node(entry_.uuid)); }

  const publish_settings settings_;
  const std::shared_ptr<publish_progress> progress_;
  std::shared_ptr<void> open_;
  config_entry entry_;  // ours
  bool uploading_ = false;
  std::size_t unanswered_ = 0;         // uploads, or removals
  std::optional<error> refused_;       // of a clearing's requests
  std::vector<std::string> children_;  // as the clearing has listed them
};

}  // namespace zkr::recipes
