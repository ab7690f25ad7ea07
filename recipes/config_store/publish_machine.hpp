#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "recipes/config_store/config_index.hpp"
#include "zkrecipes/recipes/settled_machine.hpp"

namespace zkr::recipes {

/// The content to publish, and the index that it builds on.
struct publish_settings {
  std::string path;
  config_index seen;
  stat_t seen_stat;                ///< The index's stat. The publication requires that the version is unchanged.
  std::vector<std::string> parts;  ///< At least one.
  std::size_t history = 1;
  acl_list acl = {};
};

/// The result of a publication, which the machine shares with config_publication.
struct publish_progress {
  config_entry entry;  ///< The generation, once it was published.
};

/// Publishes one generation, and resolves an unknown outcome. It also deletes the parts of dead publishers and of old
/// generations. It emits emit_notice if it sees another publisher's marker znode. PROTOCOL.md has the state table.
class publish_machine final : public settled_machine {
 public:
  /// The generation was published. See publish_progress::entry.
  static constexpr int emit_published = 1;
  /// Another client has published first. Our generation was not published, and never will be.
  static constexpr int emit_beaten = 2;

  /// @param open The result of keep_open(). It delays the client's close until old generations are deleted. The caller gets
  /// its result earlier than that, and may close the client at once.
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
  config_entry entry_;  // our generation
  bool uploading_ = false;
  std::size_t unanswered_ = 0;         // uploads or deletions in flight
  std::optional<error> refused_;       // the error of a request that clear() sent
  std::vector<std::string> children_;  // as listed by clear()
};

}  // namespace zkr::recipes
