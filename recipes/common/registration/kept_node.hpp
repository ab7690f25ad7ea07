#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "recipes/common/claim_register.hpp"
#include "zkrecipes/recipes/reaction.hpp"

namespace zkr::recipes {

/// What is to be there, and how.
struct registration_settings {
  /// The recipe, for errors; a literal.
  std::string_view recipe;
  std::string path;
  std::string data = {};
  /// Instead of `data`, where they depend on the session: is called when there is one.
  std::function<std::string()> data_in_session = {};
  /// Checks the data of each set_data(), and adds the recipe's own fields. It must be thread-safe.
  std::function<std::string(std::string)> complete_data = {};
  /// ephemeral or persistent.
  create_mode mode = create_mode::ephemeral;
  acl_list acl = {};
  acl_list parent_acl = {};
  /// A persistent node that counts the registrations under `path`, and guards them. Empty: there is none.
  std::string generation_path = {};
  /// Frees what the next registration needs. It is called on any thread, at least once, as soon as the application gives the
  /// registration up or can see that it has ended. The znode may still exist.
  std::function<void()> on_leave = {};
};

/// What a registration knows of its node: whether a node is its own, and by which write it is made, changed or removed
/// without touching another's. Sends nothing.
class kept_node {
 public:
  kept_node(const registration_settings& settings, std::shared_ptr<claim_register> claims)
      : settings_(settings), claims_(std::move(claims)) {}
  kept_node(const kept_node&) = delete;
  kept_node& operator=(const kept_node&) = delete;
  ~kept_node() { let_go(); }

  [[nodiscard]] bool guarded() const { return !settings_.generation_path.empty(); }
  [[nodiscard]] bool persistent() const { return settings_.mode == create_mode::persistent; }

  /// Takes a node for ours, at this version, if it is.
  bool claim(const stat_t& found, std::int64_t session);
  void let_go();
  /// Tells the other registrations of this client that our znode is about to be deleted.
  void announce_removal();
  /// Whether another registration of this client has announced that for the znode.
  [[nodiscard]] bool is_being_removed(const stat_t& found) const;
  /// Of the node that is ours; unset where there is none.
  [[nodiscard]] std::optional<std::int64_t> czxid() const { return czxid_; }
  /// Whether a node of this owner may be one that we made.
  [[nodiscard]] bool was_ours(std::int64_t session) const;

  /// Takes a read or exists of the generation node.
  void see_generation(settled<reply_value> found);
  /// Unset where there is no generation node.
  [[nodiscard]] std::optional<std::int64_t> generation() const { return generation_; }
  [[nodiscard]] std::int32_t generation_version() const { return generation_version_; }
  /// Whether a late copy of this session has created `found` since the generation was read. It is true only once for a
  /// znode, because a znode that did not raise the generation looks the same.
  [[nodiscard]] bool has_outdated_generation(const stat_t& found, std::int64_t session);

  /// A change or a deletion at the current version may arrive late. A later znode with this path would repeat the
  /// version, so the writes of this client step over it, within their transaction.
  void note_lost_write(std::int64_t session) { claims_->note_lost_write(session, settings_.path, version_); }
  /// Whether a late copy would be applied at this version.
  [[nodiscard]] bool is_exposed_at(std::int32_t version) const {
    return !generation_ && claims_->has_lost_write(settings_.path, version);
  }
  /// The server has rejected the latest write. If that write had stepped over a version, the function returns true, and
  /// the next write is a plain one. A step needs the WRITE permission, and more room in a quota.
  [[nodiscard]] bool falls_back() { return stays_plain_ = steps_; }

  /// @param replaced  the version of a node that has to go first; needs a generation.
  [[nodiscard]] operation creation(const std::string& data, std::int64_t session, std::optional<std::int32_t> replaced);
  void on_created(const reply_value& answer, std::int64_t session);
  [[nodiscard]] operation change(const std::string& data);
  void on_changed(const reply_value& answer);
  [[nodiscard]] operation removal() const;

 private:
  bool steps_over(std::int32_t at) { return steps_ = !std::exchange(stays_plain_, false) && is_exposed_at(at); }
  [[nodiscard]] commit with_data(transaction writes, const std::string& data, std::int32_t version);

  const registration_settings& settings_;
  const std::shared_ptr<claim_register> claims_;
  std::optional<std::int64_t> czxid_;
  std::int64_t session_ = 0;  // the znode's owner
  bool has_claim_ = false;    // A persistent znode is shared, so it is in the register only while it is being deleted.
  bool steps_ = false, stays_plain_ = false;  // of the latest write, and of the next one
  std::int32_t version_ = 0;
  std::optional<std::int64_t> generation_;
  std::int32_t generation_version_ = 0;
  std::int64_t generation_zxid_ = 0;    // The generation is known to be current for znodes up to this czxid.
  std::size_t written_at_ = 0;          // which result of the latest transaction has the new version
  std::vector<std::int64_t> sessions_;  // in which a node of ours may have been made, the latest last
};

}  // namespace zkr::recipes
