#include "recipes/claim_election/claim_election_machine.hpp"

#include "recipes/common/integer_in.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::recipes {
namespace {

constexpr std::string_view who = "claim_election";

}  // namespace

claim_election_machine::claim_election_machine(claim_election_options options, campaign_mode if_blocked,
                                               std::shared_ptr<claim_register> claims)
    : settled_machine(who, options.path),
      options_(std::move(options)),
      if_blocked_(if_blocked),
      claims_(std::move(claims)) {}

claim_election_machine::~claim_election_machine() { drop_claim(); }

// ---- reading the leader ---------------------------------------------------------------------------------------------

void claim_election_machine::look() {
  if (is_over()) return end();
  enter("looking");
  ask<read_operation>(read_node{options_.epoch_path}, &claim_election_machine::on_epoch);
  ask_behind(read_node{path(), if_blocked_ == campaign_mode::wait}, &claim_election_machine::on_looked,
             &claim_election_machine::look);
}

void claim_election_machine::on_epoch(settled<reply_value> found) {
  epoch_.reset();
  epoch_error_.reset();
  if (!found) {
    if (!found.is(errc::no_node)) epoch_error_ = found.error();
  } else if (const auto* read = std::get_if<node>(&*found)) {
    epoch_ = epoch{read->stat, integer_in<std::int64_t>(read->data, 0, INT64_MAX - 1)};  // The value + 1 must fit.
  } else {
    epoch_ = epoch{std::get<stat_t>(*found), std::nullopt};
  }
}

void claim_election_machine::on_looked(settled<node> found) {
  if (is_over()) return end();
  if (found) return follow(*found);
  if (found.is(errc::no_node)) return claim_if_ready();
  fail(found.error());
}

void claim_election_machine::follow(const node& other) {
  keep_warm(false);
  if (if_blocked_ == campaign_mode::try_once)
    return succeed({.what = emit_other, .text = other.data, .number = other.stat.czxid});
  if (other.stat.ephemeral_owner == 0 && !std::exchange(reported_persistent_, true)) {
    report(own_error(errc::data_inconsistency,
                     "the znode is not ephemeral, so no candidate can lead while it exists; another recipe may be "
                     "using it, so choose a path that does not exist"));
  }
  go_on("following");
}

// ---- claiming -------------------------------------------------------------------------------------------------------

/// Claims the leadership once the epoch znode exists and is valid. It is called after a read has found no leader.
void claim_election_machine::claim_if_ready() {
  if (epoch_error_) return fail(*epoch_error_);
  if (!epoch_) return prepare();
  if (epoch_->value) return make_claim();
  fail(error(errc::data_inconsistency, who, options_.epoch_path,
             "the epoch znode does not contain a valid epoch number"));
}

void claim_election_machine::prepare() {
  enter("preparing");
  make_parents_of(path());
  if (parent_path(options_.epoch_path) != parent_path(path())) make_parents_of(options_.epoch_path);
  create_epoch(0, &claim_election_machine::on_prepared, &claim_election_machine::look);
}

void claim_election_machine::create_epoch(std::int64_t value, on_answer<create_node> then, reaction<> in_doubt) {
  send_write(create_node{options_.epoch_path, std::to_string(value), {.acl = options_.parent_acl}},
             late_copy::accepted("It can only recreate a deleted epoch znode, as any candidate would."),
             std::move(then), std::move(in_doubt));
}

void claim_election_machine::make_parents_of(const std::string& node) {
  make_directory(parent_path(node), {.mode = create_mode::persistent, .acl = options_.parent_acl});
}

void claim_election_machine::on_prepared(settled<created> made) {
  const bool needed_parents = std::exchange(needs_parents_, false);
  if (made && !needed_parents) {
    epoch_ = epoch{made->stat, 0};
    return make_claim();
  }
  if (made || made.is(errc::node_exists)) {
    const auto missing = needed_parents ? why_missing(parent_path(path())) : std::nullopt;
    return missing ? fail(*missing) : look();
  }
  const auto why = made.is(errc::no_node) ? why_missing(parent_path(options_.epoch_path)) : made.error();
  why ? fail(*why) : prepare();
}

