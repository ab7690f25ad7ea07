#include <algorithm>
#include <array>

#include "recipes/common/queue/lock_markers.hpp"
#include "recipes/common/queue/queue_machine.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/kit/contender_data.hpp"

// How a contender waits: which znode it watches, and what it concludes when that znode is gone.
namespace zkr::recipes {
namespace {

/// The data of the directory after a release, followed by the name of the released znode.
constexpr std::string_view release_mark = "zkrecipes-released ";

}  // namespace

// ---- watching -------------------------------------------------------------------------------------------------------

/// When the second contender before ours goes, there is still time to find out whether we are next.
bool queue_machine::watches_second() const noexcept { return ahead_.has_second() && !settings_.list_when_woken; }

/// `exists` needs no permission, but it leaves a useless watch on a missing znode, so it is not the first choice.
operation queue_machine::watch_on(std::string_view name) const {
  auto path = join_path(settings_.path, name);
  return use_exists_ ? operation(check_exists{std::move(path), true}) : operation(read_node{std::move(path), true});
}

void queue_machine::arm() {
  ZKRECIPES_EXPECT(own_ && !watched().empty());
  enter("arming");
  ask(watch_on(watched()), &queue_machine::on_watched, &queue_machine::on_change);
}

void queue_machine::wait_for(std::span<const std::string_view> ahead, bool predecessor_is_first) {
  const auto before = std::exchange(ahead_, contenders_ahead(ahead));
  predecessor_is_first_ = predecessor_is_first;
  keep_warm(predecessor_is_first_);
  std::exchange(is_read_ahead_, false) && before.predecessor() == watched() ? go_on("arming") : arm();
}

bool queue_machine::is_waiting() const noexcept { return state_name() == "arming" || state_name() == "waiting"; }

void queue_machine::on_watched(settled<reply_value> found) {
  is_read_ahead_ = false;
  if (!is_waiting()) return;  // This reply has overtaken the check of the position, so the read is sent again.
  if (found.is(errc::no_node)) return move_up(false);
  if (found.is(errc::no_auth) && !std::exchange(use_exists_, true)) return arm();
  if (!found && !found.is(errc::no_auth)) return leave_with(found.error());  // since 3.8.4, exists needs READ too
  go_on("waiting");
  // Newer servers send no event for a znode that we may not read (CVE-2024-23944). zkr break may make a znode unreadable after
  // it has written to it.
  const auto* const read = found ? std::get_if<node>(&*found) : nullptr;
  const bool only_announced = read != nullptr && read->stat.version == 1 && announces_itself(watched()) &&
                              parse_sequence(watched(), latch_marker) && !zkr::detail::is_marked(*read);
  if (use_exists_ || (read != nullptr && read->stat.version != 0 && !only_announced))
    after(look_again_after, &queue_machine::arm);
  if (is_next(true) && !std::exchange(guards_own_, true)) {
    after(watch_own_after, &queue_machine::watch_own, lasting::session);
  }
}

void queue_machine::on_change(watch_event_type change) {
  if (!is_waiting()) return;
  if (change == watch_event_type::removed) return move_up(true);
  arm();  // the one-shot watch is spent on something else
}

/// The next in line gets the grant without another look, so it must hear if an operator deletes its znode.
void queue_machine::watch_own() {
  guards_own_ = own_ && is_waiting() && is_next(true);
  if (!guards_own_) return;
  const auto on_read = [this](settled<node> own) {
    if (own) return;
    guards_own_ = predecessor_is_first_ = false;
    if (own.is(errc::no_node)) list_if_waiting();
  };
  ask_lasting(read_node{own_->path, true}, on_read, [this] {
    guards_own_ = false;
    list_if_waiting();
  });
}

// ---- moving up ------------------------------------------------------------------------------------------------------

/// A writer may have left a reader's znode in its place, and other clients may have rules that we do not know.
/// @param saw_removal Whether the watch on that znode has reported its deletion, and no write before it.
bool queue_machine::is_gone_for_good(std::string_view name, bool saw_removal) const {
  const auto is = [name](std::string_view marker) { return parse_sequence(name, marker).has_value(); };
  if (!is(writer_marker)) return is(mutex_marker) || is(latch_marker) || is(reader_marker);
  const auto& passed = settings_.passes;
  return std::find(passed.begin(), passed.end(), reader_marker) != passed.end() ||
         (saw_removal && announces_itself(name));
}

/// Whether it is our turn when the watched znode is gone.
bool queue_machine::is_next(bool saw_removal) const {
  return predecessor_is_first_ && !settings_.list_when_woken && is_gone_for_good(watched(), saw_removal);
}

void queue_machine::move_up(bool saw_removal) {
  if (is_next(saw_removal)) return on_turn();
  if (!watches_second()) return list();
  // A watch that was restored after a reconnect reports a deletion even if a write came before it.
  const bool trusts_mark = is_long_ && is_gone_for_good(watched(), false);
  trusts_mark ? read_mark() : list();
  ask_behind(watch_on(ahead_.predecessor()), &queue_machine::on_watched, &queue_machine::on_change);
  is_read_ahead_ = true;
  keep_warm(true);
}

// ---- release marks --------------------------------------------------------------------------------------------------

void queue_machine::read_mark() {
  ZKRECIPES_EXPECT(own_.has_value());
  enter("reading_mark");
  ask(read_node{own_->path}, [this](settled<node> own) {
    if (!own) list();
  });
  ask_behind(read_node{settings_.path}, &queue_machine::on_mark);
}

/// A mark proves that the znode that it names and all earlier ones are gone. The second before ours is gone too.
void queue_machine::on_mark(settled<node> directory) {
  const bool is_mark = directory && directory->data.starts_with(release_mark);
  const auto distance = is_mark ? ahead_.distance_to(std::string_view(directory->data).substr(release_mark.size())) : 0;
  // A waiter reads the version before its predecessor releases, so only every second holder can write at that version.
  const bool is_due = distance == 0 || distance == 2;
  mark_version_ = is_due && (is_mark || (directory && directory->data.empty())) ? directory->stat.version : any_version;
  if (distance == 0) return list();
  if (distance == 1) return on_turn();
  wait_for(std::array{ahead_.predecessor()}, true);
}

void queue_machine::release_with_mark() {
  if (!was_granted() || !own_ || mark_version_ == any_version) return;
  give_back(own_->path, {settings_.path, std::string(release_mark).append(node_name(own_->path)), mark_version_});
  own_.reset();
}

}  // namespace zkr::recipes
