#pragma once

#include <deque>
#include <memory>
#include <vector>

#include "client/calls/effects.hpp"
#include "client/calls/reply.hpp"
#include "client/lease/grant_state.hpp"
#include "client/lease/heartbeat_schedule.hpp"
#include "client/lease/lease.hpp"
#include "client/lease/lease_premises.hpp"
#include "client/lease/lease_proof.hpp"
#include "client/lease/stall_rule.hpp"
#include "core/indexed_list.hpp"
#include "transport/transport.hpp"

namespace zkr::detail {

/// The recipe's side of a grant.
struct grant_watcher {
  virtual ~grant_watcher() = default;
  virtual void on_given() = 0;                  ///< Among the client's inner work.
  virtual void on_ended(const error& why) = 0;  ///< On the scheduler's thread.
  /// Takes the place of on_ended() if the settings allow no lease, so that asking again would not help.
  virtual void on_refused(const error& why) { on_ended(why); }
};

/// The part of the core that owns the session's lease and its grants. It sends the heartbeats, gives a grant once the lease is
/// certain, and ends the grant when the lease runs out or its znode fails a check.
class lease_keeper {
 public:
  struct settings {
    std::optional<duration> tick_time;
    std::optional<duration> margin;
    std::optional<duration> warn_before;
  };

  static constexpr std::string_view lapsed_message = "the lease expired before it could be renewed";

  lease_keeper(effects& out, const settings& rules) : out_(out), rules_(rules) {}

  // What the core reports.
  void session_began(const transport::session_event& event);
  void reattached(const transport::session_event& event);
  void disconnected();
  void on_loss_alarm();
  void session_over(const error& why);
  /// Returns how much of the lease was left, if the reply has extended it for a holder.
  std::optional<duration> on_reply(const call& one, const call_reply& reply, lease_proof proof);
  void acked(const transport::reply_info& info, bool transaction);
  /// The server is sending a reply. If the heartbeat has to wait for that reply, the server is not stalled.
  void on_receiving(const transport::reply_info& info) noexcept {
    if (info.submitted <= beat_sent_) stall_.heard(info.received);
  }

  /// Whether the transport can go to another server by itself; until then it cannot.
  void can_leave_server(bool can) noexcept { can_leave_ = can; }
  /// Until when a new connection can save the grants. The time is in the past if there are none.
  [[nodiscard]] time_point reconnect_by() const noexcept {
    return can_leave_ && given() != 0 ? valid_until() : time_point::min();
  }

  // What recipes want.
  /// Adds a grant: the keeper notifies `who` when it gives or ends the grant.
  void take(std::shared_ptr<grant_state> grant, std::shared_ptr<grant_watcher> who);
  /// Forgets a grant that its recipe has released or given up.
  void drop(const grant_state& grant);
  /// A contender is near the front (+1), or not any more (-1).
  void keep_warm(int change);
  /// An exclusive recipe object exists (+1), or not any more (-1): a read every T/4 keeps the lease's chain short.
  void keep_reading(int change, int contenders = 0);

  /// True while take_request() can have nothing.
  [[nodiscard]] bool idle() const noexcept { return holders_.empty() && beats_.is_idle(); }
  [[nodiscard]] bool holds() const noexcept { return !holders_.empty(); }
  [[nodiscard]] time_point valid_until() const noexcept { return cell_->valid_until.load(); }
  [[nodiscard]] const std::shared_ptr<lease_cell>& cell() const noexcept { return cell_; }

  /// True where the server is to be left for another now, because it does not answer a heartbeat, or a handshake while a
  /// lease runs out; it counts as left.
  [[nodiscard]] bool take_leave();

  /// Returns the session timeout for which the core must now call probe_tick(), if any.
  [[nodiscard]] std::optional<duration> take_probe();
  void probed(duration timeout, const tick_verdict& verdict);
  /// Returns why the settings allow no lease at present, or an empty string. Given grants must run out first, because they may
  /// rest on the znode of a contender, such as a queue's worker.
  [[nodiscard]] std::string refusal() const {
    return connected_ && given() == 0 ? premises_.refusal(lease_, out_.now()) : "";
  }
  void trust_servers() noexcept { premises_.trust_servers(); }

