#include <algorithm>

#include "client/commit_call.hpp"
#include "zkrecipes/recipes/kit/conditions.hpp"
#include "zkrecipes/recipes/settled_machine.hpp"

// A *late copy* is a write whose reply was lost, and which the servers may still apply. The write's `late_copy` rule says
// how a settled machine prevents that. docs/design/settled.md explains the rules.
//
//  1. send_with_rule() checks that the rule fits the write, and sends the write.
//  2. If the reply is lost, carry_out() stops the late copy. It raises the version that the write expects, or discards
//     the znode that the write creates.
//  3. Only then does `in_doubt` read the outcome, which the copy could otherwise still change.
//
// Step 2 also happens if the machine has left its state or is ending, because the copy could undo a later call.
namespace zkr::recipes {
namespace {

/// The ephemeral znodes with fixed names that a write creates for the recipe.
std::vector<std::string> ephemerals_of(const operation& what) {
  std::vector<std::string> paths;
  const auto add = [&](const auto* create) {
    if (create != nullptr && create->options.mode == create_mode::ephemeral) paths.push_back(create->path);
  };
  add(std::get_if<create_node>(&what));
  if (const auto* all = std::get_if<commit>(&what)) {
    const auto& operations = all->writes.operations();
    for (auto i = zkr::detail::transaction_access::of_application(all->writes); i < operations.size(); ++i) {
      add(std::get_if<transaction::create_op>(&operations[i]));
    }
  }
  return paths;
}

std::vector<std::string> deletions_of(const operation& what) {
  if (const auto* one = std::get_if<remove_node>(&what)) return {one->path};
  std::vector<std::string> paths;
  if (const auto* all = std::get_if<commit>(&what)) {
    for (const auto& each : all->writes.operations()) {
      if (const auto* one = std::get_if<transaction::remove_op>(&each)) paths.push_back(one->path);
    }
  }
  return paths;
}

/// Returns the path that `what` reads, if its reply includes the znode's ephemeral owner. Otherwise returns null.
const std::string* path_read_by(const operation& what) {
  if (const auto* read = std::get_if<read_node>(&what)) return &read->path;
  const auto* check = std::get_if<check_exists>(&what);
  return check != nullptr && !check->whole_tree ? &check->path : nullptr;
}

bool includes_path(const std::vector<std::string>& paths, const std::string& path) {
  return std::find(paths.begin(), paths.end(), path) != paths.end();
}

/// Whether the write checks, sets or deletes this version of the znode.
bool expects_version(const operation& what, const std::string& path, std::int32_t version) {
  const auto expects = [&](const auto& one) {
    if constexpr (requires { one.version; }) {
      return one.path == path && one.version == version;
    } else {
      return false;
    }
  };
  const auto* all = std::get_if<commit>(&what);
  if (all == nullptr) return std::visit(expects, what);
  const auto& operations = all->writes.operations();
  return std::any_of(operations.begin(), operations.end(), [&](const auto& one) { return std::visit(expects, one); });
}

}  // namespace

// ---- rules ----------------------------------------------------------------------------------------------------------

settled_machine::awaited& settled_machine::send_with_rule(operation&& what, late_copy&& rule, callback&& then,
                                                          callback&& in_doubt) {
  const bool raises = rule.rule_ == late_copy::rule::raise_version;
  if (raises && !expects_version(what, rule.path_, rule.version_)) {
    zkr::detail::raise(own_error(errc::invalid_argument,
                                 "late_copy::raise_version() needs a write that checks, sets or deletes version " +
                                     std::to_string(rule.version_) + " of " + rule.path_));
  }
  if (rule.rule_ == late_copy::rule::use_new_name && !includes_path(ephemerals_of(what), rule.path_)) {
    if (!includes_path(deletions_of(what), rule.path_)) {
      zkr::detail::raise(own_error(errc::invalid_argument, "late_copy::use_new_name() needs a write that deletes " +
                                                               rule.path_ + ", or creates it as an ephemeral znode"));
    }
    rule.rule_ = late_copy::rule::none;  // The name is not reused, so a delayed deletion finds nothing to delete.
  }
  const auto flight = next_flight();
  note_creates(flight, what);
  auto& sent = send(flight, std::move(what), std::move(then));
  // Without a `late_copy` rule to carry out or an `in_doubt` callback to run, a lost write is simply retried, like a read.
  if (!in_doubt && rule.rule_ == late_copy::rule::none) return sent;
  sent.lost = if_lost::look;
  if (raises) sent.rule = std::make_unique<late_copy>(rule);
  sent.otherwise = [this, flight, rule = std::move(rule), in_doubt = std::move(in_doubt)](machine&, const event&) {
    on_reply_lost();
    carry_out(flight, rule, in_doubt);
  };
  return sent;
}

void settled_machine::carry_out(tag flight, const late_copy& rule, const callback& in_doubt) {
  const bool raises = rule.rule_ == late_copy::rule::raise_version;
  const auto resolve = [this, flight, in_doubt, raises, state = states_entered_] {
    // The `in_doubt` callback is skipped if the machine has left the state that sent the write.
    if (state != states_entered_) return;
    for (auto& one : open_creates_) {
      if (one.flight != flight) continue;
      one.shown_after = last_tag_;
      one.is_stopped = raises;
    }
    if (!in_doubt) return fail(own_error(errc::connection_loss).set_sent(outcome::unknown));
    owes_barrier_ = true;
    in_doubt(*this, start{});  // The callback ignores its event argument.
    owes_barrier_ = false;
  };
  if (raises) return stop_copy(rule, resolve);
  if (rule.rule_ == late_copy::rule::use_new_name) discard(rule.path_);
  resolve();
}

/// Raises the znode version that a write with a lost reply expects, so that the servers can no longer apply that write.
/// Entering another state does not cancel this work, and the machine does not finish before it is done.
void settled_machine::stop_copy(const late_copy& rule, const std::function<void()>& then) {
  ++stopping_copies_;
  const auto stopped = [this, then] {
    --stopping_copies_;
    if (then) then();
  };
  raise_until_answered(rule, stopped, lasting::session);
}

/// Called when the machine has left the state in which it sent this write. The write is not sent again. If its reply is
/// lost, stop_copy() still keeps the servers from applying it later.
void settled_machine::keep_only_rule(awaited& write) {
  write.what = nullptr;
  write.otherwise = nullptr;
  write.lost = if_lost::tell;
  write.lasts = lasting::session;
  write.then = [this, rule = *write.rule](machine&, const event& what) {
    const auto& value = std::get<reply>(what).value;
    if (!value && classify(value.error()) == trouble::in_doubt) stop_copy(rule);
  };
}

/// Called when the machine is ending. Raises the znode version that each unanswered write expects, so that the write cannot
/// be applied later. This does not wait for the write's reply, because the application may start its next call at once. The
/// old write must not be applied after that call's requests.
void settled_machine::stop_unanswered_copies() {
  std::vector<late_copy> rules;
  std::erase_if(awaited_, [&](const auto& entry) {
    if (entry.second.rule) rules.push_back(*entry.second.rule);
    return entry.second.rule != nullptr;
  });
  for (const auto& rule : rules) stop_copy(rule);
}

void settled_machine::raise_version(const std::string& path, std::int32_t version, const std::function<void()>& then,
                                    const transaction& guard) {
  raise_until_answered(late_copy::raise_version(path, version, guard), then, lasting::state);
}

// Raises a znode's version by rewriting its data, so that a lost write which expects the old version fails. The rewrite is
// retried until the server replies. If the server rejects the rewrite, it would also reject a lost write to that znode. The
// exception is a lost transaction that only checks the version: it can be applied without WRITE permission.
void settled_machine::raise_until_answered(const late_copy& rule, const std::function<void()>& then, lasting how_long) {
  const auto on_read = [=, this](machine&, const event& what) {
    const settled<node> found(std::get<reply>(what).value);
    // The lost write expects this version, so it cannot be applied if the znode has another version or is gone.
    if (!found || found->stat.version != rule.version_) return then();
    auto writes = rule.guard_;
    set_at(writes, rule.path_, found->data, rule.version_);
    const auto on_lost = [=, this](machine&, const event&) { raise_until_answered(rule, then, how_long); };
    const auto on_answered = [then](machine&, const event&) { then(); };
    auto& sent = send(next_flight(), commit{std::move(writes)}, on_answered, on_lost);
    sent.lost = if_lost::look;
    sent.lasts = how_long;
  };
  send(next_flight(), read_node{rule.path_}, on_read).lasts = how_long;
}

// ---- ephemeral znodes that a late copy may create -------------------------------------------------------------------
//
// When an ephemeral create loses its reply, the client records the create as unresolved. The client does not delete the
// znode yet, because the machine may be using it. The record is resolved by a later reply to a read, a retry or a deletion
// of that znode, or by the machine's call of disown(). A disown() for a resolved record could hit another machine's later
// create of the same path. To avoid that, `open_creates_` mirrors the client's records, using the same replies.

settled_machine::open_create* settled_machine::note_creates(tag flight, const operation& what) {
  auto paths = ephemerals_of(what);
  return paths.empty() ? nullptr
                       : &open_creates_.emplace_front(open_create{.paths = std::move(paths), .flight = flight});
}

/// Called before a request with a lost reply is retried. If the request creates an ephemeral znode, counts the new attempt.
void settled_machine::note_lost_attempt(const awaited& one) {
  if (ephemerals_of(*one.what).empty()) return;
  for (auto& open : open_creates_) {
    if (open.flight != one.flight) continue;
    ++open.attempts;
    open.shown_after = last_tag_;
  }
}

/// Updates `open_creates_`, the creates with an unknown outcome, from the reply to a read, create or deletion of their znodes.
void settled_machine::resolve_creates(tag which, const awaited& one, const result<reply_value>& value) {
  const bool is_missing = !value && value.error().code() == errc::no_node;
  if (const auto* path = path_read_by(*one.what)) {
    const auto is_shown = [&](const open_create& open) {
      return which > open.shown_after && includes_path(open.paths, *path);
    };
    if (is_missing) {
      for (auto& open : open_creates_) open.may_be_in_use = open.may_be_in_use && !is_shown(open);
      return disown_creates([&](const open_create& open) { return open.is_stopped && is_shown(open); });
    }
    if (!value) return;
    const auto* read = std::get_if<node>(&*value);
    // The owner of one znode shows the outcome for all znodes of the same write, because a transaction is atomic.
    if ((read != nullptr ? read->stat : std::get<stat_t>(*value)).ephemeral_owner != session_id())
      return disown_creates(is_shown);
    std::erase_if(open_creates_, is_shown);
    return;
  }
  const auto created = ephemerals_of(*one.what);
  if (!created.empty()) {
    for (auto& open : open_creates_) open.attempts -= open.flight == one.flight ? 1 : 0;
    std::erase_if(open_creates_, [](const open_create& open) { return open.attempts == 0; });
  }
  for (const auto& path : created) {
    if (value) forget_create(path);
    if (value || value.error().code() != errc::node_exists) continue;
    // The machine may conclude from `node_exists` that a lost attempt has created the znode, and then use that znode.
    for (auto& open : open_creates_) open.may_be_in_use = open.may_be_in_use || includes_path(open.paths, path);
  }
  for (const auto& path : deletions_of(*one.what)) {
    if (value || (is_missing && std::holds_alternative<remove_node>(*one.what))) {
      forget_create(path);
    } else if (is_missing) {
      // The machine's transaction has tried to delete this znode, so the machine no longer wants the znode. The client
      // cannot infer that from a failed transaction, so the machine calls disown().
      disown_creates([&](const open_create& open) { return includes_path(open.paths, path); });
    }
  }
}

void settled_machine::forget_create(const std::string& path) {
  for (auto& open : open_creates_) std::erase(open.paths, path);
  std::erase_if(open_creates_, [](const open_create& open) { return open.paths.empty(); });
}

void settled_machine::disown_creates(const std::function<bool(const open_create&)>& is_unused) {
  for (const auto& open : open_creates_) {
    if (!is_unused(open)) continue;
    for (const auto& path : open.paths) disown(path, open.attempts);
  }
  std::erase_if(open_creates_, is_unused);
}

void settled_machine::disown(std::string path, std::int64_t creates) {
  act(emit_action{.what = emit_disowned, .text = std::move(path), .number = creates});
}

}  // namespace zkr::recipes
