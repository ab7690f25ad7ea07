#pragma once

#include <chrono>
#include <list>
#include <map>
#include <set>
#include <stdexcept>
#include <stop_token>

#include "sweep/party.hpp"

namespace zkr::sweep {

using namespace std::chrono_literals;

/// The checks of a case. README.md describes them.
enum class check { guarantee, truth, error, completion, recovery, repetition, leftover, independence };
[[nodiscard]] std::string_view to_string(check which) noexcept;

/// The first check that a case has failed.
struct failure {
  check what;
  std::string message;
};

/// One simulation with its parties. It checks the guarantees after every event.
class scene {
 public:
  static constexpr duration session_timeout = 4s;
  /// Long enough for a write to reach all servers and clients.
  static constexpr duration moment = 20ms;
  /// How long anything may take before it counts as stuck.
  static constexpr duration patience = 40s;

  /// A fact: the fault has ended the victim's session against its will.
  static constexpr const char* session_was_lost = "a has lost its session";

  /// A fact: the swept call has failed with outcome::not_applied.
  static constexpr const char* call_was_not_applied = "a's call was not applied";

  /// The functions that advance time throw this once a check has failed.
  struct ended {};

  /// @param events If it is not null, the scene appends a line for everything that happens.
  scene(const testing::simulation_options& options, std::string* events);
  ~scene();

  testing::simulation sim;
  std::optional<failure> failed;
  std::stop_source stop;  ///< For a fault that cancels the victim's call.

  /// Returns the party with this name, and connects it first if necessary. In an ensemble, the victim starts on a
  /// follower and the others use the leader.
  party& who(const std::string& name);
  /// The party that makes the swept call and suffers the fault.
  party& victim() { return who("a"); }
  [[nodiscard]] std::list<party>& parties() noexcept { return parties_; }

  // ---- Time ----

  [[nodiscard]] duration elapsed() const noexcept { return sim.now() - began_; }
  void pass(duration span);
  bool pass_until(const condition& is_true, duration limit);
  /// Fails the check if `is_true` stays false for `patience`.
  void require(check which, const std::string& what, const condition& is_true);

  // ---- Znodes, as the most up-to-date server has them ----

  [[nodiscard]] bool exists(const std::string& path) const { return sim.find(path).has_value(); }
  /// Returns the data of a znode, or an empty string if it is missing.
  [[nodiscard]] std::string data(const std::string& path) const;
  /// Returns the paths of all descendants.
  [[nodiscard]] std::vector<std::string> below(const std::string& path) const { return sim.nodes(path + "/"); }
  /// Counts the descendants whose data contains `text`.
  [[nodiscard]] int count_below(const std::string& path, const std::string& text) const;
  /// Creates a persistent znode and its parents, unless it exists.
  void ensure(const std::string& path, const std::string& data = {});
  /// Deletes a tree, if it exists.
  void erase(const std::string& path);

  // ---- Guarantees ----

  void fail(check which, std::string message);
  /// Requires that something is true after every later event.
  void always(std::string what, condition is_true);
  /// Requires that nobody states the same fact twice.
  void once(const std::string& fact);
  void remember(const std::string& fact) { facts_.insert(fact); }
  [[nodiscard]] bool knows(const std::string& fact) const { return facts_.contains(fact); }
  /// Checks a new grant: its znode exists, and the token of an exclusive grant is higher than all earlier ones.
  void granted(party& to, const grant& what, const std::string& resource, double share);
  /// Returns a party that holds the resource, or null.
  [[nodiscard]] party* holder(const std::string& resource);

  // ---- The victim's requests ----

  /// Starts to count the requests of the victim that reach a server. Pings and lease renewals count too.
  void count_requests();
  /// Loses a request, counted from 0, and the connection with it. Call it directly after count_requests().
  void lose_request(std::size_t number);
  /// Makes the server fail a request, counted from 0, with this error.
  void reject_request(std::size_t number, errc why);
  [[nodiscard]] std::size_t requests();
  void stop_counting();

  // ---- Events ----

  void note(std::string_view name, std::string_view what);
  [[nodiscard]] std::shared_ptr<observer> observer_for(const std::string& name);

 private:
  void look();
  void note_changes();

  std::string* events_;
  const time_point began_ = sim.now();
  std::map<std::string, node> noted_;
  std::optional<std::size_t> countdown_;  ///< The first value of the victim's countdown to a lost request.
  std::size_t noted_requests_ = 0;
  std::vector<std::pair<std::string, condition>> invariants_;
  std::set<std::string> facts_;
  std::map<std::string, std::int64_t> tokens_;
  std::list<party> parties_;
};

}  // namespace zkr::sweep
