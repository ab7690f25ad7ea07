#include "recipes/semaphore/semaphore_machine.hpp"

#include <algorithm>

#include "recipes/common/integer_in.hpp"
#include "recipes/semaphore/layout.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::recipes {
namespace {

constexpr std::string_view recipe_name = "semaphore";
constexpr std::string_view limit_prefix = "permits=";

// The states that a semaphore adds to queue_state.
constexpr std::string_view taking_leases = "taking";
constexpr std::string_view counting_leases = "counting";
constexpr std::string_view watching_leases = "watching";

queue_settings lock_queue(const semaphore_options& of, queue_patience patience, std::shared_ptr<local_queues> local) {
  return {.recipe = recipe_name,
          .path = semaphore_layout::locks_of(of.path),
          .id = of.id,
          .acl = of.acl,
          .parent_acl = of.parent_acl,
          .markers = {std::string(semaphore_machine::lock_marker)},
          .patience = patience,
          .temporary_path = of.temporary_path,
          .local = std::move(local)};
}

}  // namespace

std::optional<std::int32_t> semaphore_machine::permits_in(std::string_view name) {
  const auto at = name.find(limit_prefix);
  if (at == std::string_view::npos) return std::nullopt;
  name.remove_prefix(at + limit_prefix.size());
  return integer_in<std::int32_t>(name.substr(0, name.find('-')), 1, INT32_MAX);
}

semaphore_machine::semaphore_machine(const semaphore_options& options, std::int32_t count, queue_patience patience,
                                     std::shared_ptr<local_queues> local)
    : queue_machine(lock_queue(options, patience, std::move(local)), options.path),
      permits_(options.permits),
      count_(static_cast<std::size_t>(count)),
      directory_(semaphore_layout::leases_of(options.path)) {}

/// A try-lock does not wait for the internal lock, whose holder may be just another try-lock. It goes ahead if the
/// contenders before it could all have a permit too, and the listing of the leases then decides.
void semaphore_machine::find_position(const std::vector<contender>& queue) {
  if (own_ && settings().patience == queue_patience::once) {
    const auto is_own = [name = node_name(own_->path)](const contender& one) { return one.name == name; };
    const auto own = std::find_if(queue.begin(), queue.end(), is_own);
    const bool fits = (own - queue.begin()) + static_cast<std::ptrdiff_t>(count_) <= permits_;
    has_overtaken_ = fits && own != queue.begin();
    if (own != queue.end() && fits && !is_exhausted(own->sequence)) return on_turn();
  }
  queue_machine::find_position(queue);
}

/// The lock guards nothing but the line, so its node is enough. A list behind our leases shows all that are older.
void semaphore_machine::on_turn() {
  enter(taking_leases);
  keep_warm(true);
  give_leases_back();
  stems_.clear();
  listed_too_early_ = false;
  const auto marker = (std::string(limit_prefix) + std::to_string(permits_) + "-").append(lease_marker);
  for (std::size_t i = 0; i < count_; ++i) {
    const auto& stem = *stems_.insert(protected_name(uuid(), marker)).first;
    create_sequential(join_path(directory_, stem), &semaphore_machine::on_lease);
  }
  ask_behind(list_children{directory_}, [this](settled<child_list> children) {
    listed_too_early_ = leases_.size() < count_;  // one of them has to be sent again
    if (!listed_too_early_ && has_to_wait(children)) watch_leases();
  });
}

void semaphore_machine::on_lease(settled<created> made) {
  if (!made) return leave_with(made.error());
  leases_.emplace(made->path, made->stat.czxid);
  if (made->stat.ephemeral_owner != session_id()) return on_turn();
  const auto sequence = parse_sequence(node_name(made->path), lease_marker);
  if (sequence && is_exhausted(*sequence)) return leave_with(counter_exhausted(directory_));
  watch_counter(made->path, lease_marker);
  if (leases_.size() < count_) return;
  if (listed_too_early_) return list_leases();
  go_on(counting_leases);
}

void semaphore_machine::list_leases() {
  enter(counting_leases);
  ask(list_children{directory_}, [this](settled<child_list> children) {
    if (has_to_wait(children)) watch_leases();
  });
}

void semaphore_machine::watch_leases() {
  enter(watching_leases);
  const auto counted = [this](settled<child_list> children) { (void)has_to_wait(children); };
  ask(list_children{directory_, true}, counted, &semaphore_machine::list_leases);
}

