#include "recipes/common/queue/queue_machine.hpp"

#include <algorithm>
#include <array>
#include <limits>

#include "recipes/common/queue/lock_markers.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::recipes {
namespace {

bool has_one_of(const std::vector<std::string>& markers, const contender& who) {
  return std::any_of(markers.begin(), markers.end(),
                     [&](const std::string& marker) { return parse_sequence(who.name, marker).has_value(); });
}

}  // namespace

queue_machine::queue_machine(queue_settings settings, const std::string& named)
    : settled_machine(settings.recipe, named.empty() ? settings.path : named), settings_(std::move(settings)) {}

// ---- lining up ------------------------------------------------------------------------------------------------------

void queue_machine::begin() {
  enter("creating");
  is_read_ahead_ = guards_own_ = false;
  mark_version_ = any_version;
  if (settings_.crowds && crowd_ == nullptr) crowd_ = &settings_.crowds->join({settings_.path, settings_.markers});
  joins_in_crowd_ = is_in_crowd();
  auto name = protected_name(own_uuid(), own_marker());
  if (settings_.has_own_pattern) name.append(zkr::detail::own_pattern_infix).append(settings_.markers.front());
  create_sequential(join_path(settings_.path, name), &queue_machine::on_created);
  if (joins_in_crowd_) return;
  ask_behind(operation(list_children{settings_.path}),
             [this](settled<reply_value> children) { on_listed(sorted(children)); });
}

std::string queue_machine::announcing_uuid() const {
  const auto lets_us_write = [](const acl_entry& one) {
    return (one.perms & perms::write) != 0 && (one.scheme == "world" || one.scheme == "auth");
  };
  const bool may_write =
      settings_.acl.empty() || std::any_of(settings_.acl.begin(), settings_.acl.end(), lets_us_write);
  auto made = uuid();
  if (may_write && made.size() > announcing_group_at)
    made.replace(announcing_group_at, announcing_group.size(), announcing_group);
  return made;
}

void queue_machine::begin_anew() {
  withdraw();
  begin();
}

void queue_machine::create_sequential(std::string stem, on_answer<create_node> then) {
  const auto parents = settings_.persistent_parents ? create_mode::persistent : create_mode::container;
  create_once({std::move(stem), settings_.id, {.mode = create_mode::ephemeral_sequential, .acl = settings_.acl}},
              std::move(then), directory_options{.mode = parents, .acl = settings_.parent_acl});
}

void queue_machine::on_created(settled<created> made) {
  if (!made) return fail(made.error());
  own_ = own_node{made->path, made->stat.czxid};
  if (made->stat.ephemeral_owner != session_id()) return begin_anew();
  joins_in_crowd_ ? line_up_in_crowd() : go_on("listing");
}

bool queue_machine::is_in_crowd() const noexcept {
  return crowd_ != nullptr && crowd_->contenders > settings_.marks_from.value_or(long_queue);
}

/// The server assigns numbers without gaps. If this client has got the previous ones, we know who is before us.
void queue_machine::line_up_in_crowd() {
  ZKRECIPES_EXPECT(own_ && crowd_ != nullptr);
  const auto name = node_name(own_->path);
  const auto sequence = parse_sequence(name, settings_.markers.front());
  const bool waits_for_all = settings_.passes.empty() && settings_.patience == queue_patience::wait;
  if (!sequence || is_exhausted(*sequence) || !waits_for_all) return list();
  auto& newest = crowd_->newest;
  if (!newest.empty() && newest.front().sequence + 1 != *sequence) newest.clear();
  newest.insert(newest.begin(), {std::string(name), *sequence});
  if (newest.size() <= contenders_ahead::most) return list();
  is_long_ = settings_.marks_from.has_value();
  wait_for(std::array<std::string_view, contenders_ahead::most>{newest[1].name, newest[2].name, newest[3].name}, false);
  newest.pop_back();
}

// ---- listing --------------------------------------------------------------------------------------------------------

void queue_machine::list() {
  enter("listing");
  is_read_ahead_ = false;
  request_listing(listing_for::position);
}

/// In any other state before the grant, a listing is already on its way.
void queue_machine::list_if_waiting() {
  if (is_waiting()) list();
}

/// Replies arrive in order. A listing that is in flight is therefore recent enough, and it has arrived when the reply to any
/// later request does.
void queue_machine::request_listing(listing_for use, const shared_listing* outdated) {
  const auto send = [this, use](operation what, on_answer<operation> then) {
    use == listing_for::recheck ? ask_lasting(std::move(what), std::move(then)) : ask(std::move(what), std::move(then));
  };
  const auto deliver = use == listing_for::recheck ? &queue_machine::on_rechecked : &queue_machine::on_listed;
  auto shared = own_ && is_in_crowd() ? crowd_->listing.lock() : nullptr;
  if (!shared || shared->reply || shared.get() == outdated) {
    shared = std::make_shared<shared_listing>();
    if (crowd_ != nullptr) crowd_->listing = shared;
    return send(list_children{settings_.path}, [this, deliver, shared](settled<reply_value> children) {
      (this->*deliver)(shared->reply.emplace(sorted(children)));
    });
  }
  send(check_exists{own_->path}, [this, use, deliver, shared, seen = crowd_->interruptions](settled<reply_value> own) {
    if (own.is(errc::no_node) && use == listing_for::position) return begin_anew();
    if (!shared->reply || crowd_->interruptions != seen) return request_listing(use, shared.get());
    (this->*deliver)(*shared->reply);
  });
}

result<contender_list> queue_machine::sorted(settled<reply_value> children) const {
  if (!children) return children.error();
  return sort_contenders(std::get<child_list>(*children).names, settings_.markers);
}