void claim_election_machine::make_claim() {
  ZKRECIPES_EXPECT(epoch_ && epoch_->value && !claim_);
  enter("claiming");
  claiming_ = true;
  keep_warm(true);
  attempt_ = attempt{*epoch_->value + 1, epoch_->stat.version};
  transaction writes;
  writes.create(path(), options_.id, {.mode = create_mode::ephemeral, .acl = options_.acl});
  writes.set(path(), options_.id, 0);  // Only for the stat, which a create in a transaction does not return.
  set_at(writes, options_.epoch_path, std::to_string(attempt_.value), attempt_.version);
  attempt_.guard_index = writes.operations().size();
  guard_.reset();
  if (may_guard_) {
    auto guard = guard_.emplace(options_.epoch_path, uuid()).creation(options_.acl);
    writes.create(std::move(guard.path), "", std::move(guard.options));
  }
  // The claim raises the epoch znode's version, so a delayed copy of the claim fails. Otherwise the copy could create a
  // leader znode that no campaign owns, and the election would have no leader.
  send_write(commit{std::move(writes)}, late_copy::raise_version(options_.epoch_path, attempt_.version),
             &claim_election_machine::on_claimed, &claim_election_machine::settle);
}

void claim_election_machine::on_reply_lost() {
  if (claiming_) enter("settling");
}

void claim_election_machine::on_claimed(settled<committed> results) {
  claiming_ = false;
  if (results) {
    const auto& own = results->at(1).stat;
    if (own.ephemeral_owner != session_id()) return look();
    if (!claims_->take(session_id(), own.czxid)) {
      if (guard_) discard(guard_->path());
      return look();
    }
    claim_ = claim{session_id(), own.czxid, version_after(attempt_.version)};
    node_version_ = own.version;
    return is_over() ? resign() : lead();
  }
  if (is_over() || results.is(errc::node_exists) || results.is(errc::bad_version)) return look();
  if (results.error().failed_operation() == attempt_.guard_index && std::exchange(may_guard_, false))
    return make_claim();
  if (!results.is(errc::no_node)) return fail(results.error());
  if (results.error().failed_operation() == 2) return look();  // the epoch znode is missing
  needs_parents_ = true;
  prepare();
}

/// Finds out whether a claim whose reply was lost has been applied. Kafka's format has no room for a marker znode that would
/// show this. So we recognize our claim by reading both the leader znode and the epoch znode.
void claim_election_machine::settle() {
  ask<read_operation>(read_node{options_.epoch_path}, &claim_election_machine::on_epoch);
  // Check that our guard znode exists, because transactions that use only_while() check the guard. Finding the leader znode
  // is not enough: another campaign of this client may have created it, with the same data but another guard.
  if (guard_) {
    ask_behind(check_exists{guard_->path()},
               [this](settled<stat_t> found) { attempt_.lacks_guard = found.is(errc::no_node); });
  }
  ask_behind(read_node{path(), if_blocked_ == campaign_mode::wait}, &claim_election_machine::on_settled,
             &claim_election_machine::look);
}

void claim_election_machine::on_settled(settled<node> found) {
  claiming_ = false;
  // Take over the leader znode if our session owns it and no campaign has taken it yet. Such a znode comes from a claim whose
  // reply was lost. The claim may be ours, or that of another campaign of this client.
  if (!found || found->stat.ephemeral_owner != session_id() || !claims_->take(session_id(), found->stat.czxid)) {
    if (found || found.is(errc::no_node)) discard_guard();
    return on_looked(found);
  }
  claim_ = claim{session_id(), found->stat.czxid, version_after(attempt_.version)};
  node_version_ = found->stat.version;
  // Check that the leader znode comes from our claim. That transaction leaves the leader znode at version 1, and writes the
  // epoch with the zxid that created the leader znode.
  const bool proven = found->data == options_.id && found->stat.version == 1 && epoch_ &&
                      epoch_->value == attempt_.value && epoch_->stat.version == claim_->epoch_version &&
                      epoch_->stat.mzxid == claim_->czxid;
  if (proven && !attempt_.lacks_guard && !is_over()) return lead();
  examine();
}

// ---- leading --------------------------------------------------------------------------------------------------------

void claim_election_machine::lead() {
  leading_ = true;
  const auto guard = guard_ ? guard_->path() : std::string();
  ask_for_grant(
      take_grant{options_.path, claim_->czxid, options_.epoch_path, claim_->epoch_version, guard, attempt_.value});
  watch_own_node();
}

/// Lease renewals check only the epoch, so a watch has to notice if another client deletes the leader znode.
void claim_election_machine::watch_own_node() {
  ask(check_exists{path(), true}, &claim_election_machine::on_own_node,
      [this](watch_event_type change) { change == watch_event_type::removed ? displaced() : watch_own_node(); });
}

