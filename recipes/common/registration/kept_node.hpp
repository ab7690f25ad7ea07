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

struct registration_settings {
  /// The recipe's name for errors. It must be a string literal.
  std::string_view recipe;
  std::string path;
  std::string data = {};
  /// Replaces `data` if the data depends on the session. It is called once a session exists.
  std::function<std::string()> data_in_session = {};
  /// Checks the data of each set_data(), and adds the recipe's own fields. It must be thread-safe.
  std::function<std::string(std::string)> complete_data = {};
  /// ephemeral or persistent.
  create_mode mode = create_mode::ephemeral;
  acl_list acl = {};
  acl_list parent_acl = {};
  /// The path of the generation znode, or empty if there is none. This persistent znode counts the registrations at `path`.
  /// Their writes check its version.
  std::string generation_path = {};
  /// Frees the resources that the next registration needs. It is called at least once, on any thread, as soon as the
  /// application removes the registration or can see that it has ended. The znode may still exist then.
  std::function<void()> on_leave = {};
};

/// Tracks a registration's znode. It decides whether a znode belongs to the registration, and builds the writes that
/// create, change or delete it without affecting another owner's znode. It sends no requests.
class kept_node {
 public:
  kept_node(const registration_settings& settings, std::shared_ptr<claim_register> claims)
      : settings_(settings), claims_(std::move(claims)) {}
  kept_node(const kept_node&) = delete;
  kept_node& operator=(const kept_node&) = delete;
  ~kept_node() { release_claim(); }

  [[nodiscard]] bool guarded() const { return !settings_.generation_path.empty(); }
  [[nodiscard]] bool persistent() const { return settings_.mode == create_mode::persistent; }

  /// Returns whether `found` is this registration's znode, and if so records its version.
  bool claim(const stat_t& found, std::int64_t session);
  void release_claim();
  /// Tells the other registrations of this client that our znode is about to be deleted.
  void announce_removal();
  /// Whether another registration of this client has called announce_removal() for the znode.
  [[nodiscard]] bool is_being_removed(const stat_t& found) const;
  /// Returns the czxid of our znode, if we have one.
  [[nodiscard]] std::optional<std::int64_t> czxid() const { return czxid_; }
  /// Whether this registration has tried to create its znode in that session.
  [[nodiscard]] bool was_ours(std::int64_t session) const;

  /// Records the result of a read or an exists request for the generation znode.
  void see_generation(settled<reply_value> found);
  /// Returns the value of the generation znode, or nothing if there is no such znode.
  [[nodiscard]] std::optional<std::int64_t> generation() const { return generation_; }
  [[nodiscard]] std::int32_t generation_version() const { return generation_version_; }
  /// Whether the generation znode has to be read again. That is so if `found` belongs to this session and is newer than the
  /// last known write of the generation. A delayed create may then have made `found` and raised the generation. The result is
  /// true only once per znode, because a znode that was created without raising the generation would cause endless reads.
  [[nodiscard]] bool has_outdated_generation(const stat_t& found, std::int64_t session);

  /// Records that the reply to our write or deletion was lost. The server may still apply that request to any znode with this
  /// path and version, even to a later one. So from now on, this client skips that version by writing twice in one
  /// transaction.
  void note_lost_write(std::int64_t session) { claims_->note_lost_write(session, settings_.path, version_); }
  /// Whether a delayed write would be applied to the znode at this version.
  [[nodiscard]] bool is_exposed_at(std::int32_t version) const {
    return !generation_ && claims_->has_lost_write(settings_.path, version);
  }
  /// Call this after the server has rejected a write. Returns true if the request had extra writes to skip a version, which
  /// need the WRITE permission and more quota. The caller should then retry, and the retry has no extra writes.
  [[nodiscard]] bool falls_back() { return stays_plain_ = steps_; }

  /// @param replaced The version of an existing znode to delete first. This requires a generation znode.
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
  // Whether our znode is recorded in `claims_`. Registrations may share a persistent znode, so such a znode is recorded only
  // while we are deleting it.
  bool has_claim_ = false;
  bool steps_ = false, stays_plain_ = false;  // Whether the last write skipped a version; whether the next must not.
  std::int32_t version_ = 0;
  std::optional<std::int64_t> generation_;
  std::int32_t generation_version_ = 0;
  std::int64_t generation_zxid_ = 0;    // `generation_` accounts for all znodes up to this czxid.
  std::size_t written_at_ = 0;          // which result of the latest transaction has the new version
  std::vector<std::int64_t> sessions_;  // the sessions in which we may have created the znode, oldest first
};

}  // namespace zkr::recipes
