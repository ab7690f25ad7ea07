#pragma once

#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <vector>

#include "client/core/accepted_work.hpp"
#include "client/core/call_queue.hpp"
#include "client/crash/crash_guard.hpp"
#include "client/lease/lease_keeper.hpp"
#include "client/session/ephemeral_budget.hpp"
#include "client/session/session_machine.hpp"
#include "client/session/stray_search.hpp"
#include "client/watch/root_audit.hpp"
#include "client/watch/watch_budget.hpp"
#include "client/watch/watch_table.hpp"
#include "core/spinning_mutex.hpp"
#include "zkrecipes/client_options.hpp"

namespace zkr::detail {

class gate;
class inner_call;
class pending_waits;
class question_call;
class relay;
class session_link;
class stat_call;

/// How long the client waits before it retries one of the requests that precede the use of a session.
inline constexpr duration pause_after_throttled_start = std::chrono::milliseconds(100);

/// Told of every change of the session, in order, on the inner strand.
struct session_listener {
  virtual ~session_listener() = default;
  virtual void on_session(const session_info& info, errc cause) = 0;
};

/// The client behind its handles: one session at a time over one transport, the calls that wait or are on their way, the
/// one-shot watches and the lease. All of it is guarded by one lock; nothing is called out with it held but the
/// schedulers and the strands' queues, which call nobody.
///
///   call: submit() -> queue -> pump() -> transport -> on_reply() -> deliver
class client_core : public std::enable_shared_from_this<client_core> {
 public:
  static result<std::shared_ptr<client_core>> create(client_options options, transport::factory make_transport);

  client_core(client_options options, transport::factory make_transport, std::string hosts, std::string chroot);
  client_core(const client_core&) = delete;
  client_core& operator=(const client_core&) = delete;
  ~client_core();

  /// Takes over the guard, and calls start() once `close_on_crash_delay` allows it. Call it instead of start().
  result<void> start_guarded(crash_guard guard);
  /// Asks for the first session.
  result<void> start();
  void submit(const std::shared_ptr<call>& one, const call_options& wait);
  /// Ends a call that has not ended yet.
  void abandon(const std::shared_ptr<call>& one, errc why);
  /// Ends everything; waits for the session's end on the server, `close_timeout` at most, where this thread may wait.
  void close() noexcept;
  /// The same without the wait, and for this session alone. @return what opens at the session's end; or nothing.
  /// If it returns a gate, it also calls `then` when the gate opens.
  std::shared_ptr<gate> begin_close(unique_function<void()> then = {}) noexcept;
  /// Like begin_close(), but recipes first get some time for their accepted work. Meanwhile the client counts as closed for
  /// the application.
  std::shared_ptr<gate> begin_orderly_close(unique_function<void()> then = {}) noexcept;
  /// Enforces the rule of client::~client(). Call it after close().
  void retire() noexcept;
  /// See detail::has_fallen_silent().
  [[nodiscard]] bool has_fallen_silent();
  /// Reports a problem to the observer, or on standard error if the client has none.
  void report_loudly(const error& problem) const;
  /// See recipes::keep_open().
  [[nodiscard]] std::shared_ptr<void> keep_open(unique_function<void()> hurry);

  [[nodiscard]] result<session_ticket> ticket() const;
  void adopt_session() noexcept;
  /// Whether recipes may use a session that was resumed.
  [[nodiscard]] bool session_adopted() const;
  result<void> set_servers(const std::string& hosts);
  /// The current server list, without the chroot.
  [[nodiscard]] std::string servers() const;
  void add_auth(const auth_entry& entry);
  void remove_auth(const auth_entry& entry);