  /// The core calls this after every event while it is connected.
  void send_due_requests();
  struct heartbeat {
    bool read = false;         ///< A local read instead of a transaction.
    transaction checks;        ///< Heartbeat: what holds while the grants do.
    std::uint64_t number = 0;  ///< To be given back to heartbeat_done().
  };
  /// The request that is due now, if any; it counts as sent.
  [[nodiscard]] std::optional<heartbeat> take_request();
  /// `problem` names the check that failed, where one did. `info` of connection 0: there was no answer, or one that proves
  /// nothing. Then the heartbeat is repeated soon.
  void heartbeat_done(std::uint64_t number, const error* problem, const transport::reply_info& info);

 private:
  /// A read of the znode that a grant rests on, after a heartbeat has failed to verify it.
  struct znode_read {
    std::shared_ptr<grant_state> grant;
    std::string path;
    time_point beat_submitted;  ///< The read shows every write before this time, because it follows that heartbeat.
  };
  struct holder {
    /// How far the current round of checks has come with this grant.
    enum class stage : std::uint8_t { passed, due, reading };

    std::shared_ptr<grant_state> grant;
    std::shared_ptr<grant_watcher> who;
    bool given = false;
    bool warned = false;
    time_point put_off = time_point::max();  ///< A lease beyond this time is long enough to give it.
    stage check = stage::passed;
    time_point verified = time_point::min();  ///< When the grant was given, or its znode last known to be intact.
  };

  [[nodiscard]] lease::settings rules_for(duration timeout) const noexcept;
  [[nodiscard]] duration warn_before() const noexcept;
  /// A renewal that begins with this much of the lease left has time to finish before the warning.
  [[nodiscard]] duration renew_before() const noexcept { return warn_before() + lease_.timeout() / 64; }
  [[nodiscard]] bool wants_lease() const noexcept { return holds() || premises_.has_contenders(); }
  void lease_may_have_grown();
  [[nodiscard]] bool is_long_enough(holder& one, time_point now) const noexcept;
  /// The holder is notified at once. Its recipe, which deletes the znode, is notified at `clean_up_at`.
  void end(holder& one, const error& why, time_point clean_up_at = time_point::min());
  void refuse_unsound_settings(time_point now);
  void end_lapsed(time_point now);
  void remove(const holder& one);
  [[nodiscard]] std::size_t given() const noexcept { return holders_.size() - waiting_.size(); }
  void forget_beat();
  time_point plan();
  [[nodiscard]] time_point leave_at() const noexcept;
  void watch_server();
  void arm_loss();

  // lease_checks.cpp
  void add_checks(transaction& checks);
  void checks_unanswered();
  [[nodiscard]] bool checks_answered(const error* problem, time_point submitted);
  void note_verified();
  void send_reads();
  void read_done(const znode_read& asked, const result<node>& found);
  void read_instead(std::vector<std::shared_ptr<grant_state>> grants, time_point submitted);
  void revoke(const grant_state& grant, bool znode_is_gone, std::string_view reason);

  effects& out_;
  const settings rules_;

  lease lease_;
  lease_premises premises_{rules_.tick_time};
  std::shared_ptr<lease_cell> cell_ = std::make_shared<lease_cell>();
  // A worker can hold thousands of grants, so taking or dropping one must not visit the others.
  indexed_list<const grant_state*, holder> holders_;
  std::vector<holder*> waiting_;  ///< The holders whose grant is not given yet.
  std::size_t warned_ = 0;        ///< The number of holders that have been warned.
  bool connected_ = false;
  heartbeat_schedule beats_;

  std::vector<std::shared_ptr<grant_state>> checked_;  ///< The grants that the outstanding heartbeat checks, in order.
  time_point round_began_ = time_point::min();
  time_point all_verified_ = time_point::min();  ///< No given grant has an earlier `verified`.
  std::deque<znode_read> to_read_;
  std::size_t reads_in_flight_ = 0;

  bool can_leave_ = false;
  stall_rule stall_;
  time_point beat_sent_ = no_deadline;  ///< When the first transaction was sent that has no answer; no_deadline: none.
};

}  // namespace zkr::detail
