#include <gtest/gtest.h>

#include <algorithm>
#include <cmath>
#include <deque>
#include <fstream>
#include <sstream>
#include <string>
#include <vector>

#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/testing/simulation.hpp"

// Tests each row of the table in "Choosing a session timeout", as the manual has it.
namespace zkr::testing::timeout_advice_test {
namespace {

using namespace std::chrono_literals;

struct table_row {
  std::string name;
  duration tick;
  int sync_limit;
  duration minimum;
  duration without_tick_time;
  duration with_tick_time;
};

std::vector<table_row> read_table() {
  std::ifstream page(ZKR_TIMEOUTS_PAGE);
  std::string line;
  while (std::getline(page, line) && !line.starts_with("| server configuration |")) {
  }
  std::getline(page, line);
  std::vector<table_row> rows;
  while (std::getline(page, line) && line.starts_with('|')) {
    std::vector<std::string> cells;
    std::istringstream text(line.substr(1));
    for (std::string cell; std::getline(text, cell, '|');) cells.push_back(cell);
    const auto number = [&](std::size_t column) { return std::stoi(cells.at(column)); };
    rows.push_back({cells.at(0), number(1) * 1s, number(2), number(4) * 1s, number(6) * 1s, number(5) * 1s});
  }
  EXPECT_GE(rows.size(), 3U);
  return rows;
}

enum class failure : std::uint8_t { stall, partition };

/// Three servers and 40 leaders, whose renewals are spread evenly. Every second leader also reads, and every third one writes.
class fleet {
 public:
  fleet(const table_row& row, const client_options& options, std::uint64_t seed)
      : world_({.seed = seed,
                .servers = 3,
                .sync_limit = static_cast<std::size_t>(row.sync_limit),
                .tick_time = row.tick,
                .max_session_timeout = 120s}),
        timeout_(options.session_timeout),
        silence_(row.sync_limit * row.tick) {
    world_.run_for(1s);
    for (int i = 0; i < 40; ++i) {
      auto& one = leaders_.emplace_back(leader{world_.add_process().connect(options).value(), {}});
      leader_election(one.zk, {.path = "/" + std::to_string(i)}).async_campaign([&one](result<leadership> won) {
        one.term = std::move(won).value();
      });
      world_.run_for(timeout_ / 160);
    }
    for (std::uint64_t step = 0; step < 40 + seed % 10; ++step) {
      for (std::size_t i = 0; i < leaders_.size(); i += 2) leaders_[i].zk.async_exists("/", {});
      if (step % 4 == 0) {
        for (std::size_t i = 0; i < leaders_.size(); i += 3) leaders_[i].zk.async_set("/", {}, any_version, {});
      }
      world_.run_for(timeout_ / 50);
    }
    EXPECT_EQ(disturbed(), 0);
  }

  /// Returns how many leaders are warned or deposed.
  std::ptrdiff_t lose_a_follower(failure how) {
    fail((world_.leader().value() + 1) % 3, how);
    world_.run_for(timeout_);
    return disturbed();
  }

  /// A simulated election is quick, so the survivors are kept apart for the second that the manual allows.
  std::ptrdiff_t lose_the_zookeeper_leader(failure how) {
    const auto former = world_.leader().value();
    fail(former, how);
    world_.cut_servers((former + 1) % 3, (former + 2) % 3);
    world_.run_for(silence_ + 880ms);
    world_.heal_servers();
    world_.isolate_server(former);
    world_.run_for(timeout_);
    EXPECT_NE(world_.leader().value(), former);
    return disturbed();
  }

 private:
  struct leader {
    client zk;
    leadership term;
  };

  void fail(std::size_t server, failure how) {
    how == failure::stall ? world_.pause_server(server) : world_.isolate_server(server);
  }
  [[nodiscard]] std::ptrdiff_t disturbed() const {
    return std::count_if(leaders_.begin(), leaders_.end(),
                         [](const leader& one) { return !one.term.held() || one.term.at_risk().stop_requested(); });
  }

