#include "recipes/common/registration/kept_node.hpp"

#include <algorithm>

#include "recipes/common/integer_in.hpp"
#include "zkrecipes/recipes/kit/conditions.hpp"

namespace zkr::recipes {
namespace {

/// How many sessions `sessions_` remembers. Older ones have long expired.
constexpr std::size_t most_sessions = 8;

}  // namespace

bool kept_node::claim(const stat_t& found, std::int64_t session) {
  if (czxid_ != found.czxid) {
    const bool ours = persistent() ? found.ephemeral_owner == 0
                                   : found.ephemeral_owner == session && claims_->take(session, found.czxid);
    if (!ours) return false;
    release_claim();
    czxid_ = found.czxid;
    session_ = found.ephemeral_owner;
    has_claim_ = !persistent();
  }
  version_ = found.version;
  return true;
}

void kept_node::release_claim() {
  if (czxid_ && has_claim_) claims_->drop(session_, *czxid_);
  czxid_.reset();
}

void kept_node::announce_removal() {
  if (!czxid_) return;
  has_claim_ = has_claim_ || claims_->take(session_, *czxid_);
  claims_->announce_removal(session_, *czxid_);
}

bool kept_node::is_being_removed(const stat_t& found) const {
  return claims_->is_being_removed(found.ephemeral_owner, found.czxid);
}

bool kept_node::was_ours(std::int64_t session) const {
  return std::find(sessions_.begin(), sessions_.end(), session) != sessions_.end();
}

void kept_node::see_generation(settled<reply_value> found) {
  generation_.reset();
  if (!found) return;
  const auto* read = std::get_if<node>(&*found);
  generation_ = read != nullptr ? integer_in<std::int64_t>(read->data, 0, INT64_MAX - 1).value_or(0) : 0;
  const auto& stat = read != nullptr ? read->stat : std::get<stat_t>(*found);
  generation_version_ = stat.version;
  generation_zxid_ = std::max(generation_zxid_, stat.mzxid);
}

bool kept_node::has_outdated_generation(const stat_t& found, std::int64_t session) {
  if (!guarded() || found.ephemeral_owner != session || czxid_ == found.czxid) return false;
  if (found.czxid <= generation_zxid_) return false;
  generation_zxid_ = found.czxid;
  return true;
}

operation kept_node::creation(const std::string& data, std::int64_t session, std::optional<std::int32_t> replaced) {
  ZKRECIPES_EXPECT(guarded() ? generation_.has_value() : !replaced);
  if (!was_ours(session)) sessions_.push_back(session);
  if (sessions_.size() > most_sessions) sessions_.erase(sessions_.begin());
  const create_options options{.mode = settings_.mode, .acl = settings_.acl};
  transaction writes;
  if (steps_over(0)) return with_data(writes.create(settings_.path, {}, options), data, 0);
  if (!guarded()) return create_node{settings_.path, data, options};
  written_at_ = set_at(writes, settings_.generation_path, std::to_string(*generation_ + 1), generation_version_);
  if (replaced) remove_at(writes, settings_.path, *replaced);
  writes.create(settings_.path, data, options);
  return commit{std::move(writes)};
}

void kept_node::on_created(const reply_value& answer, std::int64_t session) {
  if (!guarded()) {
    const auto* plain = std::get_if<created>(&answer);
    claim(plain != nullptr ? plain->stat : std::get<committed>(answer).at(written_at_).stat, session);
    return;
  }
  const auto& counted = std::get<committed>(answer).at(written_at_).stat;
  ++*generation_;
  generation_version_ = counted.version;
  stat_t own;  // All operations of a transaction share one zxid.
  own.czxid = counted.mzxid;
  own.ephemeral_owner = session;
  claim(own, session);
}

operation kept_node::change(const std::string& data) {
  written_at_ = 0;
  if (!steps_over(version_after(version_)) && !generation_) return set_at(settings_.path, data, version_);
  transaction writes;
  if (generation_) writes.check(settings_.generation_path, generation_version_);
  return with_data(std::move(writes), data, version_);
}

/// Appends the write of `data` to a transaction. The znode must not end up at a version that a delayed earlier write expects.
/// So this function first appends empty writes, if they are needed to skip that version. Only the last write carries the
/// data, which keeps the request small.
commit kept_node::with_data(transaction writes, const std::string& data, std::int32_t version) {
  for (; is_exposed_at(version_after(version)); version = version_after(version))
    set_at(writes, settings_.path, {}, version);
  written_at_ = set_at(writes, settings_.path, data, version);
  return commit{std::move(writes)};
}

void kept_node::on_changed(const reply_value& answer) {
  const auto* all = std::get_if<committed>(&answer);
  version_ = (all != nullptr ? all->at(written_at_).stat : std::get<stat_t>(answer)).version;
}

operation kept_node::removal() const {
  ZKRECIPES_EXPECT(czxid_.has_value());
  if (!generation_) return remove_at(settings_.path, version_);
  transaction writes;
  writes.check(settings_.generation_path, generation_version_);
  remove_at(writes, settings_.path, version_);
  return commit{std::move(writes)};
}

}  // namespace zkr::recipes
