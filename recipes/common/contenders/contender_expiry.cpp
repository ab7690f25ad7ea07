#include <algorithm>

#include "recipes/common/contenders/contender_machine.hpp"
#include "recipes/common/contenders/reservation_name.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/kit/conditions.hpp"

// How a blocked contender deletes a reservation that has reached its idle limit. recipes/mutex/PROTOCOL.md has the table.
//
// A waiter needs no wall clock. For the idle time before its own znode was created, it subtracts two server timestamps. For
// the time after that, it adds up its polling intervals in which the reservation has not changed. A wrong measurement is
// still safe: the server rejects the deletion if a lock under the reservation is held, or was taken since our read.
namespace zkr::recipes {

struct contender_machine::idle_reservation {
  /// A waiter polls the reservation this many times per idle limit. A watch would wake every waiter at each use.
  static constexpr int reads_per_limit = 10;

  std::string path;
  std::int64_t token = 0;
  duration limit{};
  std::int64_t joined = 0;  ///< The czxid of our znode.
  std::int64_t used = 0;    ///< The zxid of the last change that we have seen.
  duration idle{};          ///< A lower bound of the time since that change.
};

bool contender_machine::follow_reservation(std::string_view first) {
  const auto name = reservation_name::parse(first);
  if (!name || !name->idle_limit || std::exchange(followed_token_, name->token) == name->token) return false;
  if (settings_.if_blocked == wait_mode::try_once) enter(contender_state::expiring);
  const idle_reservation one{join_path(settings_.path, first), name->token, *name->idle_limit, own_->czxid};
  if (own_->ctime == 0) {  // The reply to a create has no timestamps on ClickHouse Keeper 25.
    ask_lasting(check_exists{own_->path}, [this, one](settled<stat_t> own) {
      if (own && follows(one)) own_->ctime = own->ctime;
    });
  }
  read_reservation(one);
  return true;
}

bool contender_machine::follows(const idle_reservation& one) const {
  return own_ && own_->czxid == one.joined && followed_token_ == one.token;
}

void contender_machine::read_reservation(const idle_reservation& one) {
  if (!follows(one)) return;
  ask_lasting(read_node{one.path}, [this, one](settled<node> found) {
    if (!follows(one)) return;
    found ? judge_reservation(one, *found) : on_expiry_step(one, &found.error());
  });
}

void contender_machine::judge_reservation(idle_reservation one, const node& found) {
  const auto& stat = found.stat;
  const auto used = std::max(stat.mzxid, stat.pzxid);
  // A holder that finishes normally deletes its child znode and writes to the reservation in one transaction. So if pzxid is
  // newer than mzxid, the last holder's session has ended, and we do not know when. We then write to the reservation, so that
  // its mtime starts the idle time. A local timer would not work for a try-lock, which leaves the queue immediately.
  bool needs_touch = stat.pzxid > stat.mzxid;
  if (std::exchange(one.used, used) != used) {
    const std::chrono::milliseconds before_us(used < one.joined ? own_->ctime - stat.mtime : 0);
    needs_touch = needs_touch || before_us < duration::zero();  // The servers' clock has gone back.
    one.idle = std::clamp<std::chrono::milliseconds>(before_us, {}, longest_idle_limit);
  }
  if (stat.num_children != 0) one.idle = {};
  if (stat.num_children != 0 || (!needs_touch && one.idle < one.limit)) {
    if (is_in(contender_state::expiring)) return decline();
    const auto pause = std::min(one.limit / idle_reservation::reads_per_limit, one.limit - one.idle);
    one.idle += pause;
    after(
        pause, [this, one] { read_reservation(one); }, lasting::session);
    return;
  }
  const auto then = [this, one, needs_touch, id = found.data](settled<reply_value> done) {
    if (done && !needs_touch) {
      report(own_error(errc::timed_out,
                       "ended the reservation of \"" + id + "\", which had been idle for its limit of " +
                           std::to_string(one.limit / std::chrono::seconds(1)) + "s; its work may be unfinished"));
    }
    if (follows(one)) on_expiry_step(one, done ? nullptr : &done.error());
  };
  auto write = needs_touch ? set_at(one.path, found.data, stat.version) : remove_at(one.path, stat.version);
  send_write(std::move(write),
             late_copy::accepted("It expects the version of an idle reservation, which the next step raises."), then,
             {}, lasting::session);
}

/// Handles the result of a write to the reservation, or a failed read of it. A waiter learns of a deletion from its watch.
void contender_machine::on_expiry_step(const idle_reservation& one, const error* problem) {
  const auto code = problem != nullptr ? problem->code() : errc::ok;
  const bool reads_again = code == errc::ok || code == errc::bad_version || code == errc::not_empty;
  if (!reads_again && code != errc::no_node && is_news("expiry")) {
    report(error(code, settings_.recipe, one.path,
                 "this client cannot delete the reservation when it is idle, which needs the READ and WRITE "
                 "permissions on it; another contender has to do that"));
  }
  if (is_in(contender_state::expiring)) return list();
  if (reads_again) read_reservation(one);
}

}  // namespace zkr::recipes
