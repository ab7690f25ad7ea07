#pragma once

#include <gmock/gmock.h>

#include <algorithm>
#include <deque>

#include "recipes/leader_election/election_layout.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/testing/simulation.hpp"

// Elections with `takeover_after` on three servers with Apache's sample timing, and the default session timeout.
namespace zkr::testing::takeovers {

using namespace std::chrono_literals;

struct report_log final : observer {
  void on_background_error(const error& problem) override { lines.push_back(problem.message()); }
  void on_machine_step(const recipes::machine_step& step) override { requests += step.answered.empty() ? 0 : 1; }
  std::vector<std::string> lines;
  int requests = 0;
};

/// Returns the path, without the number, of a candidate that this test creates by itself.
inline std::string made_up_candidate(std::optional<std::chrono::milliseconds> wait) {
  return "/e/_c_00000000-0000-4000-8000-000000000000-" + recipes::candidate_label("0123abcd", wait, std::nullopt);
}

struct candidate {
  simulation::process& host;
  std::shared_ptr<report_log> reports;
  client zk;
  leader_election_options options;
  leadership lead = {};
  std::optional<error> failure = {};
  std::stop_source leave = {};
  std::function<void()> on_elected = [] {};
  leader_view view = {};

  void campaign() {
    const auto ended = [this](result<leadership> won) {
      if (!won) return void(failure = won.error());
      lead = *std::move(won);
      on_elected();
    };
    leader_election(zk, options).async_campaign(ended, {.stop = leave.get_token()});
  }
  [[nodiscard]] bool is_calm() const { return lead.held() && !lead.at_risk().stop_requested(); }
  [[nodiscard]] bool sees(const candidate& leader) const {
    const auto now = view.leader();
    return now.leader && now.leader->id == leader.options.id;
  }
};

struct takeover_world {
  simulation sim;
  std::deque<candidate> all;

  explicit takeover_world(simulation_options options = {}) : sim(on_sample_servers(std::move(options))) {
    sim.run_for(3s);
  }
  static simulation_options on_sample_servers(simulation_options options) {
    options.servers = 3;
    options.tick_time = 2s;
    return options;
  }

  candidate& connect(client_options settings = {}, double clock_rate = 1) {
    auto& host = sim.add_process();
    host.set_clock_rate(clock_rate);
    const auto reports = std::make_shared<report_log>();
    settings.observer = reports;
    return all.emplace_back(candidate{host, reports, host.connect(std::move(settings)).value(), {}});
  }
  candidate& join(candidate& who, time_limit after, leader_election_options options = {}) {
    if (options.path.empty()) options.path = "/e";
    options.id = "c" + std::to_string(all.size());
    options.takeover_after = after;
    who.options = std::move(options);
    who.campaign();
    run(100ms);
    return who;
  }
  candidate& join(time_limit after, leader_election_options options = {}) {
    return join(connect(), after, std::move(options));
  }

  candidate& observe() {
    auto& one = connect();
    one.view = leader_election(one.zk, {.path = "/e"}).observe([](const leader_change&) {});
    run(100ms);
    return one;
  }

  /// Lets time pass, and checks after every event that there is at most one leader.
  bool until(const std::function<bool()>& is_done, duration limit) {
    const auto overlap = [this] { return std::ranges::count_if(all, [](auto& one) { return one.lead.held(); }) > 1; };
    const bool has_stopped = sim.run_until([&] { return overlap() || is_done(); }, limit);
    EXPECT_FALSE(overlap()) << "two leaders";
    return has_stopped;
  }
  void run(duration span) {
    until([] { return false; }, span);
  }
  /// Cuts the leader off, and returns the time until `next` leads.
  duration fail(candidate& leader, const candidate& next) {
    EXPECT_TRUE(leader.lead.held());
    leader.host.cut();
    const auto began = sim.now();
    until([&] { return next.lead.held(); }, 2min);
    return sim.now() - began;
  }
  std::size_t move_to_follower(candidate& who) {
    for (int i = 0; i < 50 && who.host.server() == sim.leader(); ++i) {
      sim.drop_connections(who.host);
      run(1s);
    }
    return who.host.server().value();
  }
  void avoid(candidate& who, std::size_t server) {
    who.host.refuse(server, true);
    sim.drop_connections(who.host);
    run(1s);
  }
  /// Silences the ZooKeeper leader, and lets time pass until the other servers serve again.
  void lose_zookeeper_leader() {
    const auto old = sim.leader().value();
    sim.pause_server(old);
    ASSERT_TRUE(until([&] { return sim.leader() && sim.leader() != old && sim.serves(*sim.leader()); }, 20s));
  }
  /// Loses all that a host sends, until it is healed.
  void mute(candidate& who) const {
    for (std::size_t i = 0; i < sim.server_count(); ++i) who.host.cut(i, cut_way::there);
  }
  template <typename T, typename Call>
  result<T> wait(const Call& call) {
    std::optional<result<T>> outcome;
    call([&](result<T> reply) { outcome.emplace(std::move(reply)); });
    until([&] { return outcome.has_value(); }, 2min);
    return std::move(outcome).value();
  }
  bool commit(candidate& by, const transaction& writes) {
    return wait<std::vector<transaction_result>>([&](auto done) { by.zk.async_commit(writes, done); }).has_value();
  }
  void allow(candidate& by, std::int32_t permissions) {
    const acl_list acl{{permissions | perms::admin, "world", "anyone"}};
    ASSERT_TRUE(wait<void>([&](auto done) { by.zk.async_set_acl("/e", acl, any_version, done); }));
  }
  [[nodiscard]] node parent() const { return sim.find("/e").value(); }
  [[nodiscard]] bool is_recorded(const candidate& who) const {
    return parent().data.ends_with(node_name(who.lead.path()));
  }
};

}  // namespace zkr::testing::takeovers
