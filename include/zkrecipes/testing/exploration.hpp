#pragma once

/// @file
/// Randomized fault testing of recipes in simulation.
///
/// An *exploration* runs several contenders under a random schedule of faults, checks every invariant after each event,
/// and shrinks a failing schedule to the steps that matter. This header is for advanced use, mainly to test custom
/// recipes. See docs/recipes/own_recipe.md.

#include <array>
#include <bitset>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "zkrecipes/client.hpp"
#include "zkrecipes/grant.hpp"
#include "zkrecipes/testing/exploration_bounds.hpp"
#include "zkrecipes/testing/simulation.hpp"
#include "zkrecipes/testing/transitions.hpp"

namespace zkr::testing {

/// The kind of a grant.
enum class grant_mode : std::uint8_t {
  exclusive,  ///< The grant has a single holder.
  shared      ///< Several readers can hold the grant together.
};

class exploration_work;
struct exploration_schedule;
enum class step_kind : std::uint8_t;

/// Describes the recipe under test. Set `acquire` for a recipe that hands out grants, or `work` for any other recipe.
struct exploration_subject {
  std::string name;  ///< A one-word name for reports and the command line.
  /// Starts one acquisition on `client` for the contender `id`. It must call `done` exactly once.
  std::function<void(const operations& client, const std::string& id, handler<grant> done, call_options wait)> acquire =
      {};
  /// The path prefixes of the recipe's znodes. No such znode may remain after all contenders are closed.
  std::vector<std::string> own_nodes = {};
  /// Optionally subscribes to the current holder. It must report the holder's fencing token, or 0 if there is none, at
  /// the start and after every change.
  std::function<subscription(const operations& client, std::function<void(std::int64_t)> report)> observe = {};
  /// Optionally starts the acquisition of a shared grant. If it is empty, all grants are exclusive.
  decltype(acquire) acquire_shared = {};
  /// Maximum number of clients that may watch one znode in a steady state without faults, or 0 for no limit. It detects
  /// the herd effect. A queue needs one for the successor, and one more if it has observers.
  std::size_t most_watchers = 0;
  /// How many grants may be held at once. If it is greater than 1, the order of fencing tokens is not checked.
  std::size_t permits = 1;
  /// Creates the workload for one run of a recipe that hands out no grants. See exploration_work.
  std::function<std::unique_ptr<exploration_work>(const simulation& world, const exploration_schedule& in)> work = {};
  /// If true, the session of a crashed contender ends at once, as with client_options::close_on_crash.
  bool closes_on_crash = false;
  /// The rare events that the recipe is expected to survive. Pass them as schedule_limits::rare_events.
  std::vector<step_kind> rare_events = {};
  /// The top-level znodes that hold all of the recipe's data, for step_kind::delete_tree and step_kind::age_versions.
  std::vector<std::string> trees = {};
  /// Optionally starts an operation that changes the data of a grant's znode, for step_kind::rewrite.
  std::function<void(const operations& client, grant& held)> rewrite = {};
  /// If true, `only_while` compares a version that repeats after step_kind::delete_tree, so it does not stop the late write of
  /// a grant from before that event.
  bool condition_repeats = false;
};

/// Whether the faults of a schedule respect the assumptions in docs/recipes/promises.md.
enum class regime : std::uint8_t {
  /// The assumptions hold, so two simultaneous holders are a violation.
  inside,
  /// The assumptions may be broken. Overlapping holders are only counted, but all other invariants must hold.
  outside
};

/// The actions and faults in a schedule. A step that is not applicable when it is due does nothing, so any subset of a
/// schedule is also valid. For server faults, step::whom is a server.
enum class step_kind : std::uint8_t {
  /// The contender releases any grant and starts an acquisition, with a timeout of `span` unless that is 0.
  acquire,
  withdraw,  ///< The contender cancels its acquisition.
  release,   ///< The contender releases its grant.
  write,     ///< The contender writes with transaction::only_while() and its latest grant, even if that is lost.
  /// One of the spectator's subscriptions cancels the other from its handler. If that has already happened, a new
  /// subscription starts.
  cancel_watch,
  close,         ///< The contender closes its client, and opens a new one after `span`.
  cut,           ///< Fault: the contender has no network for `span`.
  drop,          ///< Fault: the contender's connections are closed.
  lose_request,  ///< Fault: after `count` requests, the next one is lost together with the connection.
  lose_reply,    ///< Fault: after `count` requests, the next reply is lost together with the connection.
  /// Fault: the contender's process is killed, and restarted after `span`. If `offset` is not 0, another process starts a
  /// session with that timeout meanwhile, and the restarted one resumes it.
  crash,
  pause,         ///< Fault: the contender's process is paused for `span`, as by SIGSTOP.
  strand,        ///< Fault: for `span`, all servers except the current leader refuse the contender.
  kill_server,   ///< Server fault: the server is killed, and restarted after `span`.
  stall_server,  ///< Server fault: the server is paused for `span`.
  /// Server fault: for `span`, the server is partitioned from the one `count` positions after it, or from the leader if
  /// `count` is 0.
  cut_servers,
  /// Server fault: for `span`, the server is partitioned from all other servers, but not from clients.
  isolate_server,
  lag_server,  ///< Server fault: for `span`, the server applies commits `count` milliseconds late.
  expire,      ///< Fault in regime::outside only: the server expires the contender's sessions early.
  wipe,        ///< Fault in regime::outside only: a standalone server restarts without any data.
  /// Rare event: an operator deletes exploration_subject::trees. If `count` is not 0, the operator then creates the
  /// first of them again, as an empty znode.
  delete_tree,
  /// Rare event: the servers take a snapshot, and return to it after `span`. See simulation::restore_snapshot().
  restore,
  /// Rare event: the contender's connections are closed, and for `span` its logins are interrupted (`count` is 0) or
  /// rejected. It needs simulation_options::users.
  fail_login,
  drop_replies,  ///< Rare event: for `span`, the contender's requests arrive, but no reply does.
  throttle,      ///< Rare event: after `count` requests, the server rejects the next one with `throttled`.
  /// Rare event: each persistent znode of exploration_subject::trees that has been rewritten gets the version that is
  /// `count` writes before -1. It stands for a long time, so it needs all clients to be closed.
  age_versions,
  rewrite,     ///< Rare event: the contender calls exploration_subject::rewrite for its grant.
  host_clock,  ///< Rare event: for `span`, the wall clock of the contender's host is a further step::offset ahead.
  /// Rare event: for `span`, the wall clock of the server with the number step::whom is a further step::offset ahead.
  server_clock,
  /// Rare event: for `span`, the first of exploration_subject::trees has a hard quota, with room for `count` more znodes.
  quota,
  /// Rare event: the contender loads a tree into a cache (`count` is 0), reads all its znodes at once (1), or writes as
  /// much data at once (2). The seed chooses the sizes. It needs simulation_options::bytes_per_second.
  load,
  /// Rare event: the contender's connection closes, and for `span`, its handshakes take `offset` longer. The servers process
  /// abandoned handshakes too.
  slow_handshakes,
  /// Rare event: the contender's connection closes. For `span`, DNS lookups take `offset` longer, and fail for all servers
  /// from number `count` on. If only the first of several names resolves, its server refuses the contender.
  dns_outage,
  /// Rare event: the contender's connection closes, server `count` gets a new address, and another ensemble inherits the
  /// old one. DNS is stale for `span`. It needs three servers.
  move_server,
  /// Rare event: for `span`, the link of the contender's server stalls towards the leader (`count` is 0), from the leader (1)
  /// or both ways (2), or the server is paused (3). Then handshakes overtake the leader's queue for `offset`.
  stall_follower,
  /// Rare event: after `count` writes, the contender's server stalls with the next one, until `span` has passed at the latest.
  /// The contender goes on at another server, and the write can be applied late. The seed chooses the details.
  hold_write,
};
/// The number of values of step_kind.
inline constexpr std::size_t step_kinds = 36;
/// Returns the name of a kind of step.
[[nodiscard]] std::string_view to_string(step_kind which) noexcept;
/// Returns true for a fault, and false for a contender's own action.
[[nodiscard]] bool is_fault(step_kind which) noexcept;
/// Returns true for a server fault.
[[nodiscard]] bool is_of_server(step_kind which) noexcept;
/// Returns true for a rare event, which draw_schedule() uses only if schedule_limits::rare_events names it.
[[nodiscard]] bool is_rare(step_kind which) noexcept;
/// Returns all kinds of rare events.
[[nodiscard]] std::vector<step_kind> all_rare_events();
/// Returns true if the step's effect lasts for its `span`.
[[nodiscard]] bool lasts(step_kind which) noexcept;

/// One action or fault in a schedule.
struct step {
  /// A value for `whom`: the contender that holds the grant at that time. If there is none, the step's position in the
  /// schedule selects one.
  static constexpr std::size_t holder = ~std::size_t{0};
  /// A value for `whom` in a server fault: the ZooKeeper leader at that time.
  static constexpr std::size_t leader = ~std::size_t{1};
  /// A value for `whom` in a server fault: the server of the current holder, or of another contender if there is no
  /// holder.
  static constexpr std::size_t home = ~std::size_t{2};

