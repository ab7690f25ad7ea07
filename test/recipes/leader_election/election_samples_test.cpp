#include <gtest/gtest.h>

#include <iostream>
#include <sstream>

#include "zkrecipes/recipes/claim_election.hpp"
#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/server.hpp"

// The samples of docs/recipes/leader_election.md and docs/recipes/claim_election.md: what stands between "// sample x" and "// end".
// check_samples.py compares them.
namespace {

using namespace std::chrono_literals;

struct ElectionSamples : ::testing::Test {
  zkr::server server = zkr::server::start({.tick_time = 50ms}).value();
  zkr::client client = zkr::client::connect({.hosts = server.connect_string(), .session_timeout = 1s}).value();
  std::stop_source shutting_down;
};

TEST_F(ElectionSamples, leader_election) {
  int batches = 0;
  const auto work_on_next_batch = [&](zkr::duration) { return ++batches < 3; };

  // sample lead
  zkr::leader_election election(client, {.path = "/app/primary", .id = "host-1:8080"});

  auto won = election.campaign({.timeout = 1min, .stop = shutting_down.get_token()});
  if (!won) {
    std::cerr << "not elected: " << won.error().message() << '\n';
  } else {
    while (won->go_on() && work_on_next_batch(won->remaining())) {
    }
    if (auto verdict = won->resign(); !verdict) std::cerr << "led no longer: " << verdict.error().message() << '\n';
  }
  // end
  EXPECT_EQ(batches, 3);
}

TEST_F(ElectionSamples, run) {
  int reigns = 0;
  const auto serve_until = [&](const std::stop_token&) {
    if (++reigns == 2) shutting_down.request_stop();
  };
  zkr::leader_election election(client, {.path = "/app/primary", .id = "host-1:8080"});

  // sample run
  auto end = election.run(
      [&](zkr::leadership& lead) {
        serve_until(lead.lost());  // returns when lost() fires, or when it is done
      },
      {.stop = shutting_down.get_token()});
  // end
  EXPECT_EQ(end.error().code(), zkr::errc::cancelled);
}

TEST_F(ElectionSamples, priority) {
  bool flushed = false;
  const auto serve_until = [&](const std::stop_token&) { shutting_down.request_stop(); };
  const auto flush = [&] { flushed = true; };

  // sample priority
  zkr::leader_election election(client,
                                {.path = "/app/primary", .id = "host-1", .priority = 10, .failback_after = 1min});
  auto end = election.run(
      [&](zkr::leadership& lead) {
        serve_until(lead.at_risk());  // also fires when the leadership is being handed off
        if (lead.held()) flush();
      },
      {.stop = shutting_down.get_token()});
  // end
  EXPECT_EQ(end.error().code(), zkr::errc::cancelled);
  EXPECT_TRUE(flushed);
}

TEST_F(ElectionSamples, watchdog) {
  int requests = 0;
  const auto serve_one_request = [&] {
    if (++requests == 3) shutting_down.request_stop();
  };

  // sample watchdog
  const zkr::watchdog health(client, 5s, zkr::watchdog_scope::while_leading);
  zkr::leader_election election(client, {.path = "/app/primary", .id = "host-1", .health = health});
  auto end = election.run(
      [&](zkr::leadership& lead) {
        while (lead.go_on()) {
          serve_one_request();  // if this hangs for 5 s, another candidate takes over
          health.feed();
        }
      },
      {.stop = shutting_down.get_token()});
  // end
  EXPECT_EQ(end.error().code(), zkr::errc::cancelled);
  EXPECT_GE(requests, 3);
}

TEST_F(ElectionSamples, observe) {
  zkr::leader_election election(client, {.path = "/app/primary", .id = "host-1:8080"});
  auto lead = election.campaign().value();
  std::ostringstream out;

  // sample participants
  auto candidates = election.participants();
  if (!candidates) {
    out << candidates.error().message() << '\n';
  } else {
    for (const auto& one : *candidates) out << one.id << (one.leads ? " leads\n" : " waits\n");
  }
  // end
  EXPECT_EQ(out.str(), "host-1:8080 leads\n");
}

TEST_F(ElectionSamples, set_data) {
  zkr::leader_election election(client, {.path = "/app/primary", .id = "host-1:8080"});
  auto lead = election.campaign().value();

  // sample set_data
  auto published = lead.set_data("host-1:8080 ready");
  if (!published && published.error().code() == zkr::errc::ownership_lost) std::cerr << "leads no longer\n";
  // end
  EXPECT_TRUE(published);
  EXPECT_EQ(election.leader().value().id, "host-1:8080 ready");
}

TEST_F(ElectionSamples, claim) {
  ASSERT_TRUE(client.create("/partitions"));
  const auto release_plan = [] { return std::string("plan"); };

  // sample claim
  zkr::claim_election election(client, {.path = "/controller", .id = "broker-1", .epoch_path = "/controller_epoch"});

  auto lead = election.campaign({.timeout = 1min}).value();
  zkr::transaction write;
  write.only_while(lead).set("/partitions", release_plan());
  auto written = client.commit(std::move(write));
  if (!written && written.error().code() == zkr::errc::ownership_lost) {
    std::cerr << "another leads by now, nothing was written\n";
  }
  // end
  EXPECT_TRUE(written);
}

}  // namespace
