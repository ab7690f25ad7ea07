#include "recipes/common/queue/queue_machine.hpp"

#include <algorithm>
#include <limits>

#include "recipes/common/queue/lock_markers.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::recipes {
namespace {

bool has_one_of(const std::vector<std::string>& markers, const contender& who) {
  return std::any_of(markers.begin(), markers.end(),
                     [&](const std::string& marker) { return parse_sequence(who.name, marker).has_value(); });
}

/// The data of the directory after a release, followed by the name of the released znode.
constexpr std::string_view release_mark = "zkrecipes-released ";

std::string release_mark_of(const std::string& path) { return std::string(release_mark).append(node_name(path)); }

}  // namespace

queue_machine::queue_machine(queue_settings settings, const std::string& named)
    : settled_machine(settings.recipe, named.empty() ? settings.path : named), settings_(std::move(settings)) {}

// ---- lining up ------------------------------------------------------------------------------------------------------

void queue_machine::begin() {
  enter("creating");
  last_ = nullptr;
  is_long_ = false;
  mark_version_ = any_version;
  if (settings_.ends && settings_.patience == queue_patience::wait) {
    if (may_use_marks() && !std::exchange(is_counted_, true)) settings_.ends->join(settings_.path);
    is_long_ = is_counted_ && settings_.ends->contenders(settings_.path) > settings_.marks_from;
    auto known = settings_.ends->take(settings_.path);
    const bool in_our_way = known && has_one_of(settings_.markers, *known) && !passes(*known);
    if (in_our_way) last_ = std::make_unique<contender>(*std::move(known));
  }
  create_sequential(join_path(settings_.path, protected_name(uuid(), own_marker())), &queue_machine::on_created);
  if (!last_ && !is_long_) ask_behind(list_children{settings_.path}, &queue_machine::on_listed);
}

void queue_machine::begin_anew() {
  withdraw();
  begin();
}

void queue_machine::create_sequential(std::string stem, on_answer<create_node> then) {
  create_once({std::move(stem), settings_.id, {.mode = create_mode::ephemeral_sequential, .acl = settings_.acl}},
              std::move(then), directory_options{.mode = create_mode::container, .acl = settings_.parent_acl});
}

void queue_machine::on_created(settled<created> made) {
  if (!made) return fail(made.error());
  own_ = own_node{made->path, made->stat.czxid};
  if (made->stat.ephemeral_owner != session_id()) return begin_anew();
  if (is_long_) return line_up_in_crowd();
  if (last_) return line_up_behind_last();
  go_on("listing");
}

/// This client has many contenders in the queue, so the one that it created before us is probably our predecessor.
void queue_machine::line_up_in_crowd() {
  const auto name = node_name(own_->path);
  const auto sequence = parse_sequence(name, settings_.markers.front());
  if (!sequence || is_exhausted(*sequence)) return list();
  auto newest = settings_.ends->exchange_newest(settings_.path, {std::string(name), *sequence});
  if (!newest || !has_one_of(settings_.markers, *newest)) return list();
  last_ = std::make_unique<contender>(*std::move(newest));
  line_up_behind_last();
}

/// Numbers are given without a gap: whoever has the one before ours is our predecessor. Whether it is our turn once that one
/// is gone, a list decides.
void queue_machine::line_up_behind_last() {
  const auto last = std::move(last_);
  const auto own = parse_sequence(node_name(own_->path), settings_.markers.front());
  if (own != std::int64_t{last->sequence} + 1) return list();
  predecessor_ = join_path(settings_.path, last->name);
  predecessor_is_first_ = false;
  arm();
}

void queue_machine::list() {
  enter("listing");
  ask(list_children{settings_.path}, &queue_machine::on_listed);
}

/// In any other state before the grant, a listing is already on its way.
void queue_machine::list_if_waiting() {
  if (state_name() == "arming" || state_name() == "waiting") list();
}