  duration at{};                        ///< The time since the start of the run.
  step_kind kind = step_kind::acquire;  ///< What happens.
  std::size_t whom = 0;   ///< The number of a contender or server, or one of `holder`, `leader` and `home`.
  duration span{};        ///< A duration, whose meaning depends on `kind`.
  std::size_t count = 0;  ///< A number, whose meaning depends on `kind`.
  grant_mode mode = grant_mode::exclusive;  ///< Which kind of grant to acquire, if the recipe has both.
  duration offset{};                        ///< A delay, or how far a wall clock steps (back if it is negative).

  /// Compares all members.
  friend bool operator==(const step&, const step&) = default;
};

/// One run of `zkr break`, by the same code as in the tool.
struct operator_break {
  duration at{};               ///< The time since the start of the run.
  std::size_t whom = 0;        ///< Which of the contenders that have a grant at that time, modulo their number.
  bool forced = false;         ///< Whether the operator passes `--lease` with the contenders' session timeout.
  bool ignored = false;        ///< Whether the mark is overwritten at once, so that the tool has to block the renewals.
  duration dies_after{};       ///< If it is not 0, the tool is killed after this time.
  std::size_t lost_reply = 0;  ///< If it is not 0, the reply to this request of the tool is lost, counting from 1.
};

/// All inputs of a run. The same schedule always produces the same history.
struct exploration_schedule {
  regime where = regime::inside;  ///< Whether the faults respect the documented assumptions.
  std::size_t contenders = 3;     ///< The number of contenders, from 1 to 26.
  /// The clients' session timeout.
  duration session_timeout = std::chrono::seconds(4);
  /// The servers, the network and the seed. The contenders log in as the first of its `users` and as its `super_user`.
  simulation_options world = {};
  /// Whether the first contender is also a spectator, which watches all writes through two subscriptions.
  bool spectator = false;
  /// The speed of each contender's clock. Contenders without an entry have the speed 1.
  std::vector<double> clock_rates = {};
  std::vector<step> steps = {};  ///< The steps, sorted by time.
  /// The `maxSessionTimeout` of each server of an ensemble. A server without an entry, or with 0, allows 20 ticks.
  std::vector<duration> longest_sessions = {};
  /// What an operator does during the steps, sorted by time. It applies only to recipes that hand out grants.
  std::vector<operator_break> breaks = {};
  /// The options of every client, except for its session timeout and its observer.
  client_options clients = {};
};

/// Fixes properties of a random schedule. A value of 0 lets draw_schedule() choose.
struct schedule_limits {
  std::size_t contenders = 0;  ///< The number of contenders.
  std::size_t servers = 0;     ///< The number of servers.
  std::size_t most_steps = 0;  ///< Maximum number of steps, not counting each contender's first one.
  /// Adds an operator who runs `zkr break`, sequence counters near their end, negative session IDs and servers with different
  /// maximum session timeouts. The rest of the schedule is the same as without it.
  bool operated = false;
  /// The server profile. If it is not set, the seed chooses one. The rest of the schedule does not depend on it.
  std::optional<server_compatibility> compatibility = std::nullopt;
  /// If it is not empty, the schedule has one or two of these rare events, and only a part of its usual steps.
  std::vector<step_kind> rare_events = {};
};

/// Generates a random schedule of about thirty steps within 12 s, from a randomly weighted subset of the fault types.
///
/// Odd seeds use regime::inside, and even seeds use regime::outside. Every eighth seed (5, 13, 21 and so on) has three
/// servers and several faults that end at the same moment, just as leases are about to run out. That does not apply if
/// `within` fixes the servers or steps.
[[nodiscard]] exploration_schedule draw_schedule(std::uint64_t seed, const schedule_limits& within = {});

/// One event in the history of a run. timeline() formats a history as text.
struct history_entry {
  /// The type of an event, which determines the meaning of `number` and `value`.
  enum class kind : std::uint8_t {
    step,        ///< The step at index `number` of the schedule was executed.
    over,        ///< The fault of step `number` ended.
    calm,        ///< All faults have ended.
    session,     ///< The session changed to the session_state `number`.
    began,       ///< Acquisition `number` started, with the grant_mode `value`.
    acquired,    ///< Acquisition `number` returned a grant with the token `value`.
    refused,     ///< Acquisition `number` failed with the error code `value`.
    released,    ///< The grant with the token `value` was released.
    ended,       ///< The grant with the token `value` was found to be no longer held.
    wrote,       ///< Write `number` was sent under the token `value`.
    write_done,  ///< Write `number` completed with the error code `value`.
    observed,    ///< An observer was notified of the token `value`.
    overlap,     ///< `number` grants were held at once.
    violated,    ///< An invariant was violated.
    asked,       ///< Call `number` of a workload started. `word` names it.
    answered,    ///< That call completed with the error code `value`.
  };
  /// The value of `whom` for an event that concerns no particular contender.
  static constexpr std::size_t nobody = ~std::size_t{0};

