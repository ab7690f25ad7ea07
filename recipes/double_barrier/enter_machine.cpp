#include "recipes/double_barrier/enter_machine.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "recipes/common/checksum.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/kit/conditions.hpp"

namespace zkr::recipes {
namespace {

constexpr std::size_t most_check_bytes = 900'000;  // of a request's 1 MiB; enough for about 8,000 members
constexpr std::size_t bytes_beside_path = 84;      // per check: the header, length, version and a member's name
constexpr std::string_view member_ending = "-member";
constexpr std::size_t id_digits = 16;

/// Returns the suffix that all znodes of one member share. For a name from another library, it returns the whole name.
std::string_view identity_in(std::string_view name) {
  const auto length = std::min(name.size(), id_digits + member_ending.size());
  return name.ends_with(member_ending) ? name.substr(name.size() - length) : name;
}

/// Whether member_name() has made this name. Such a znode is ephemeral.
bool has_identity(std::string_view name) { return identity_in(name).size() < name.size(); }

}  // namespace

std::string member_name(std::string_view uuid, std::string_view id) {
  return fmt::format("{}-{:0{}x}{}", uuid, checksum_of(id), id_digits, member_ending);
}

error persistent_child(const std::string& path) {
  return error(errc::data_inconsistency, "double_barrier", path,
               "this znode is persistent, but would count as a member; delete it, or use another path for the barrier");
}

enter_machine::enter_machine(double_barrier_options options, std::shared_ptr<member_node> own)
    : settled_machine("double_barrier", options.path), options_(std::move(options)), own_(std::move(own)) {}

void enter_machine::begin() {
  // The server may not have expired the previous session yet, and its znode would count as another member.
  if (!own_->path.empty()) discard(own_->path);
  own_->path = join_path(path(), member_name(uuid(), options_.id));
  create();
}

void enter_machine::create() {
  enter("joining");
  is_in_ = waiting_ = was_opened_ = false;
  look_again_ = true;
  create_once({own_->path, options_.id, {.mode = create_mode::ephemeral, .acl = options_.acl}},
              &enter_machine::on_created,
              directory_options{.mode = create_mode::container, .acl = options_.parent_acl});
  look_behind();
}

void enter_machine::on_created(settled<created> made) {
  if (made.is(errc::node_exists)) return begin();  // The name is unique, but that znode is not the one we asked for.
  is_in_ = made || made.error().outcome() == outcome::unknown;
  if (!made) return give_up(made.error());
  own_->stat = made->stat;
  go_on("looking");
}

// ---- waiting for the other members ----------------------------------------------------------------------------------

void enter_machine::look() {
  enter("looking");
  waiting_ = false;
  ask(check_exists{ready_path(), true}, &enter_machine::on_ready, &enter_machine::on_ready_change);
  ask_behind(list_children{path()}, &enter_machine::on_listed);
}

void enter_machine::look_behind() {
  ask_behind(check_exists{ready_path(), true}, &enter_machine::on_ready, &enter_machine::on_ready_change);
  ask_behind(list_children{path()}, &enter_machine::on_listed);
}

void enter_machine::on_ready(settled<stat_t> ready) {
  if (!ready && !ready.is(errc::no_node)) return give_up(ready.error());
  ready_ = ready ? std::optional(*ready) : std::nullopt;
  look_again_ = false;
}

/// If an event reports that `ready` was created or written, we may pass the barrier. That holds even if our next read does
/// not find `ready`, because Curator's members may delete it that quickly. After a disconnect the event proves nothing:
/// servers that were restored from a backup may have the `ready` of an earlier round.
void enter_machine::on_ready_change(watch_event_type what) {
  const bool was_written = what == watch_event_type::created || what == watch_event_type::data_changed;
  was_opened_ = was_opened_ || (was_written && !look_again_);
  on_change();
}

void enter_machine::on_change() {
  look_again_ = true;
  if (waiting_) look();
}

void enter_machine::on_listed(settled<child_list> children) {
  // If our znode was deleted, join again. We use a new name, because a restore from a backup may bring back the old znode.
  if (children.is(errc::no_node)) return begin();
  if (!children) return give_up(children.error());
  auto members = children->names;
  std::erase(members, ready_name);
  const auto own = std::find(members.begin(), members.end(), node_name(own_->path));
  if (own == members.end()) return begin();
  if (was_opened_ || (ready_ && ready_->mzxid > own_->stat.czxid)) return succeed();
  members.erase(own);
  const auto counted = one_per_id(members);
  if (counted.size() >= static_cast<std::size_t>(options_.member_count)) return examine(counted);
  report_same_id(members);
  if (ready_ && !members.empty()) return judge(members);
  wait();
}

/// Returns our own name, and one name for each other member ID. A member that has crashed and restarted has two znodes until
/// its old session expires, and must count only once.
std::vector<std::string> enter_machine::one_per_id(const std::vector<std::string>& others) const {
  const auto own = node_name(own_->path);
  std::vector<std::string> counted{std::string(own)};
  std::set seen{identity_in(own)};
  for (const auto& name : others) {
    if (seen.insert(identity_in(name)).second) counted.push_back(name);
  }
  return counted;
}

/// Reports another member that has our ID. Two live members with one ID would otherwise wait without an explanation.
void enter_machine::report_same_id(const std::vector<std::string>& others) {
  const auto is_ours = [own = identity_in(node_name(own_->path))](const std::string& name) {
    return identity_in(name) == own;
  };
  if (std::none_of(others.begin(), others.end(), is_ours) || std::exchange(has_reported_, true)) return;
  report(own_error(errc::node_exists,
                   "another member's znode has the same id, so the two count as one; unless this member has just "
                   "restarted, give each member its own id"));
}

/// Before we open the barrier, checks that the members from other libraries are ephemeral. A listing does not show that.
void enter_machine::examine(const std::vector<std::string>& members) {
  go_on("examining");
  unjudged_ = 0;
  const auto counted = std::make_shared<const std::vector<std::string>>(members);
  for (const auto& name : members) {
    if (has_identity(name)) continue;
    ++unjudged_;
    const auto child = join_path(path(), name);
    ask(check_exists{child}, [this, child, counted](settled<stat_t> found) {
      if (found.is(errc::no_node)) return look();
      if (!found) return give_up(found.error());
      if (found->ephemeral_owner == 0) return refuse_child(child);
      if (--unjudged_ == 0) open(*counted);
    });
  }
  if (unjudged_ == 0) open(members);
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

/// Checks whether an earlier round of the barrier is still in progress. It is called if `ready` is older than our znode, and
/// too few members are present to open the barrier.
void enter_machine::judge(const std::vector<std::string>& others) {
  go_on("judging");
  unjudged_ = others.size();
  for (const auto& name : others) {
    const auto child = join_path(path(), name);
    ask(check_exists{child}, [this, child](settled<stat_t> other) { on_other(child, other); });
  }
}

/// Handles the stat of another member. If that member's znode is older than the last write of `ready`, the member entered
/// with that `ready` and is still inside. The round is then still in progress, and we may enter too.
void enter_machine::on_other(const std::string& child, settled<stat_t> other) {
  if (other && other->ephemeral_owner == 0) return refuse_child(child);
  if (other && other->czxid < ready_->mzxid) return succeed();
  if (!other && !other.is(errc::no_node)) return give_up(other.error());
  if (--unjudged_ == 0) wait();
}

/// Opens the barrier by creating or rewriting `ready`, which makes `ready` newer than all members' znodes. The transaction
/// checks that enough of the listed members still exist. Otherwise, if some had left, the barrier could open for too few.
void enter_machine::open(const std::vector<std::string>& members) {
  go_on("opening");  // The watch stays, because another member may open the barrier and leave meanwhile.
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
  // A delayed copy of this transaction cannot open a later round, because it checks the unique names of this round's members.
  // Those members are gone before a later round's `ready` can have the expected version.
  send_write(commit{std::move(writes)}, late_copy::accepted("It fails once the members that it checks have left."),
             &enter_machine::on_opened, &enter_machine::look);
}

void enter_machine::on_opened(settled<committed> opened) {
  if (opened) return succeed();
  const bool another_was_faster = opened.is(errc::node_exists) || opened.is(errc::bad_version);
  if (another_was_faster || opened.is(errc::no_node)) return look();
  give_up(opened.error());
}

// ---- failing --------------------------------------------------------------------------------------------------------

void enter_machine::give_up(const error& why) {
  blame(own_error(why));
  on_cancel();
}

void enter_machine::refuse_child(const std::string& child) {
  blame(persistent_child(child));
  on_cancel();
}

void enter_machine::on_cancel() {
  waiting_ = false;
  if (is_in_) discard(own_->path);
  end();
}

std::string enter_machine::ready_path() const { return join_path(options_.path, ready_name); }

}  // namespace zkr::recipes