  simulation world_;
  duration timeout_;
  duration silence_;
  std::deque<leader> leaders_;
};

template <typename Check>
void in_each_case(Check check) {
  for (const auto& row : read_table()) {
    for (const auto how : {failure::stall, failure::partition}) {
      for (std::uint64_t seed = 1; seed <= 5; ++seed) {
        SCOPED_TRACE(row.name + (how == failure::stall ? "stall" : "partition") + ", seed " + std::to_string(seed));
        check(row, how, seed);
      }
    }
  }
}

TEST(timeout_advice, leaders_outlast_a_follower_with_the_minimum) {
  in_each_case([](const table_row& row, failure how, std::uint64_t seed) {
    EXPECT_EQ(fleet(row, {.session_timeout = row.minimum}, seed).lose_a_follower(how), 0);
  });
}

TEST(timeout_advice, leaders_outlast_the_zookeeper_leader_without_tick_time) {
  in_each_case([](const table_row& row, failure how, std::uint64_t seed) {
    EXPECT_EQ(fleet(row, {.session_timeout = row.without_tick_time}, seed).lose_the_zookeeper_leader(how), 0);
  });
}

TEST(timeout_advice, leaders_outlast_the_zookeeper_leader_with_tick_time) {
  in_each_case([](const table_row& row, failure how, std::uint64_t seed) {
    const client_options options{.session_timeout = row.with_tick_time, .tick_time = row.tick};
    EXPECT_EQ(fleet(row, options, seed).lose_the_zookeeper_leader(how), 0);
  });
}

TEST(timeout_advice, two_thirds_of_the_advised_timeouts_are_too_short) {
  for (const auto& row : read_table()) {
    for (const auto& options : {client_options{.session_timeout = row.without_tick_time * 2 / 3},
                                client_options{.session_timeout = row.with_tick_time * 2 / 3, .tick_time = row.tick}}) {
      std::ptrdiff_t disturbed = 0;
      for (std::uint64_t seed = 1; seed <= 20 && disturbed == 0; ++seed)
        disturbed = fleet(row, options, seed).lose_the_zookeeper_leader(failure::stall);
      EXPECT_GT(disturbed, 0) << row.name << options.session_timeout / 1ms << " ms";
    }
  }
}

struct steady_state {
  long transactions;   ///< Per session timeout.
  double least_lease;  ///< As a share of the timeout.
};

/// Watches a holder, and `standbys` further contenders, for ten timeouts without faults.
template <typename Recipe = leader_election>
steady_state watch_renewals(const client_options& options, int standbys = 0) {
  simulation world({.servers = 3, .tick_time = 2s, .max_session_timeout = 120s});
  world.run_for(1s);
  grant term;
  std::deque<client> clients;
  std::deque<Recipe> contenders;
  for (int i = 0; i <= standbys; ++i) {
    clients.push_back(world.add_process().connect(options).value());
    contenders.push_back(Recipe(clients.back(), {.path = "/e"}));
    const auto keep = [&term](auto won) {
      if (won) term = *std::move(won);
    };
    if constexpr (std::is_same_v<Recipe, mutex>) {
      contenders.back().async_acquire(keep);
    } else {
      contenders.back().async_campaign(keep);
    }
    world.run_for(2 * options.session_timeout);
  }
  const auto first = world.last_zxid();
  auto least = duration::max();
  (void)world.run_until(
      [&] {
        least = std::min(least, term.remaining());
        return false;
      },
      10 * options.session_timeout);
  return {std::lround(static_cast<double>(world.last_zxid() - first) / 10),
          std::chrono::duration<double>(least) / options.session_timeout};
}

TEST(timeout_advice, only_a_long_timeout_without_tick_time_renews_more_often) {
  const auto expect = [](const client_options& options, long transactions, double least_lease) {
    // A leader reads its idle watches again, which can cost the T/32 that the advice allows a busy client.
    EXPECT_GE(watch_renewals(options).least_lease, least_lease - 1.0 / 32 - 0.01);
    const auto seen = watch_renewals<mutex>(options);
    EXPECT_EQ(seen.transactions, transactions) << options.session_timeout / 1ms << " ms";
    EXPECT_NEAR(seen.least_lease, least_lease, 0.01) << options.session_timeout / 1ms << " ms";
  };
  expect({.session_timeout = 20s}, 8, 0.4);
  expect({.session_timeout = 29'999ms}, 8, 0.4);
  expect({.session_timeout = 30s}, 16, 0.525);
  expect({.session_timeout = 40s}, 16, 0.525);
  expect({.session_timeout = 40s, .tick_time = 2s}, 8, 0.525);
}

TEST(timeout_advice, the_next_candidate_renews_too) {
  EXPECT_EQ(watch_renewals({.session_timeout = 20s}, 1).transactions, 8 + 4);
  EXPECT_EQ(watch_renewals({.session_timeout = 40s}, 1).transactions, 16 + 16);
}

}  // namespace
}  // namespace zkr::testing::timeout_advice_test