  /// What subscriptions watch.
  [[nodiscard]] watch_budget& watched() noexcept { return watched_; }
  /// Lets go of the watches of a path whose owners are gone, here and on the server.
  void forget_watches(const std::string& path);
  /// Does the same for all paths, a little later, so that the requests delay no handoff.
  void forget_watches_later();
  /// One of the client's own requests has failed: it is repeated, or told, or ends the session.
  void on_inner_failure(const std::shared_ptr<inner_call>& one, const error& why);
  /// A piece of an earlier connection's watches is registered on this one.
  void on_watches_registered(std::uint64_t connection);
  /// The server has removed the recursive watch on `root`.
  void on_tree_left(const std::string& root, std::uint64_t connection);
  // The replies to the subclasses of stat_call.
  void on_looked(const stat_call& one);
  void on_watch_restored(const stat_call& one);
  void on_root_audited(const stat_call& one);
  void on_grant_read(const lease_keeper::znode_read& asked, const result<node>& found);

  /// A random UUID by which the client recognizes the names of its recipes' znodes (recipe_znodes).
  [[nodiscard]] std::string make_recipe_uuid();

  void take_grant(std::shared_ptr<grant_state> grant, std::shared_ptr<grant_watcher> who);
  void drop_grant(const grant_state& grant);
  /// See lease_premises::trust_servers().
  void trust_servers();
  void keep_warm(int change);
  void keep_reading(int change);
  [[nodiscard]] std::shared_ptr<lease_cell> lease_of(std::uint64_t generation) const;

  /// Registers a listener: it is told the current state first.
  ///
  /// @param keep  of which the listener is a part: lives until it is let go, or the listener has been told of the client's
  ///              end. From the same moment on: it may let itself go as soon as it has been told something.
  void listen(const std::shared_ptr<session_listener>& who, std::shared_ptr<void> keep = nullptr);
  void stop_listening(const session_listener* who);
  /// @return what was kept, so that it ends without the core's lock held.
  std::shared_ptr<void> let_go(const void* what);

  [[nodiscard]] session_info session() const;
  [[nodiscard]] bool closed() const;
  /// The highest zxid that a reply in the current session has shown.
  [[nodiscard]] std::int64_t last_zxid() const;
  /// The strand of an executor on this client; nullptr: the client's own.
  [[nodiscard]] std::shared_ptr<strand> strand_of(executor* where);
  /// The relay to strand_of(where).
  [[nodiscard]] executor& relay_to(executor* where);
  /// Returns null unless relay_to() has returned `where`.
  [[nodiscard]] std::shared_ptr<relay> as_relay(const executor* where) const;
  /// The library's own strand (deferred_work.hpp).
  [[nodiscard]] const std::shared_ptr<strand>& inner_strand() const noexcept { return inner_strand_; }
  [[nodiscard]] executor* inner_executor() const noexcept { return inner_executor_.get(); }
  /// Where the steps of users' compound operations are answered: likewise, but not from the reserve.
  /// They wait for room, as blocking calls do.
  [[nodiscard]] const std::shared_ptr<strand>& step_strand() const noexcept { return step_strand_; }
  [[nodiscard]] executor* step_executor() const noexcept { return step_executor_.get(); }
  [[nodiscard]] const client_options& options() const noexcept { return options_; }
  [[nodiscard]] zkr::runtime& runtime() const noexcept { return *options_.runtime; }
  [[nodiscard]] const std::string& chroot() const noexcept { return chroot_; }
  [[nodiscard]] zkr::observer& observer() const noexcept { return *options_.observer; }
  [[nodiscard]] std::size_t largest_request_bytes() const noexcept;
  /// Why the chroot could not be made, where that was asked for.
  [[nodiscard]] std::optional<error> chroot_problem() const;
  /// Why the last attempt to connect has failed; "": none has, since there was a connection.
  [[nodiscard]] std::string trouble() const;
  /// Why a client that was started with start_mode::wait has closed itself before its first connection, if it has.
  [[nodiscard]] std::optional<error> start_problem() const;
  /// What the transport of the current session can, or of the last one.
  [[nodiscard]] transport::capabilities what_it_can() const;
  [[nodiscard]] bool forked() const noexcept;
  /// Only the simulation tracks waits. It calls this before it returns the client.
  void track_waits(std::shared_ptr<pending_waits> in) noexcept { waits_ = std::move(in); }
  [[nodiscard]] pending_waits* tracked_waits() const noexcept { return waits_.get(); }