/// The permits are ours where the last of our leases is among the first lowest_limit(). @return false where it has gone on.
bool semaphore_machine::has_to_wait(settled<child_list> children) {
  const auto place = children ? place_among(*children) : std::nullopt;
  const auto unnumbered = std::find_if(leases_.begin(), leases_.end(), [](const auto& one) {
    return !parse_sequence(node_name(one.first), lease_marker);
  });
  if (!children && !children.is(errc::no_node)) {
    leave_with(children.error());
  } else if (unnumbered != leases_.end()) {
    leave_with(error(errc::data_inconsistency, recipe_name, unnumbered->first,
                     "the server did not give the znode a sequence number"));
  } else if (!place) {
    on_turn();
  } else if (const auto limit = lowest_limit(*children); *place <= limit) {
    const auto& [last, czxid] = *std::max_element(leases_.begin(), leases_.end(),
                                                  [](const auto& a, const auto& b) { return a.second < b.second; });
    ask_for_grant({last, czxid, last, any_version});
  } else if (settings().patience == queue_patience::once) {
    // A contender that we have overtaken may be a try-lock too, whose leases are about to go.
    const auto sequence = parse_sequence(node_name(leases_.begin()->first), lease_marker).value_or(0);
    const auto blockers = static_cast<std::size_t>(*place - limit);
    const bool lists_again = has_overtaken_ && lease_tries_.allows_another(blockers, sequence);
    lists_again ? list_leases() : decline();
  } else {
    return true;
  }
  return false;
}

/// Of the last of our leases, from 1; unset where one of them is missing.
std::optional<std::int32_t> semaphore_machine::place_among(const child_list& children) {
  auto all = sort_contenders(children.names, {std::string(lease_marker)});
  auto before_or_ours = static_cast<std::int32_t>(all.unknown.size());  // whoever made them may count them too
  constexpr auto meaning = "the znode's name is not that of a lease; the znode uses up one permit and is not deleted";
  for (auto& one : no_leases_.news(std::move(all.unknown), recipe_name, directory_, meaning)) report(std::move(one));

  std::optional<std::int32_t> place;
  std::size_t found = 0;
  for (const auto& one : all.ordered) {
    auto path = join_path(directory_, one.name);
    const bool known = leases_.contains(path);
    if (!known && stems_.contains(one.name.substr(0, one.name.rfind(lease_marker) + lease_marker.size()))) {
      discard(std::move(path));  // a lost create of ours came true after all
      continue;
    }
    ++before_or_ours;
    if (known && ++found == count_) place = before_or_ours;
  }
  return place;
}

/// Returns the lowest number of permits among our leases and the older ones, whose holders rely on their own numbers.
std::int32_t semaphore_machine::lowest_limit(const child_list& children) {
  std::int32_t newest = 0;
  for (const auto& one : leases_)
    newest = std::max(newest, parse_sequence(node_name(one.first), lease_marker).value_or(0));
  auto lowest = permits_;
  for (const auto& name : children.names) {
    const auto theirs = permits_in(name).value_or(permits_);
    if (theirs == permits_ || !sequence_before(parse_sequence(name, lease_marker).value_or(newest), newest)) continue;
    lowest = std::min(lowest, theirs);
    const auto both =
        "this process uses " + std::to_string(permits_) + ", but another one uses " + std::to_string(theirs);
    if (!is_news(both)) continue;
    report(own_error(errc::invalid_argument,
                     "permits: " + both + "; the lower number applies until all use the same one"));
  }
  return lowest;
}

/// No watch reports the leases that a restore has removed.
void semaphore_machine::on_reconnected() {
  if (is_in(watching_leases)) return list_leases();
  queue_machine::on_reconnected();
}

void semaphore_machine::check_turn() {
  ask_lasting(list_children{directory_}, [this](settled<child_list> children) {
    if (!children || !has_turn()) return;
    const auto all = sort_contenders(children->names, {std::string(lease_marker)}).ordered;
    const auto is_ours = [this](const contender& one) { return leases_.contains(join_path(directory_, one.name)); };
    const auto place = all.rend() - std::find_if(all.rbegin(), all.rend(), is_ours);
    if (place > lowest_limit(*children)) lose_turn();
  });
}

/// The lock goes to the next in line.
void semaphore_machine::on_grant_given() {
  discard(std::exchange(own_, std::nullopt)->path);
  keep_warm(false);
}

void semaphore_machine::on_grant_ended() { is_over() ? leave() : on_turn(); }

void semaphore_machine::withdraw() {
  give_leases_back();
  queue_machine::withdraw();
}

void semaphore_machine::give_leases_back() {
  for (const auto& [path, czxid] : std::exchange(leases_, {})) give_back(path);
}

}  // namespace zkr::recipes
