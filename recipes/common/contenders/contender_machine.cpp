#include "recipes/common/contenders/contender_machine.hpp"

#include <algorithm>
#include <array>
#include <limits>

#include "recipes/common/contenders/lock_patterns.hpp"
#include "zkrecipes/path.hpp"

// How a contender joins the queue, finds its position, takes its turn and leaves. contender_machine.hpp has the algorithm.
// A free lock takes the path begin(), on_created(), on_listed(), find_position(), on_turn(), in one round trip.
namespace zkr::recipes {

contender_machine::contender_machine(contender_settings settings, const std::string& named)
    : settled_machine(settings.recipe, named.empty() ? settings.path : named), settings_(std::move(settings)) {}

// ---- joining --------------------------------------------------------------------------------------------------------

void contender_machine::begin() {
  enter(contender_state::creating);
  has_read_ahead_ = false;
  own_watch_ = own_watch::none;
  mark_version_ = any_version;
  followed_token_ = 0;
  has_no_rival_ = false;
  if (settings_.local && local_ == nullptr) local_ = &settings_.local->join({settings_.path, settings_.patterns});
  skips_first_listing_ = shares_listings();
  // The UUID identifies the znode if the reply is lost. Each attempt to join has a new one, so a znode of an earlier
  // attempt or session is never taken for the current one.
  auto name = protected_name(own_uuid(), name_suffix());
  if (settings_.has_own_pattern) name.append(zkr::detail::own_pattern_infix).append(settings_.patterns.front());
  join(join_path(settings_.path, name));
}

void contender_machine::join(std::string stem) {
  create_sequential(std::move(stem), &contender_machine::on_created);
  if (skips_first_listing_) return;
  // The server handles a session's requests in order, so this listing shows our znode without a second round trip.
  ask_behind(read_operation(list_children{settings_.path}),
             [this](settled<reply_value> children) { on_listed(sorted(children)); });
}

std::string contender_machine::announcing_uuid() const {
  const auto lets_us_write = [](const acl_entry& one) {
    return (one.perms & perms::write) != 0 && (one.scheme == "world" || one.scheme == "auth");
  };
  const bool may_write = settings_.acl.empty() || std::ranges::any_of(settings_.acl, lets_us_write);
  auto made = uuid();
  if (may_write && made.size() > announcing_group_at)
    made.replace(announcing_group_at, announcing_group.size(), announcing_group);
  return made;
}

void contender_machine::rejoin() {
  withdraw();
  begin();
}

void contender_machine::create_sequential(std::string stem, on_answer<create_node> then) {
  create_once({std::move(stem), settings_.id, {.mode = create_mode::ephemeral_sequential, .acl = settings_.acl}},
              std::move(then), settings_.creates_parents ? std::optional(parent_options()) : std::nullopt);
}

directory_options contender_machine::parent_options() const {
  return {.mode = settings_.temporary_path ? create_mode::container : create_mode::persistent,
          .acl = settings_.parent_acl};
}

void contender_machine::on_created(settled<created> made) {
  // The base class has dealt with lost replies, so this error is final, such as `no_auth`. The caller receives it.
  if (!made) return fail(made.error());
  own_ = own_node{made->path, made->stat.czxid, made->stat.ctime};
  // The znode must belong to the current session. Otherwise it could expire while our lease says that we hold the lock.
  if (made->stat.ephemeral_owner != session_id()) return rejoin();
  watch_counter(made->path, settings_.patterns.front());
  if (skips_first_listing_) return find_position_locally();
  go_on(contender_state::listing);  // begin() has sent the listing.
}

/// Whether this client's contenders share their listings of the queue. Sharing can cost an extra round trip, so it is used
/// only if this client has so many contenders that the queue is certain to be long.
bool contender_machine::shares_listings() const noexcept {
  return local_ != nullptr && local_->count > settings_.marks_from.value_or(long_queue);
}

/// Finds our position without a listing, if the three sequence numbers before ours belong to contenders of this client. The
/// server assigns numbers without gaps, so those three are directly ahead of us. If they have already left, we notice that
/// when we set the watch.
void contender_machine::find_position_locally() {
  ZKRECIPES_EXPECT(own_ && local_ != nullptr);
  const auto name = node_name(own_->path);
  const auto sequence = parse_sequence(name, settings_.patterns.front());
  const bool waits_for_all = settings_.non_blocking.empty() && settings_.if_blocked == wait_mode::wait;
  if (!sequence || is_exhausted(*sequence) || !waits_for_all) return list();
  if (local_->count <= settings_.lists_up_to) return list();
  auto& newest = local_->newest;
  if (!newest.empty() && newest.front().sequence + 1 != *sequence) newest.clear();
  newest.insert(newest.begin(), {std::string(name), *sequence});
  if (newest.size() <= contenders_ahead::most) return list();
  uses_marks_ = settings_.marks_from.has_value();
  wait_for(std::array<std::string_view, contenders_ahead::most>{newest[1].name, newest[2].name, newest[3].name}, false);
  newest.pop_back();
}

// ---- listing --------------------------------------------------------------------------------------------------------

void contender_machine::list() {
  enter(contender_state::listing);
  has_read_ahead_ = false;
  request_listing(listing_for::position);
}

/// Lists the queue if we are waiting. In the other states before our turn, a listing is already in flight or will follow.
void contender_machine::list_if_waiting() {
  if (is_waiting() || is_in(contender_state::reading_mark)) list();
}

void contender_machine::watch_queue() {
  enter(contender_state::paused);
  has_read_ahead_ = false;
  ask(
      read_operation(list_children{settings_.path, true}),
      [this](settled<reply_value> children) { on_listed(sorted(children)); }, &contender_machine::watch_queue);
}

/// Sends a listing, or shares one that another contender of this client has in flight. Without sharing, thousands of
/// long listings could delay the lease renewals on the same connection.
void contender_machine::request_listing(listing_for use, const shared_listing* outdated) {
  const auto send = [this, use](read_operation what, on_answer<read_operation> then) {
    if (use == listing_for::position) return ask(std::move(what), std::move(then));
    ask_lasting(std::move(what), std::move(then));  // A holder may change its state meanwhile, as in a downgrade.
  };
  const auto deliver = use == listing_for::recheck ? &contender_machine::on_rechecked : &contender_machine::on_listed;
  auto shared = own_ && shares_listings() ? local_->listing.lock() : nullptr;
  if (!shared || shared->reply || shared.get() == outdated) {
    shared = std::make_shared<shared_listing>();
    if (local_ != nullptr) local_->listing = shared;
    return send(list_children{settings_.path}, [this, deliver, shared](settled<reply_value> children) {
      (this->*deliver)(shared->reply.emplace(sorted(children)));
    });
  }
  // Another contender's listing is in flight. To wait for that listing, we send a small request, whose reply arrives after
  // the listing's. The listing is recent enough for us, because replies and watch events arrive in the server's order.
  send(check_exists{own_->path}, [this, use, deliver, shared, seen = local_->interruptions](settled<reply_value> own) {
    if (own.is(errc::no_node) && use == listing_for::position) return rejoin();
    // The listing is of no use if its sender has stopped waiting for it, or if the client has reconnected since.
    if (!shared->reply || local_->interruptions != seen) return request_listing(use, shared.get());
    (this->*deliver)(*shared->reply);
  });
}

result<contender_listing> contender_machine::sorted(settled<reply_value> children) const {
  if (!children) return children.error();
  const auto& names = std::get<child_list>(*children).names;
  if (settings_.is_election) return sort_election(names, settings_.patterns);
  return sort_queue(names, settings_.patterns, !settings_.non_blocking.empty());
}

void contender_machine::on_listed(const result<contender_listing>& all) {
  // If the parent has been deleted, so has our znode. The next create makes both again.
  if (!all) return all.error().code() == errc::no_node ? rejoin() : leave_with(all.error());
  ZKRECIPES_EXPECT(own_.has_value());
  if (all->has_leases && !has_no_rival_) return look_for_permits();
  has_no_rival_ = true;
  note_other_children(*all);
  on_listing(*all);
  // A stalled server may apply a create whose reply was lost even after its retry. That leaves a *stray*: a second
  // znode with our UUID, which would block the queue. We delete it. If no listing of ours shows it, the client's own
  // search for strays deletes it within about one session timeout.
  const auto own_name = node_name(own_->path);
  const auto prefix =
      own_name.substr(0, own_name.rfind(settings_.patterns.front()) + settings_.patterns.front().size());
  const auto is_stray = [&](const contender& one) { return one.name.starts_with(prefix) && one.name != own_name; };
  if (std::ranges::none_of(all->ordered, is_stray)) return find_position(all->ordered);
  auto queue = all->ordered;
  for (const auto& one : queue) {
    if (is_stray(one)) discard(join_path(settings_.path, one.name));
  }
  std::erase_if(queue, is_stray);
  find_position(queue);
}

/// Reports the children that do not belong to this recipe, if their sequence numbers are lower than ours. That condition also
/// filters out most names that merely end in digits, such as a timestamp.
void contender_machine::note_other_children(const contender_listing& all) {
  const auto own = parse_sequence(node_name(own_->path), settings_.patterns.front());
  if (!own) return;
  for (const auto& one : all.foreign) {
    if (!sequence_before(one.sequence, *own)) continue;
    if (!is_news(one.pattern)) continue;
    report(own_error(errc::data_inconsistency,
                     "waiting for " + one.name +
                         ", a contender of another kind, whose client may not wait in turn; use separate paths, or set "
                         "the patterns as \"Sharing locks and migrating\" in the manual describes"));
  }
  for (const auto& one : all.unknown) {
    if (one.sequence >= *own) continue;
    // Remove the hex digits of UUIDs, sessions and sequence numbers, so that each kind of znode is reported only once.
    auto kind = one.name;
    std::erase_if(kind, [](char c) { return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f'); });
    if (!is_news("unknown " + kind)) continue;
    report(
        error(errc::data_inconsistency, settings_.recipe, join_path(settings_.path, one.name),
              "the znode's name is not that of a contender, so the znode is ignored; to wait for it, add its pattern "
              "to extra_lock_patterns"));
  }
}

bool contender_machine::is_news(std::string_view topic) {
  if (!settings_.local && !reports_) reports_ = std::make_unique<once_reports>();
  return (settings_.local ? settings_.local->reports() : *reports_).is_news((path() + '\n').append(topic));
}

void contender_machine::find_position(const std::vector<contender>& queue) {
  const auto own_name = node_name(own_->path);
  const auto own = std::find_if(queue.begin(), queue.end(), [&](const contender& c) { return c.name == own_name; });
  if (own == queue.end()) {
    // A valid name is missing only if another client has deleted our znode, or restored servers have lost it.
    if (parse_sequence(own_name, settings_.patterns.front())) return rejoin();
    return leave_with(error(errc::data_inconsistency, settings_.recipe, own_->path,
                            "the server did not give the znode a sequence number"));
  }
  if (is_exhausted(own->sequence)) return leave_with(counter_exhausted(settings_.path));
  uses_marks_ = settings_.marks_from && queue.size() > *settings_.marks_from;
  // Collect the nearest contenders that block us. Only earlier ones count, so two contenders never wait for each other.
  std::array<std::string_view, contenders_ahead::most> ahead;
  std::size_t count = 0;
  for (auto other = std::make_reverse_iterator(own); other != queue.rend() && count < ahead.size(); ++other) {
    if (is_blocked_by(*other)) ahead.at(count++) = other->name;
  }
  if (count == 0) return on_turn();
  if (settings_.if_blocked == wait_mode::try_once) {
    if (follow_reservation(queue.front().name)) return;
    const auto blockers =
        std::count_if(queue.begin(), own, [this](const contender& one) { return is_blocked_by(one); });
    return tries_.allows_another(static_cast<std::size_t>(blockers), own->sequence) ? list() : decline();
  }
  wait_for(std::span(ahead).first(count), ahead.front() == queue.front().name);
  follow_reservation(queue.front().name);
}

/// Apache ZooKeeper's sequence counter stops at its largest value. A create then gets that number, or a negative number if
/// it overlaps with another create. These numbers repeat, so they give no order.
bool contender_machine::is_exhausted(std::int32_t sequence) noexcept {
  return sequence < 0 || sequence == std::numeric_limits<std::int32_t>::max();
}

error contender_machine::counter_exhausted(const std::string& directory) const {
  return error(errc::data_inconsistency, settings_.recipe, directory,
               "the sequence counter of this znode is exhausted; delete the znode while it has no children to reset "
               "the counter");
}

void contender_machine::watch_counter(std::string_view znode, std::string_view pattern) {
  constexpr std::int32_t half = std::numeric_limits<std::int32_t>::max() / 2;
  const auto sequence = parse_sequence(node_name(znode), pattern).value_or(0);
  if (sequence <= half || is_exhausted(sequence)) return;
  const std::string directory(parent_path(znode));
  if (!is_news(directory)) return;
  report(error(errc::too_large, settings_.recipe, directory,
               "the sequence counter of this znode is at " + std::to_string(sequence) +
                   ", and acquisitions fail when it reaches 2147483647; zkr doctor PATH prints how to reset it"));
}

bool contender_machine::is_blocked_by(const contender& other) const {
  const auto is_its_pattern = [&](const std::string& pattern) {
    return parse_sequence(other.name, pattern).has_value();
  };
  return std::ranges::none_of(settings_.non_blocking, is_its_pattern);
}

// ---- taking the turn ------------------------------------------------------------------------------------------------

/// Requests the grant (the lock or leadership). The caller receives it once the lease is valid, and each lease renewal then
/// checks our znode. The fencing token is the czxid, because sequence numbers restart when the parent is recreated.
void contender_machine::on_turn() {
  ZKRECIPES_EXPECT(own_.has_value());
  ask_for_grant({.path = own_->path, .fencing_token = own_->czxid, .check_path = own_->path});
}

// ---- reconnecting ---------------------------------------------------------------------------------------------------

/// A contender keeps its position or its grant across a reconnect. But the servers may have been restored from a backup
/// meanwhile, which no watch reports. They may have lost our znode, or brought back the znode of an earlier contender.
void contender_machine::on_reconnected() {
  if (local_ != nullptr) local_->interrupt();
  if (has_turn()) return check_turn();
  if (is_in(contender_state::reading_mark) || is_in(contender_state::paused)) return list();
  if (!is_waiting() || !own_) return;  // A listing is still to come.
  // The first waiter lists the queue now, because it will take its turn without another listing. Other waiters list it later.
  if (is_next_in_line()) return list();
  ask_lasting(check_exists{own_->path}, [this](settled<stat_t> own) {
    if (own.is(errc::no_node)) list_if_waiting();
  });
}

/// Handles the listing after a reconnect, and gives up the lock or leadership if an earlier contender blocks us again. It
/// compares sequence numbers, because a downgrade changes our name but keeps our number. It need not check that our own znode
/// exists, because the lease renewals do that.
void contender_machine::on_rechecked(const result<contender_listing>& all) {
  if (!all || !own_ || !has_turn()) return;
  const auto own = sort_contenders({std::string(node_name(own_->path))}, settings_.patterns).ordered;
  for (const auto& other : all->ordered) {
    if (own.empty() || !sequence_before(other.sequence, own.front().sequence)) return;
    if (is_blocked_by(other)) return lose_turn();
  }
}

void contender_machine::lose_turn() {
  if (was_granted()) {
    blame(own_error(errc::ownership_lost,
                    "an earlier contender is in the queue again; the servers may have been restored from a backup"));
  }
  drop_grant();  // held() turns false, and lost() fires.
  on_grant_ended();
}

// ---- leaving --------------------------------------------------------------------------------------------------------

/// The caller has stopped waiting, or the holder has released the grant. If the create is still in flight, `own_` is
/// empty. The base class then learns the outcome of the create, does not repeat it, and deletes the znode if it exists.
void contender_machine::on_cancel() {
  release_with_mark();
  leave();
}

/// Called if our lease has expired, our znode has failed a renewal's check, or an earlier contender has reappeared. (The
/// lease cannot expire before the caller has the lock.) The session may be alive, so we must delete the znode, or it would
/// block the queue. We rejoin unless the caller has already received the lock, or an error is recorded.
void contender_machine::on_grant_ended() {
  if (is_over()) return leave();
  rejoin();
}

/// The servers delete the znode with its session, so withdraw() sends nothing. A holder's machine ends here, and a
/// waiter's machine joins the queue again in the next session.
void contender_machine::on_session_over() {
  if (local_ != nullptr) local_->interrupt();
  withdraw();
  if (is_over()) end();
}

void contender_machine::on_end() {
  if (local_ != nullptr) settings_.local->leave({settings_.path, settings_.patterns});
}

/// give_back() makes held() false before it sends the delete. So we stop holding the lock before a successor can get it.
void contender_machine::withdraw() {
  if (own_) give_back(std::move(own_->path));
  own_.reset();
}

void contender_machine::leave() {
  withdraw();
  end();
}

void contender_machine::leave_with(error why) {
  blame(std::move(why));
  leave();
}

void contender_machine::decline() {
  conclude({emit_taken});  // The caller does not wait for the deletion.
  leave();
}

}  // namespace zkr::recipes