 private:
  friend class session_link;

  struct failure {
    std::string_view operation;
    duration latency;
    error why;
  };
  struct load {
    std::size_t in_flight = 0;
    std::size_t waiting = 0;
    bool operator==(const load&) const = default;
  };
  /// The ID of the `auth` requests in effects::credentials, which no call waits for.
  static constexpr std::uint64_t early_auth_id = ~std::uint64_t{0};
  /// What is to be done once the lock is released.
  struct effects {
    std::vector<std::shared_ptr<strand>> kicks;
    std::vector<std::shared_ptr<call>> direct;
    std::vector<session_info> sessions;
    std::shared_ptr<session_link> retire;
    std::vector<auth_entry> credentials;    ///< Without which a server may refuse to end it, or to answer `greeted`.
    unique_function<void()> retired;        ///< Once the server has answered, or is not waited for any more.
    std::shared_ptr<session_link> greeted;  ///< A new session whose chroot is to be looked for.
    std::shared_ptr<session_link> leave;    ///< Whose server is to be left for another.
    std::vector<std::shared_ptr<call>> dropped;  ///< They may take user code along.
    std::vector<waiting_watch> forgotten;        ///< And these.
    std::vector<failure> failures;               ///< For the observer, as the next is.
    std::optional<duration> lease_left;
    std::string_view unsupported;  ///< The name of a request type that the server has turned out to lack.
    bool pump = false;

    /// Whether nothing is to be done without the lock but to send.
    [[nodiscard]] bool only_pump() const noexcept {
      return kicks.empty() && direct.empty() && sessions.empty() && failures.empty() && !retire && !leave && !greeted &&
             !lease_left && unsupported.empty();
    }
  };
  struct listening {
    const session_listener* who;
    std::weak_ptr<session_listener> way;
  };
  /// A recursive watch on the current connection. It is kept until the server confirms its removal.
  struct tree_watch {
    bool requested = false;  ///< The last request that was sent for it is an addWatch.
    bool accepted = false;   ///< The server has set it, and no removal is queued.
    std::vector<std::shared_ptr<call>> listeners;
    root_audit audit;
    std::shared_ptr<call> audit_request;  ///< Queued or in flight.
  };
  class section;
  class delayed_close;

  // Reports of the transport, by way of its link.
  void on_session_event(const session_link& from, const transport::session_event& event);
  void record_session(const session_link& from, const transport::session_event& connected);
  void on_trouble(const session_link& from, std::string_view what);
  void on_open_failed(const session_link& from, const error& why);
  void on_watch_event(const session_link& from, const transport::watch_event& event);
  void on_reply(const session_link& from, std::uint64_t id, errc code, const wire::reply& body,
                const transport::reply_info& info);

