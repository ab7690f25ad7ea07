#include "recipes/double_barrier/enter_machine.hpp"

#include <algorithm>

#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/kit/conditions.hpp"

namespace zkr::recipes {
namespace {

constexpr std::size_t most_check_bytes = 900'000;  // of the 1 MiB that a request may have: some 9,000 members
constexpr std::size_t bytes_beside_path = 60;      // of a check: its header, the length and version, and a UUID

}  // namespace

enter_machine::enter_machine(double_barrier_options options, std::shared_ptr<member_node> own)
    : settled_machine("double_barrier", options.path), options_(std::move(options)), own_(std::move(own)) {}

void enter_machine::begin() {
  // The server may not know yet that a former session is over: its node would count as another member's.
  if (!own_->path.empty()) discard(own_->path);
  own_->path = join_path(path(), uuid());
  create();
}

void enter_machine::create() {
  enter("joining");
  is_in_ = waiting_ = false;
  create_once({own_->path, options_.id, {.mode = create_mode::ephemeral, .acl = options_.acl}},
              &enter_machine::on_created,
              directory_options{.mode = create_mode::container, .acl = options_.parent_acl});
  look_behind();
}

void enter_machine::on_created(settled<created> made) {
  if (made.is(errc::node_exists)) return begin();  // its name is nobody else's, but it is not as we make it
  is_in_ = made || made.error().outcome() == outcome::unknown;
  if (!made) return give_up(made.error());
  own_->stat = made->stat;
  go_on("looking");
}

// ---- are all in? ----------------------------------------------------------------------------------------------------

void enter_machine::look() {
  enter("looking");
  waiting_ = false;
  ask(check_exists{ready_path(), true}, &enter_machine::on_ready, &enter_machine::on_change);
  ask_behind(list_children{path()}, &enter_machine::on_listed);
}

void enter_machine::look_behind() {
  ask_behind(check_exists{ready_path(), true}, &enter_machine::on_ready, &enter_machine::on_change);
  ask_behind(list_children{path()}, &enter_machine::on_listed);
}

void enter_machine::on_ready(settled<stat_t> ready) {
  if (!ready && !ready.is(errc::no_node)) return give_up(ready.error());
  ready_ = ready ? std::optional(*ready) : std::nullopt;
  look_again_ = false;
}

void enter_machine::on_change() {
  look_again_ = true;
  if (waiting_) look();
}

void enter_machine::on_listed(settled<child_list> children) {
  // After a deletion the member joins under a new name, since a restore may bring back the znode with the old one.
  if (children.is(errc::no_node)) return begin();
  if (!children) return give_up(children.error());
  auto members = children->names;
  std::erase(members, ready_name);
  const auto own = std::find(members.begin(), members.end(), node_name(own_->path));
  if (own == members.end()) return begin();
  if (ready_ && ready_->mzxid > own_->stat.czxid) return succeed();
  if (members.size() >= static_cast<std::size_t>(options_.member_count)) return open(members);
  members.erase(own);
  if (ready_ && !members.empty()) return judge(members);
  wait();
}

void enter_machine::wait() {
  if (look_again_) return look();
  go_on("waiting");
  waiting_ = true;
  const auto on_own = [this](settled<node> own) {
    if (own.is(errc::no_node)) on_change();
  };
  ask(read_node{own_->path, true}, on_own, &enter_machine::on_change);
}

/// There was a ready before us, and we are too few for another: is it of a round that goes on?
void enter_machine::judge(const std::vector<std::string>& others) {
  go_on("judging");
  unjudged_ = others.size();
  for (const auto& name : others) ask(check_exists{join_path(path(), name)}, &enter_machine::on_other);
}

/// Somebody who was in when ready was written says that its round goes on.
void enter_machine::on_other(settled<stat_t> other) {
  if (other && other->czxid < ready_->mzxid) return succeed();
  if (!other && !other.is(errc::no_node)) return give_up(other.error());
  if (--unjudged_ == 0) wait();
}

/// A ready of a former round is written, which makes it younger than all who are in. Only where enough are in at that very
/// moment: some of those listed may have left since, and others, who came meanwhile, would take it for theirs.
void enter_machine::open(const std::vector<std::string>& members) {
  enter("opening");
  const auto checks_in_a_request = most_check_bytes / (options_.path.size() + bytes_beside_path);
  auto least = std::min(static_cast<std::size_t>(options_.member_count), checks_in_a_request);
  transaction writes;
  for (const auto& name : members) {
    if (least-- == 0) break;
    writes.check(join_path(options_.path, name));
  }
  if (ready_) {
    set_at(writes, ready_path(), {}, ready_->version);
  } else {
    writes.create(ready_path(), {}, {.mode = create_mode::persistent, .acl = options_.acl});
  }
  // The members have unique names, and leave before a next round can have this version of ready.
  send_write(commit{std::move(writes)}, late_copy::accepted("It fails once the members that it checks have left."),
             &enter_machine::on_opened, &enter_machine::look);
}

void enter_machine::on_opened(settled<committed> opened) {
  if (opened) return succeed();
  const bool another_was_faster = opened.is(errc::node_exists) || opened.is(errc::bad_version);
  if (another_was_faster || opened.is(errc::no_node)) return look();
  give_up(opened.error());
}

// ---- the end --------------------------------------------------------------------------------------------------------

void enter_machine::give_up(const error& why) {
  blame(own_error(why));
  on_cancel();
}

void enter_machine::on_cancel() {
  waiting_ = false;
  if (is_in_) discard(own_->path);
  end();
}

std::string enter_machine::ready_path() const { return join_path(options_.path, ready_name); }

}  // namespace zkr::recipes
