#include "recipes/leader_election/candidate_machine.hpp"

#include <algorithm>

#include "recipes/common/contenders/lock_patterns.hpp"
#include "recipes/common/host_name.hpp"
#include "recipes/leader_election/election_queue.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::recipes {
namespace {

constexpr duration shortest_failback_retry = std::chrono::seconds(15);
constexpr duration longest_failback_retry = std::chrono::minutes(5);
/// A transaction deletes at most this many znodes, which keeps it far below the servers' limit for a request.
constexpr std::size_t most_overtaken = 256;

/// Returns a candidate's queue settings. A candidate with a priority has to see all candidates ahead of it, so it uses none
/// of the shortcuts that save a listing.
contender_settings candidate_settings(const leader_election_options& options, std::shared_ptr<local_queues> local) {
  auto queue = election_queue(options);
  queue.may_be_overtaken = true;
  if (options.priority) queue.marks_from.reset();
  if (!options.priority) queue.local = std::move(local);
  return queue;
}

/// Returns the key that represents an ID in the candidate's znode name. The key is derived from the host name if the ID is
/// empty, or is zkr's default ID HOST-PID. The PID is left out so that the key survives a restart.
std::string key_of_own(const std::string& id) {
  const auto host = this_host_name();
  return candidate_key(id.empty() || id == host + '-' + std::to_string(::getpid()) ? host : id);
}

}  // namespace

candidate_machine::candidate_machine(const leader_election_options& options, std::shared_ptr<local_queues> local,
                                     std::stop_token stopping)
    : contender_machine(candidate_settings(options, std::move(local))),
      key_(key_of_own(options.id)),
      priority_(options.priority),
      failback_after_(options.failback_after),
      stopping_(std::move(stopping)) {}

std::string candidate_machine::name_suffix() const {
  return ("id" + key_).append(overtaking_mark).append(priority_ ? ranked_suffix(*priority_) : latch_pattern);
}

void candidate_machine::begin() {
  is_kept_back_ = false;
  may_overtake_ = true;
  set_list_when_woken(false);
  if (!std::exchange(follows_request_, true)) {
    follow_request();
    read_flag();
  }
  contender_machine::begin();
}

void candidate_machine::on_session_over() {
  follows_request_ = watches_flag_ = false;
  flag_reads_ = 0;
  pause_.reset();
  request_.reset();
  stable_leader_.clear();
  contender_machine::on_session_over();
}

bool candidate_machine::is_own(const std::string& name) const { return own_ && node_name(own_->path) == name; }

// ---- the position in the queue --------------------------------------------------------------------------------------

void candidate_machine::find_position(const std::vector<contender>& turns) {
  const auto found = std::find_if(turns.begin(), turns.end(), [this](const auto& one) { return is_own(one.name); });
  if (found == turns.end()) return contender_machine::find_position(turns);
  const auto own = static_cast<std::size_t>(found - turns.begin());
  const bool is_asked = request_ && request_->stage == handoff_stage::asked && is_own(request_->successor);
  // A candidate overtakes regardless of priorities if the election is paused for its ID, or if it is a handoff's successor.
  const bool is_wanted = pause_ ? pause_->key == key_ : is_asked && turns.front().name == request_->leader;
  if (pause_ && own == 0 && !is_wanted) return wait_for_paused_id(turns, *pause_);
  // During a handoff, no candidate overtakes by priority, because it might overtake the successor.
  if (may_overtake_ && (is_wanted || !may_have_request_)) {
    if (const auto names = choose_overtaken(turns, own, is_wanted); !names.empty())
      return overtake(turns.front().name, names);
  }
  if (is_asked && own == 1 && turns.front().name == request_->leader) advance_request(handoff_stage::ready);
  if (failback_after_ && own != 0) consider_failback(turns, own);
  is_kept_back_ = own != 0 && std::any_of(turns.begin() + (pause_ ? 0 : 1), found,
                                          [this](const contender& one) { return outranks(one); });
  // In two cases, we list the queue again when our predecessor leaves, because we may then be able to move up. Either a
  // candidate with a lower priority is ahead of us, and we could not overtake it yet. Or we are a handoff's successor, and
  // wait for candidates of release 0.8.0 to make way.
  set_list_when_woken(is_kept_back_ || (is_asked && own > 1));
  contender_machine::find_position(turns);
}