  // With the lock held:
  void session_over(section& held, errc cause);
  void take_session_event(section& held, const transport::session_event& event);
  void go_on(duration after);
  [[nodiscard]] bool needs_chroot(const transport::session_event& event) const noexcept;
  void look_for_chroot(section& held, const transport::session_event& greeting);
  void on_chroot_looked_for(section& held, errc code);
  void look_for_chroot_later();
  void make_chroot();
  void on_chroot_made(const session_link* for_whom, const result<void>& outcome);
  void fail_pinned(section& held, errc code);
  void fail_all(section& held, errc code, watch_event_type event);
  void fail(section& held, const std::shared_ptr<call>& one, errc code);
  void finish(section& held, const std::shared_ptr<call>& one, error why);
  void deliver(section& held, const std::shared_ptr<call>& one);
  void announce(section& held, errc cause);
  void check_tick(duration timeout);
  void poll_keeper(effects& todo);
  void submit_auth(const auth_entry& entry);
  void rearm_watches();
  [[nodiscard]] bool is_of_use(const inner_call& one) const noexcept;
  void drop_unwanted_watches(section& held, const std::string& path);
  void keep_watch(section& held, call& of, errc code, const wire::reply& body, std::int64_t since);
  [[nodiscard]] transport::watch_mode watch_left_by(call& one);
  [[nodiscard]] bool has_tree_watch(std::string_view root) const;
  void on_sending_tree_watch(const std::string& root);
  void on_sending_tree_removal(const std::string& root);
  void restore_watch(const std::string& path, wire::opcode by);
  [[nodiscard]] errc on_tree_watched(section& held, const std::shared_ptr<call>& one);
  void on_tree_refused(section& held, const std::string& root);
  void leave_unwanted_tree(section& held, const std::string& root);
  void tell_trees(section& held, const transport::watch_event& event);
  static void tell_listeners(section& held, const tree_watch& tree, watch_event_type what, std::string_view path);
  void audit_root(const std::string& root, tree_watch& tree);
  void end_trees(section& held);
  void drop_trees(section& held);
  void tell(section& held, waiting_watch one, wire::event_type type, std::string_view path, time_point noticed);
  void tell_missed(section& held, const stat_call& one);
  [[nodiscard]] bool is_asked_for(const std::string& path, bool (*by)(const call&)) const;
  void go_on_looking();
  void arm_look();
  void look_after_watches();
  void arm_loss_timer();
  void on_alarm(alarm which, time_point at);
  void on_deadline(section& held);
  void retire_link(section& held);
  void clean_up_watches_later();
  void repeat_throttled();
  [[nodiscard]] bool has_to_send() const noexcept;
  [[nodiscard]] std::shared_ptr<call> next_to_send(std::vector<std::shared_ptr<call>>& dropped);
  void reject(const std::shared_ptr<call>& one, error why, std::unique_lock<spinning_mutex>& lock);
  // core_earlier_session.cpp
  void aim_at_earlier_session(transport::transport_options& how);
  void limit_attempt();
  [[nodiscard]] bool take_earlier_session_event(section& held, const transport::session_event& event);
  void end_attempt(section& held);
  // core_support.cpp
  [[nodiscard]] bool admit_supported(std::shared_ptr<call>& one, std::unique_lock<spinning_mutex>& lock);
  [[nodiscard]] static error unsupported_error(const call& one);
  bool learn_support(section& held, call& one, bool answered, errc code, const wire::reply& body,
                     const transport::reply_info& info);

  // core_ephemerals.cpp, with the lock held:
  [[nodiscard]] std::size_t ephemeral_limit() const noexcept;
  [[nodiscard]] bool admit_ephemerals(const std::shared_ptr<call>& one, std::unique_lock<spinning_mutex>& lock);
  void count_ephemerals(call& one, errc code, bool outcome_unknown, const wire::reply& body);
  void count_create(const call& by, const wire::create_request& create, const wire::create_reply* made);
  void name_ephemeral(std::string_view path);
  void count_deletion(const call& by, std::string_view path, errc code);
  void count_read(const call& one, errc code, const wire::reply& body);
  void continue_recount();
  void hold_queue_if_needed() noexcept { queue_.hold(ephemerals_.recounting() || strays_.needs_silence()); }
  // core_strays.cpp, with the lock held:
  void search_for_strays();
  void search_for_strays_later();
  void continue_stray_search();

  void drop_abandoned_watches();
  void probe_for_shutdown();
  // core_lifetime.cpp
  [[nodiscard]] std::shared_ptr<strand> make_strand(std::shared_ptr<executor> where, bool needs_threads) const;
  [[nodiscard]] bool is_own(const executor* where) const noexcept;
  [[nodiscard]] bool await_quiet(time_point deadline, bool on_loss_thread);
  /// How long a shutdown waits for something that does not respond.
  [[nodiscard]] duration shutdown_wait() const noexcept;