void queue_machine::on_listed(settled<child_list> children) {
  if (children.is(errc::no_node)) return begin_anew();
  if (!children) return leave_with(children.error());
  ZKRECIPES_EXPECT(own_.has_value());
  auto all = sort_contenders(children->names, settings_.markers);
  constexpr auto meaning = "the znode's name is not that of a contender; the znode is ignored and not deleted";
  for (auto& one : unknown_.news(std::move(all.unknown), settings_.recipe, settings_.path, meaning)) {
    report(std::move(one));
  }
  const auto own_name = node_name(own_->path);
  const auto prefix = own_name.substr(0, own_name.rfind(settings_.markers.front()) + settings_.markers.front().size());
  std::erase_if(all.ordered, [&](const contender& one) {
    const bool stray = one.name.starts_with(prefix) && one.name != own_name;
    if (stray) discard(join_path(settings_.path, one.name));  // a lost create of ours came true after all
    return stray;
  });
  take_turn(all.ordered);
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
  is_long_ = may_use_marks() && turns.size() > settings_.marks_from;
  const auto before = std::find_if(std::make_reverse_iterator(own), turns.rend(),
                                   [this](const contender& other) { return !passes(other); });
  if (before == turns.rend()) {
    // Behind one alone we would be next in line, and have to know it; and who passes others does not make them wait.
    const bool two_wait = settings_.passes.empty() && turns.end() - own > 2;
    if (two_wait) last_ = std::make_unique<contender>(turns.back());
    return on_turn();
  }
  if (settings_.patience == queue_patience::once) return decline();
  predecessor_ = join_path(settings_.path, before->name);
  predecessor_is_first_ = std::next(before) == turns.rend();
  keep_warm(predecessor_is_first_);
  arm();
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

// ---- waiting --------------------------------------------------------------------------------------------------------

/// Exists needs no permission, but leaves a useless watch where there is no node: hence it is not the first choice.
void queue_machine::arm() {
  ZKRECIPES_EXPECT(own_ && !predecessor_.empty());
  enter("arming");
  ask(use_exists_ ? operation(check_exists{predecessor_, true}) : operation(read_node{predecessor_, true}),
      &queue_machine::on_predecessor, &queue_machine::on_change);
}

void queue_machine::on_predecessor(settled<reply_value> found) {
  if (found.is(errc::no_node)) return move_up();
  if (found.is(errc::no_auth) && !std::exchange(use_exists_, true)) return arm();
  if (!found && !found.is(errc::no_auth)) return leave_with(found.error());  // since 3.8.4, exists needs READ too
  go_on("waiting");
  // Newer servers send no event for a znode that we may not read (CVE-2024-23944). zkr break may make a znode unreadable after
  // it has written to it.
  const auto* const read = found ? std::get_if<node>(&*found) : nullptr;
  if (use_exists_ || (read != nullptr && read->stat.version != 0)) after(look_again_after, &queue_machine::arm);
}

void queue_machine::on_change(watch_event_type change) {
  if (change == watch_event_type::removed) return move_up();
  arm();  // the one-shot watch is spent on something else
}

/// Restored servers may have lost our znode, which no watch reports. They may also have brought back a znode that a holder has
/// waited for. The next in line lists the queue, because it would get the grant without another look.
void queue_machine::on_reconnected() {
  if (has_turn()) return check_turn();
  if (state_name() != "arming" && state_name() != "waiting") return;
  if (predecessor_is_first_ && !settings_.list_when_woken) return list();
  ask_lasting(check_exists{own_->path}, [this](settled<stat_t> own) {
    if (own.is(errc::no_node)) list_if_waiting();
  });
}

bool queue_machine::has_turn() const noexcept { return holds_grant() || state_name() == "granting"; }

/// The lease renewals notice if our own znode is missing. A downgrade changes its name, but not its number.
void queue_machine::check_turn() {
  ask_lasting(list_children{settings_.path}, [this](settled<child_list> children) {
    if (!children || !own_ || !has_turn()) return;
    const auto own = sort_contenders({std::string(node_name(own_->path))}, settings_.markers).ordered;
    for (const auto& other : sort_contenders(children->names, settings_.markers).ordered) {
      if (own.empty() || !sequence_before(other.sequence, own.front().sequence)) return;
      if (!passes(other)) return lose_turn();
    }
  });
}

void queue_machine::lose_turn() {
  if (was_granted()) {
    blame(own_error(errc::ownership_lost,
                    "an earlier contender is in the queue again; the servers may have been restored from a backup"));
  }
  drop_grant();
  on_grant_ended();
}

/// The predecessor is gone.
void queue_machine::move_up() {
  if (settings_.list_after_writer && parse_sequence(node_name(predecessor_), writer_marker)) return list();
  if (predecessor_is_first_ && !settings_.list_when_woken) return on_turn();
  is_long_ ? read_mark() : list();
}

/// A mark says that its writer was first in the queue. That is enough only if no contender can be inserted before us, and if
/// the writer has waited for every kind of contender that we wait for.
bool queue_machine::may_use_marks() const noexcept { return settings_.marks_from && !settings_.list_when_woken; }

void queue_machine::read_mark() {
  enter("reading_mark");
  ask(check_exists{own_->path}, [this](settled<stat_t> own) {
    if (!own) list();
  });
  ask_behind(read_node{settings_.path}, &queue_machine::on_mark);
}

void queue_machine::on_mark(settled<node> directory) {
  const bool is_ours = directory && (directory->data.empty() || directory->data.starts_with(release_mark));
  mark_version_ = is_ours ? directory->stat.version : any_version;
  if (is_ours && directory->data == release_mark_of(predecessor_)) return on_turn();
  list();
}

void queue_machine::on_turn() {
  ZKRECIPES_EXPECT(own_.has_value());
  ask_for_grant({own_->path, own_->czxid, own_->path, any_version});
}

// ---- leaving --------------------------------------------------------------------------------------------------------

void queue_machine::on_cancel() {
  if (was_granted() && settings_.ends && last_) settings_.ends->leave(settings_.path, std::move(*last_));
  if (was_granted() && own_ && mark_version_ != any_version) {
    give_back(own_->path, {settings_.path, release_mark_of(own_->path), mark_version_});
    own_.reset();
  }
  leave();
}

void queue_machine::on_grant_ended() { is_over() ? leave() : begin_anew(); }

void queue_machine::on_session_over() {
  withdraw();
  if (is_over()) end();
}

void queue_machine::on_end() {
  if (was_granted() && settings_.ends) settings_.ends->left(settings_.path);
  if (is_counted_) settings_.ends->part(settings_.path);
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