bool candidate_machine::outranks(const contender& other) const {
  const auto priority = priority_ ? priority_in(other.name) : std::nullopt;
  return priority && priority < priority_;
}

/// Returns the names of the waiting candidates that are ahead of us, but belong behind us.
std::vector<std::string> candidate_machine::choose_overtaken(const std::vector<contender>& turns, std::size_t own,
                                                             bool is_wanted) const {
  // Never overtake a znode that has the same UUID as the first znode. A retried create can leave one candidate with two
  // znodes, and that candidate may be leading with the later one.
  const auto first_uuid = turns.front().name.substr(0, zkr::detail::contender_label_at);
  std::vector<std::string> names;
  for (auto at = own; at-- > (pause_ ? 0U : 1U) && names.size() < most_overtaken;) {
    const auto& name = turns[at].name;
    if (pause_ && key_in(name) == pause_->key) continue;
    if (!pause_ && (name == chosen_ || name.starts_with(first_uuid))) break;
    // Stop at a candidate without a priority. If we deleted those ahead of it, that candidate would move up instead of us.
    if (!is_wanted && (!priority_ || !priority_in(name))) break;
    if (may_be_overtaken(name) && (is_wanted || outranks(turns[at]))) names.push_back(name);
  }
  return names;
}

/// Overtakes waiting candidates by deleting their znodes. Those candidates then rejoin at the back. None of them may have
/// become the leader meanwhile. So the transaction checks that the `first` znode, or the pause, still exists.
void candidate_machine::overtake(const std::string& first, const std::vector<std::string>& names) {
  ZKRECIPES_EXPECT(own_.has_value());
  transaction writes;
  writes.check(own_->path, any_version);
  writes.check(join_path(path(), pause_ ? pause_flag : first), any_version);
  if (pause_) writes.check(join_path(path(), pause_->name()), any_version);
  for (const auto& name : names) writes.remove(join_path(path(), name));
  const auto on_written = [this](settled<committed> done) {
    may_overtake_ = done || done.is(errc::no_node);
    if (!may_overtake_) {
      report(own_error(done.error().code(),
                       "this candidate keeps its place in the queue, because it cannot overtake the ones ahead of it; "
                       "that needs the READ permission on its own znode and on the leader's"));
    }
    list();
  };
  enter(contender_state::listing);
  send_write(commit{std::move(writes)}, late_copy::use_new_name(join_path(path(), names.front())), on_written);
}

void candidate_machine::on_grant_given() {
  answer_as_leader();
  end_pause_if_resumed();
}

// ---- handoff requests -----------------------------------------------------------------------------------------------

void candidate_machine::follow_request() {
  may_have_request_ = true;
  ask_lasting(check_exists{handoff_path(path()), true}, &candidate_machine::on_request_stat,
              &candidate_machine::follow_request);
}

void candidate_machine::on_request_stat(settled<stat_t> found) {
  if (found) return ask_lasting(read_node{handoff_path(path())}, &candidate_machine::on_request);
  forget_request();
  // A rejected request sets no watch.
  if (!found.is(errc::no_node)) after(look_again_after, &candidate_machine::follow_request, lasting::session);
}

void candidate_machine::on_request(settled<node> found) {
  request_ = found ? handoff_request::parse(found->data) : std::nullopt;
  if (!request_) return forget_request();
  may_have_request_ = true;
  request_version_ = found->stat.version;
  if (request_->stage == handoff_stage::accepted) chosen_ = request_->successor;
  if (request_->stage == handoff_stage::asked && is_own(request_->successor)) list_if_waiting();
  answer_as_leader();
}

