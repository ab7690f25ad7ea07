#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <vector>

#include "client/dispatch/alarm_table.hpp"
#include "client/lease/grant_state.hpp"
#include "client/lease/lease.hpp"
#include "client/lease/lease_premises.hpp"
#include "client/lease/stall_rule.hpp"
#include "core/indexed_list.hpp"
#include "transport/transport.hpp"

namespace zkr::detail {

/// Who is told what becomes of a grant.
struct grant_watcher {
  virtual ~grant_watcher() = default;
  virtual void on_given() = 0;                  ///< Among the client's inner work.
  virtual void on_ended(const error& why) = 0;  ///< On the scheduler's thread.
  /// Takes the place of on_ended() if the settings allow no lease, so that asking again would not help.
  virtual void on_refused(const error& why) { on_ended(why); }
};

/// Keeps the lease of a client's session warm and its grants honest: sends the heartbeats, hands out grants once the
/// lease is certain, ends them when it runs out. Part of the client core and guarded by its lock: every function is called
/// with it, calls nobody but the schedulers, and asks the core for requests through take_request().
class lease_keeper {
 public:
  struct settings {
    std::optional<duration> tick_time;
    std::optional<duration> follower_timeout;
    std::optional<duration> margin;
    std::optional<duration> warn_before;
  };

  /// Has work done as soon as the lock is released, among the client's inner work.
  using soon = std::function<void(unique_function<void()>)>;

  lease_keeper(settings rules, scheduler& clock, scheduler& loss_clock, alarm_table& alarms, soon inner_work)
      : rules_(rules), clock_(clock), loss_clock_(loss_clock), alarms_(alarms), inner_work_(std::move(inner_work)) {}

  // What the core reports.
  void session_began(const transport::session_event& event);
  void reattached(const transport::session_event& event);
  void disconnected();
  void on_loss_alarm();
  void session_over(const error& why);
  void acked(const transport::reply_info& info, bool transaction);

  /// Whether the transport can go to another server by itself; until then it cannot.
  void can_leave_server(bool can) noexcept { can_leave_ = can; }

  // What recipes want.
  /// Adds a grant: `who` is told when it is given, or that it ended. Only for a node of the current session.
  void take(std::shared_ptr<grant_state> grant, std::shared_ptr<grant_watcher> who);
  /// A grant that was released or given up; nobody is told.
  void drop(const grant_state& grant);
  /// A contender is near the front (+1), or not any more (-1).
  void keep_warm(int change);
  /// An exclusive recipe object exists (+1), or not any more (-1): a read every T/4 keeps the lease's chain short.
  void keep_reading(int change);

  /// True while take_request() can have nothing.
  [[nodiscard]] bool idle() const noexcept {
    return holders_.empty() && warm_ == 0 && reading_ == 0 && active_until_ == time_point::min();
  }
  [[nodiscard]] bool holds() const noexcept { return !holders_.empty(); }
  [[nodiscard]] time_point valid_until() const noexcept { return cell_->valid_until.load(); }
  [[nodiscard]] const std::shared_ptr<lease_cell>& cell() const noexcept { return cell_; }

  /// True where the server is to be left for another now, because it does not answer a heartbeat, or a handshake while a
  /// lease runs out; it counts as left.
  [[nodiscard]] bool take_leave();

  /// Returns the session timeout for which the core must now call probe_tick(), if any.
  [[nodiscard]] std::optional<duration> take_probe();
  void probed(duration timeout, const tick_verdict& verdict);
  void trust_servers() noexcept { premises_.trust_servers(); }

  // What the core has to send.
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

  /// A read of the znode that a grant rests on, after a heartbeat has failed to verify it.
  struct znode_read {
    std::shared_ptr<grant_state> grant;
    std::string path;
  };
  /// The next read to send, if any. Each must be answered by one call of read_done().
  [[nodiscard]] std::optional<znode_read> take_read();
  void read_done(const znode_read& asked, const result<node>& found);

 private:
  struct holder {
    /// How far the current round of checks has come with this grant.
    enum class stage : std::uint8_t { passed, due, reading };

    std::shared_ptr<grant_state> grant;
    std::shared_ptr<grant_watcher> who;
    bool given = false;
    bool warned = false;
    time_point put_off = time_point::max();  ///< A lease beyond this time is long enough to give it.
    stage check = stage::passed;
  };

  [[nodiscard]] lease::settings rules_for(duration timeout) const noexcept;
  [[nodiscard]] duration warn_before() const noexcept;
  /// A renewal that begins with this much of the lease left has time to finish before the warning.
  [[nodiscard]] duration comfortable() const noexcept { return warn_before() + lease_.timeout() / 64; }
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
  [[nodiscard]] time_point leave_at(time_point now) const noexcept;
  void watch_server();
  void arm_loss();

  // lease_checks.cpp
  void add_checks(transaction& checks);
  void checks_unanswered();
  void checks_answered(const error* problem);
  void read_instead(std::vector<std::shared_ptr<grant_state>> grants);
  void revoke(const grant_state& grant, bool znode_is_gone, std::string_view reason);

  const settings rules_;
  scheduler& clock_;
  scheduler& loss_clock_;
  alarm_table& alarms_;
  const soon inner_work_;

  lease lease_;
  lease_premises premises_{rules_.tick_time};
  std::shared_ptr<lease_cell> cell_ = std::make_shared<lease_cell>();
  // A worker can hold thousands of grants, so taking or dropping one must not visit the others.
  indexed_list<const grant_state*, holder> holders_;
  std::vector<holder*> waiting_;  ///< The holders whose grant is not given yet.
  std::size_t warned_ = 0;        ///< The number of holders that have been warned.
  bool connected_ = false;
  int warm_ = 0;
  int reading_ = 0;
  time_point active_until_ = time_point::min();  ///< Heartbeats go on until then after the last exclusive activity.

  std::uint64_t beats_ = 0;  ///< Number of the last heartbeat or read that was sent.
  bool outstanding_ = false;
  std::vector<std::shared_ptr<grant_state>> checked_;  ///< The grants that the outstanding heartbeat checks, in order.
  time_point round_began_ = time_point::min();
  std::deque<znode_read> to_read_;
  std::size_t reads_in_flight_ = 0;
  time_point last_beat_acked_ = time_point::min();
  time_point last_request_acked_ = time_point::min();
  bool again_ = false;  ///< The round of checks is not complete, so the next heartbeat is sent at once.
  bool can_leave_ = false;
  stall_rule stall_;
  time_point beat_sent_ = no_deadline;  ///< When the first transaction was sent that has no answer; no_deadline: none.
  time_point repeat_at_ = no_deadline;  ///< When to repeat one that nobody has heard of.
  time_point lost_at_ = time_point::min();      ///< When the connection was lost,
  time_point tried_since_ = time_point::min();  ///< and since when the same server is tried.
};

}  // namespace zkr::detail