void queue_machine::on_listed(const result<contender_list>& all) {
  if (!all) return all.error().code() == errc::no_node ? begin_anew() : leave_with(all.error());
  ZKRECIPES_EXPECT(own_.has_value());
  constexpr auto meaning =
      "the znode's name is not that of a contender, so the znode is ignored; to wait for it, add its pattern to "
      "extra_lock_patterns";
  for (auto& one : unknown_.news(all->unknown, settings_.recipe, settings_.path, meaning)) report(std::move(one));
  const auto own_name = node_name(own_->path);
  const auto prefix = own_name.substr(0, own_name.rfind(settings_.markers.front()) + settings_.markers.front().size());
  const auto is_stray = [&](const contender& one) { return one.name.starts_with(prefix) && one.name != own_name; };
  if (std::none_of(all->ordered.begin(), all->ordered.end(), is_stray)) return take_turn(all->ordered);
  std::vector<contender> turns;  // A lost create of ours was applied after all.
  for (const auto& one : all->ordered)
    is_stray(one) ? discard(join_path(settings_.path, one.name)) : turns.push_back(one);
  take_turn(turns);
}

void queue_machine::take_turn(const std::vector<contender>& turns) {
  const auto own_name = node_name(own_->path);
  const auto own = std::find_if(turns.begin(), turns.end(), [&](const contender& c) { return c.name == own_name; });
  if (own == turns.end()) {
    if (parse_sequence(own_name, settings_.markers.front())) return begin_anew();
    return leave_with(error(errc::data_inconsistency, settings_.recipe, own_->path,
                            "the server did not give the znode a sequence number"));
  }
  if (is_exhausted(own->sequence)) return leave_with(counter_exhausted(settings_.path));
  is_long_ = settings_.marks_from && turns.size() > *settings_.marks_from;
  std::array<std::string_view, contenders_ahead::most> ahead;
  std::size_t count = 0;
  for (auto other = std::make_reverse_iterator(own); other != turns.rend() && count < ahead.size(); ++other) {
    if (!passes(*other)) ahead.at(count++) = other->name;
  }
  if (count == 0) return on_turn();
  if (settings_.patience == queue_patience::once) return decline();
  wait_for(std::span(ahead).first(count), ahead.front() == turns.front().name);
}

/// Apache's counter stays at its largest value. A create gets that number, or a negative one while it overlaps with another
/// create, so these numbers repeat and give no order.
bool queue_machine::is_exhausted(std::int32_t sequence) noexcept {
  return sequence < 0 || sequence == std::numeric_limits<std::int32_t>::max();
}

error queue_machine::counter_exhausted(const std::string& directory) const {
  return error(
      errc::data_inconsistency, settings_.recipe, directory,
      "the sequence counter of this znode is exhausted; delete the znode while it has no children to reset the "
      "counter");
}

/// Whether `other` does not stand in our way.
bool queue_machine::passes(const contender& other) const { return has_one_of(settings_.passes, other); }

// ---- reconnecting ---------------------------------------------------------------------------------------------------

/// Restored servers may have lost our znode, which no watch reports. They may also have brought back a znode that a holder has
/// waited for. The next in line lists the queue, because it would get the grant without another look.
void queue_machine::on_reconnected() {
  if (crowd_ != nullptr) crowd_->interrupt();
  if (has_turn()) return check_turn();
  if (state_name() == "reading_mark") return list();
  if (!is_waiting() || !own_) return;
  if (is_next(true)) return list();
  ask_lasting(check_exists{own_->path}, [this](settled<stat_t> own) {
    if (own.is(errc::no_node)) list_if_waiting();
  });
}

bool queue_machine::has_turn() const noexcept { return holds_grant() || state_name() == "granting"; }

void queue_machine::check_turn() { request_listing(listing_for::recheck); }

/// The lease renewals notice if our own znode is missing. A downgrade changes its name, but not its number.
void queue_machine::on_rechecked(const result<contender_list>& all) {
  if (!all || !own_ || !has_turn()) return;
  const auto own = sort_contenders({std::string(node_name(own_->path))}, settings_.markers).ordered;
  for (const auto& other : all->ordered) {
    if (own.empty() || !sequence_before(other.sequence, own.front().sequence)) return;
    if (!passes(other)) return lose_turn();
  }
}

void queue_machine::lose_turn() {
  if (was_granted()) {
    blame(own_error(errc::ownership_lost,
                    "an earlier contender is in the queue again; the servers may have been restored from a backup"));
  }
  drop_grant();
  on_grant_ended();
}

void queue_machine::on_turn() {
  ZKRECIPES_EXPECT(own_.has_value());
  ask_for_grant({own_->path, own_->czxid, own_->path, any_version});
}

// ---- leaving --------------------------------------------------------------------------------------------------------

void queue_machine::on_cancel() {
  release_with_mark();
  leave();
}

void queue_machine::on_grant_ended() { is_over() ? leave() : begin_anew(); }

void queue_machine::on_session_over() {
  if (crowd_ != nullptr) crowd_->interrupt();
  withdraw();
  if (is_over()) end();
}

void queue_machine::on_end() {
  if (crowd_ != nullptr) settings_.crowds->part({settings_.path, settings_.markers});
}

void queue_machine::withdraw() {
  if (own_) give_back(std::move(own_->path));
  own_.reset();
}

void queue_machine::leave() {
  withdraw();
  end();
}

void queue_machine::leave_with(error why) {
  blame(std::move(why));
  leave();
}

/// Another one stands before us, and we do not wait.
void queue_machine::decline() {
  conclude({emit_taken});
  leave();
}

}  // namespace zkr::recipes