  duration at{};               ///< The time since the start of the run.
  kind what = kind::step;      ///< The type of the event.
  std::size_t whom = nobody;   ///< The contender concerned.
  std::int64_t number = 0;     ///< See `kind`.
  std::int64_t value = 0;      ///< See `kind`.
  std::string_view word = {};  ///< The name of a workload's call or a later effect of a step, as a string literal.

  /// Compares all members.
  friend bool operator==(const history_entry&, const history_entry&) = default;
};

/// A violated invariant.
struct violation {
  std::string_view invariant;  ///< The invariant's name, as listed in src/testing/exploration/README.md.
  std::string text;            ///< A description of what happened.
};

/// What the rare events of a run have done so far, and which checks they therefore relax.
struct event_aftermath {
  /// The last zxid before the latest deletion or restore was over, or 0 if the run has lost no data. A grant whose
  /// fencing token is not larger may rest on a znode that has vanished or returned.
  std::int64_t lost_up_to = 0;
  bool leases_pending = false;  ///< True while such a grant may still be held.
  bool restored = false;        ///< True if the servers have returned to a snapshot.
  std::set<errc> errors = {};   ///< The errors that name the events, with which a call may fail.

  /// Returns true if the grant with this token may be held together with another.
  [[nodiscard]] bool excuses(std::int64_t token) const noexcept { return leases_pending && token <= lost_up_to; }
};

/// The result of one run.
struct exploration_run {
  exploration_schedule schedule;               ///< The schedule that was run.
  std::vector<history_entry> history;          ///< The events, in order.
  std::optional<violation> violated;           ///< The first violation, if there was one.
  std::size_t events = 0;                      ///< The number of tasks that the simulation executed.
  std::size_t grants = 0;                      ///< The number of grants that were handed out.
  std::size_t overlaps = 0;                    ///< How often a grant was held alongside an exclusive one.
  std::size_t together = 0;                    ///< How often two shared grants were held together.
  duration recovery{};                         ///< The time from the last fault to the next grant.
  std::array<std::size_t, step_kinds> done{};  ///< The number of steps that had an effect, by kind.
  /// The combinations of contender state, session state and step kind that occurred.
  std::bitset<step_kinds* 6 * 5> covered = {};
  transition_set transitions;  ///< The transitions that the recipe and session state machines took.
  std::size_t breaks = 0;      ///< How many runs of `zkr break` saw the holder's znode go.
  std::size_t exhausted = 0;   ///< How many acquisitions failed because a sequence counter was exhausted.
};

/// Runs a schedule against a recipe, until it ends or an invariant is violated.
[[nodiscard]] exploration_run play(const exploration_subject& recipe, const exploration_schedule& schedule,
                                   const exploration_bounds& bounds = {});

/// Minimizes a failing schedule by removing steps for as long as it still violates `invariant`.
///
/// @return A schedule that violates the invariant. No further step can be removed from it, unless the limit of `runs`
///   was reached first.
[[nodiscard]] exploration_schedule shrink(const exploration_subject& recipe, exploration_schedule failing,
                                          std::string_view invariant, const exploration_bounds& bounds = {},
                                          std::size_t runs = 2000);

/// Formats the history of a run with one line per event.
[[nodiscard]] std::string timeline(const exploration_run& of);
/// Draws the history of a run as an SVG image, with a lane for each contender, bars for grants and marks for faults.
[[nodiscard]] std::string picture(const exploration_run& of);
/// Returns a hash of the history of a run, for comparing runs.
[[nodiscard]] std::uint64_t digest(const exploration_run& of) noexcept;

}  // namespace zkr::testing