void claim_election_machine::on_own_node(settled<stat_t> found) {
  if (found.is(errc::no_node) || (found && found->czxid != claim_->czxid)) return displaced();
  if (found) node_version_ = found->version;  // the leader has set its data
}

void claim_election_machine::displaced() {
  leading_ = false;
  drop_grant();
  if (was_granted()) blame(own_error(errc::ownership_lost, "another client deleted the znode"));
  examine();
}

// ---- resigning ------------------------------------------------------------------------------------------------------

void claim_election_machine::on_cancel() {
  if (leading_) return resign();
  if (!claiming_ && !claim_) end();  // Otherwise the claim's outcome decides, or we are already resigning.
}

void claim_election_machine::on_session_over() {
  drop_claim();
  claiming_ = leading_ = needs_parents_ = maybe_resigned_ = false;
  if (is_over()) end();
}

void claim_election_machine::resign() {
  ZKRECIPES_EXPECT(claim_.has_value());
  enter("resigning");
  leading_ = false;
  transaction writes;
  writes.check(options_.epoch_path, claim_->epoch_version);
  remove_at(writes, options_.path, node_version_);
  // Deleting the guard znode, whose name is unique, makes a delayed copy of this transaction fail. The two version checks
  // above are not enough, because recreated znodes can reach the same versions again.
  if (guard_) writes.remove(guard_->path());
  auto rule = guard_ ? late_copy::use_new_name(guard_->path())
                     : late_copy::accepted("Without a guard, it can delete a claim in a recreated tree.");
  send_write(commit{std::move(writes)}, std::move(rule), &claim_election_machine::on_resigned, [this] {
    maybe_resigned_ = true;
    examine();
  });
}

void claim_election_machine::on_resigned(settled<committed> results) {
  if (results) return resigned();
  if (guard_ && results.error().path() == guard_->path()) {
    guard_.reset();
    return examine();
  }
  if (results.is(errc::no_node) || results.is(errc::bad_version)) return examine();
  back_off(results.error());
}

void claim_election_machine::examine() {
  ZKRECIPES_EXPECT(claim_.has_value());
  enter("examining");
  fence_off();
  // Read the epoch first. If another candidate claims after that read, it raises the epoch, and our resignation fails
  // its version check.
  ask_behind<read_operation>(check_exists{options_.epoch_path}, &claim_election_machine::on_epoch);
  ask_behind(check_exists{path()}, &claim_election_machine::on_examined);
}

void claim_election_machine::on_examined(settled<stat_t> found) {
  if (!found && !found.is(errc::no_node)) return back_off(found.error());
  if (!found || found->czxid != claim_->czxid || found->ephemeral_owner != claim_->session_id) {
    if (was_granted() && !maybe_resigned_)
      blame(own_error(errc::ownership_lost, "another client had already deleted the znode"));
    discard_guard();
    return resigned();
  }
  if (epoch_error_) return back_off(*epoch_error_);
  if (!epoch_) return repair();
  claim_->epoch_version = epoch_->stat.version;
  node_version_ = found->version;
  resign();
}

/// Recreates a deleted epoch znode, because the transaction that resigns has to check that znode's version.
void claim_election_machine::repair() {
  enter("repairing");
  make_parents_of(options_.epoch_path);
  create_epoch(attempt_.value, &claim_election_machine::on_repaired, &claim_election_machine::examine);
}

void claim_election_machine::on_repaired(settled<created> made) {
  if (made || made.is(errc::node_exists)) return examine();
  const auto why = made.is(errc::no_node) ? why_missing(parent_path(options_.epoch_path)) : made.error();
  why ? back_off(*why) : repair();
}

void claim_election_machine::back_off(const error& refusal) {
  if (!std::exchange(reported_, true)) report(refusal);
  enter("pausing");
  after(pause, &claim_election_machine::examine);
}

/// Called once our leader znode is gone.
void claim_election_machine::resigned() {
  drop_claim();
  maybe_resigned_ = false;
  look();
}

/// Deletes our guard znode when we do not own the leader znode. The guard is left behind if another client has deleted only
/// our leader znode.
void claim_election_machine::discard_guard() {
  if (guard_ && (epoch_error_ || (epoch_ && epoch_->stat.num_children != 0))) discard(guard_->path());
  guard_.reset();
}

void claim_election_machine::drop_claim() {
  if (claim_) claims_->drop(claim_->session_id, claim_->czxid);
  claim_.reset();
}

}  // namespace zkr::recipes
