#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <list>
#include <map>
#include <optional>

#include "recipes/common/campaign.hpp"
#include "recipes/leader_election/election_queue.hpp"
#include "recipes/leader_election/pause_layout.hpp"
#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/testing/simulation.hpp"

// The candidates of one election and their operator, in virtual time.
namespace zkr::testing::failover_sim_test {

using namespace std::chrono_literals;

struct candidate {
  simulation::process& process;
  client zk;
  leader_election_options options = {};
  leadership lead = {};
  std::optional<error> failure = {};

  void campaign(call_options wait = {}) {
    auto ended = [this](result<leadership> won) {
      if (won) {
        lead = *std::move(won);
      } else {
        failure = won.error();
      }
    };
    leader_election(zk, options).async_campaign(std::move(ended), std::move(wait));
  }
};

/// Has the name of a candidate of release 0.8.0, and takes its turn from a watch event without watching its own znode.
class old_candidate final : public recipes::contender_machine {
 public:
  explicit old_candidate(const leader_election_options& options)
      : contender_machine(recipes::election_queue(options)) {}

 private:
  [[nodiscard]] std::string name_suffix() const override {
    return "id" + recipes::candidate_key(settings().id) + "-p0-latch-";
  }
};

struct failover_world {
  failover_world() = default;
  explicit failover_world(simulation_options options) : world(std::move(options)) {}

  simulation world{{.tick_time = 1s}};
  std::list<candidate> all;
  candidate& outsider = connect("operator");
  std::optional<result<participant>> handed;

  candidate& connect(std::string id, std::optional<std::int32_t> priority = std::nullopt) {
    auto& process = world.add_process();
    return all.emplace_back(candidate{process,
                                      process.connect({.session_timeout = 20s}).value(),
                                      {.path = "/e", .id = std::move(id), .priority = priority}});
  }
  candidate& join(candidate& who) {
    who.campaign();
    settle();
    return who;
  }
  candidate& join(std::string id, std::optional<std::int32_t> priority) {
    return join(connect(std::move(id), priority));
  }
  /// Joins as a candidate of release 0.7.0 without a priority, which takes the flag of a pause for a contender.
  candidate& join_without_key(std::string id) {
    auto& who = connect(std::move(id));
    auto queue = recipes::election_queue(who.options);
    queue.is_election = false;
    return join_as(who, std::make_unique<recipes::contender_machine>(std::move(queue)));
  }
  candidate& join_as_old(std::string id) {
    auto& who = connect(std::move(id));
    return join_as(who, std::make_unique<old_candidate>(who.options));
  }
  candidate& join_as(candidate& who, std::unique_ptr<recipes::settled_machine> machine) {
    auto won = [&who](result<leadership> end) {
      if (end) who.lead = *std::move(end);
    };
    recipes::start_campaign(who.zk, std::move(machine), won, {});
    settle();
    return who;
  }
  /// The IDs in the order of their znodes.
  [[nodiscard]] std::string queue() const {
    std::map<std::int64_t, std::string> by_age;
    for (const auto& path : world.nodes("/e/_c_")) {
      const auto found = world.find(path).value();
      by_age[found.stat.czxid] = found.data;
    }
    std::string ids;
    for (const auto& [czxid, id] : by_age) ids += id;
    return ids;
  }
  void settle() { run(200ms); }
  /// Lets time pass, and checks after every event that there is at most one leader.
  void run(duration span) {
    const auto end = world.now() + span;
    const auto leads = [](const candidate& one) { return one.lead.held(); };
    EXPECT_FALSE(world.run_until([&] { return std::ranges::count_if(all, leads) > 1; }, span)) << leaders();
    world.run_for(end - world.now());
  }
  /// The IDs of all candidates that believe that they lead.
  [[nodiscard]] std::string leaders() const {
    std::string ids;
    for (const auto& one : all) ids += one.lead.held() ? one.options.id : "";
    return ids;
  }
  handler<participant> note() {
    handed.reset();
    return [this](result<participant> end) { handed.emplace(std::move(end)); };
  }
  void hand_off(std::string to, call_options wait = {}) {
    leader_election(outsider.zk, outsider.options).async_hand_off(std::move(to), note(), std::move(wait));
    settle();
  }
  /// The successor's ID, the error's message, or "pending".
  [[nodiscard]] std::string outcome() const {
    if (!handed) return "pending";
    return *handed ? handed->value().id : handed->error().message();
  }
  void resign(candidate& who) {
    who.lead = {};
    settle();
  }
  [[nodiscard]] std::size_t candidates() const { return world.nodes("/e/").size(); }
  [[nodiscard]] bool has_request() const { return !world.nodes("/e_handoff").empty(); }
};

}  // namespace zkr::testing::failover_sim_test