  // The receivers of question_call.
  void on_recount_answer(const question_call& one);
  void on_stray_answer(const question_call& one);

  void pump(std::unique_lock<spinning_mutex> from);
  void perform(effects& todo);
  void tell_load();
  void repeat_later(const std::shared_ptr<inner_call>& one);
  void log(log_level level, std::string_view line) const;

  std::shared_ptr<zkr::runtime> threads_;  ///< Keeps the threads running until retire(). Guarded by mutex_.
  client_options options_;
  const transport::factory make_transport_;
  const std::string chroot_;
  const unsigned process_;
  const bool observed_;  ///< An observer was given: what costs something is told.
  std::shared_ptr<executor> inner_executor_;
  std::shared_ptr<strand> inner_strand_;
  effects* todo_ = nullptr;  // guarded by mutex_: that of the current section
  std::shared_ptr<executor> step_executor_;
  std::shared_ptr<strand> step_strand_;
  std::shared_ptr<strand> own_strand_;  ///< Of handlers that were given no executor.

  crash_guard guard_;  ///< It does not change once the client has started.
  watch_budget watched_;
  accepted_work accepted_;
  std::shared_ptr<pending_waits> waits_;
  std::mutex changing_servers_;  ///< Taken before mutex_.

  std::mutex telling_;  ///< One on_load() after the other; taken before mutex_.
  load told_;           // guarded by telling_

  mutable spinning_mutex mutex_;
  // Everything below is guarded by mutex_.
  session_machine machine_;
  std::shared_ptr<gate> closing_;  ///< Set by an orderly close that has to wait. It opens at the end of the session.
  std::optional<transport::session_event> greeting_;  ///< Of a session that is not used before its chroot is there.
  std::optional<error> chroot_problem_;               ///< Why it could not be made.
  std::string trouble_;                               ///< Why the last attempt to connect has failed,
  std::string refusal_;                               ///< and why the servers, or we, refused the last session.
  std::optional<error> start_problem_;
  std::string hosts_;
  std::shared_ptr<session_link> link_;
  transport::capabilities can_;
  server_support support_;
  call_queue queue_;
  in_flight_table in_flight_;
  bool pumping_ = false;
  watch_table watches_;
  std::map<std::string, tree_watch, std::less<>> trees_;  ///< By their roots.
  /// Of the watches that are being registered again: which transactions the server has told them all of.
  struct registration {
    std::uint64_t generation = 0;
    std::int64_t since = 0;
    std::size_t unanswered = 0;  ///< In pieces.
  } registering_;
  std::deque<std::string> to_look_at_;
  std::size_t looking_ = 0;  ///< Looks under way.
  bool adopted_ = false;
  std::vector<auth_entry> auth_;
  std::int64_t last_zxid_ = 0;
  ephemeral_budget ephemerals_{ephemeral_limit(), chroot_.size()};
  bool creates_in_doubt_ = false;  ///< An ephemeral create whose reply was lost may still be applied.
  recipe_znodes recipe_znodes_;
  stray_search strays_{ephemerals_, recipe_znodes_};
  alarm_table alarms_;
  lease_keeper keeper_;
  std::map<executor*, std::shared_ptr<strand>> strands_;
  std::map<const strand*, std::shared_ptr<relay>> relays_;
  bool retired_ = false;
  std::atomic<time_point> silent_at_ = no_deadline;  ///< When the pending request of has_fallen_silent() is overdue.
  std::vector<listening> listeners_;
  std::map<const void*, std::shared_ptr<void>> kept_;
  std::deque<std::pair<time_point, std::shared_ptr<inner_call>>> throttled_;
};

}  // namespace zkr::detail
