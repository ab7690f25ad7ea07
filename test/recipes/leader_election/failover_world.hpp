#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <list>
#include <optional>

#include "recipes/common/campaign.hpp"
#include "recipes/leader_election/election_queue.hpp"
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

struct failover_world {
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
    auto won = [&who](result<leadership> end) {
      if (end) who.lead = *std::move(end);
    };
    recipes::start_campaign(who.zk, std::make_unique<recipes::queue_machine>(std::move(queue)), won, {});
    settle();
    return who;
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