void candidate_machine::forget_request() {
  request_.reset();
  may_have_request_ = false;
  if (is_kept_back_) list_if_waiting();
}

void candidate_machine::answer_as_leader() {
  if (!request_ || !holds_grant() || request_->stage >= handoff_stage::leading) return;
  if (!is_own(request_->leader) && !is_own(request_->successor)) return;
  if (!yields_for_.empty()) {
    if (request_->uuid != yields_for_) advance_request(handoff_stage::busy);
    return;
  }
  if (is_own(request_->successor)) return advance_request(handoff_stage::leading);
  if (request_->stage == handoff_stage::ready && !pause_) return advance_request(handoff_stage::accepted);
  if (request_->stage == handoff_stage::accepted) yield_for(request_->uuid);
}

void candidate_machine::yield_for(const std::string& request) {
  if (!yields_for_.empty() || !holds_grant()) return;
  yields_for_ = request;
  act(emit_action{.what = emit_notice, .number = notice_yield});
}

/// Writes the next stage into the handoff request. Normally our watch on the request reports the new stage. The watch misses
/// it if the requester withdraws the request first.
void candidate_machine::advance_request(handoff_stage to) {
  ZKRECIPES_EXPECT(request_.has_value());
  auto next = *request_;
  next.stage = to;
  transaction writes;
  writes.check(handoff_guard_path(path(), next.uuid), any_version)
      .check(join_path(path(), next.successor), any_version)
      .set(handoff_path(path()), next.text(), request_version_);
  const auto on_written = [this, to, request = next.uuid](settled<committed> written) {
    if (written && to == handoff_stage::accepted) yield_for(request);
    if (written.is(errc::no_auth)) {
      report(error(errc::no_auth, "hand_off", handoff_path(path()),
                   "this candidate cannot answer a handoff request, because it has no WRITE permission on it"));
    }
  };
  send_write(commit{std::move(writes)},
             late_copy::accepted("The retry raises the version of the request, whose guard it checks."), on_written, {},
             lasting::session);
}

// ---- failback -------------------------------------------------------------------------------------------------------

void candidate_machine::consider_failback(const std::vector<contender>& turns, std::size_t own) {
  const auto& leader = turns.front().name;
  if (std::exchange(stable_leader_, leader) != leader) {
    retry_pause_ = {};
    reported_blocker_ = false;
    return restart_stable_period();
  }
  if (!is_stable_) return;
  const auto ahead = turns.begin() + static_cast<std::ptrdiff_t>(own);
  const auto is_rival = [this](const contender& one) { return priority_in(one.name) >= priority_; };
  if (request_ || pause_ || std::any_of(turns.begin(), ahead, is_rival)) return restart_stable_period();
  const auto blocker = std::find_if(turns.begin(), ahead, [](const contender& one) { return !priority_in(one.name); });
  if (blocker != ahead) {
    if (!std::exchange(reported_blocker_, true)) {
      report(error(errc::unsupported, "hand_off", join_path(path(), blocker->name),
                   "cannot fail back, because this candidate is ahead in the queue and has no priority"));
    }
    return restart_stable_period();
  }
  // Back off between attempts, because each attempt blocks other handoffs while it lasts.
  retry_pause_ = std::clamp<duration>(2 * retry_pause_, shortest_failback_retry, longest_failback_retry);
  restart_stable_period();
  const handoff_request wanted{.uuid = {}, .leader = leader, .successor = ahead->name};
  act(emit_action{.what = emit_notice, .text = wanted.text(), .number = notice_failback});
}

void candidate_machine::restart_stable_period() {
  is_stable_ = false;
  stop(stable_timer_);
  const auto stable = [this] {
    is_stable_ = true;
    list_if_waiting();
  };
  stable_timer_ = after(std::max(retry_pause_, failback_after_.value_or(duration::max())), stable, lasting::session);
}

void candidate_machine::on_reconnected() {
  read_flag();
  contender_machine::on_reconnected();
  if (!stable_leader_.empty()) restart_stable_period();
}

}  // namespace zkr::recipes
