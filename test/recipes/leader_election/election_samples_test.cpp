#include <gtest/gtest.h>

#include <iostream>

#include "zkrecipes/recipes/claim_election.hpp"
#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/server.hpp"
#include "zkrecipes/wakeup.hpp"

// The samples of docs/recipes/leader_election.md and docs/recipes/claim_election.md: what stands between "// sample x" and "// end".
// check_samples.py compares them.
namespace {

using namespace std::chrono_literals;

struct ElectionSamples : ::testing::Test {
  zkr::server server = zkr::server::start({.tick_time = 50ms}).value();
  zkr::client client = zkr::client::connect({.hosts = server.connect_string(), .session_timeout = 1s}).value();
  std::stop_source shutting_down;
};

TEST_F(ElectionSamples, lead) {
  int mails = 0;
  const auto send_next_mail = [&](std::int64_t) {
    if (++mails == 3) shutting_down.request_stop();
  };
  const auto end = [&, stop = shutting_down.get_token()] {
    // sample lead
    zkr::leader_election election(client, {.path = "/mailer/election", .id = "host-1:8080"});

    const auto term = [&](zkr::leadership& lead) {
      while (lead.go_on()) send_next_mail(lead.fencing_token());
    };
    return election.run(term, {.stop = stop});  // returns when `stop` fires, or after an error
    // end
  }();
  EXPECT_EQ(end.error().code(), zkr::errc::cancelled);
  EXPECT_GE(mails, 3);
}

TEST_F(ElectionSamples, priority) {
  // sample priority
  zkr::leader_election election(
      client, {.path = "/mailer/election", .id = "host-1:8080", .priority = 10, .failback_after = 1min});
  // end
  EXPECT_TRUE(election.campaign({.timeout = 1min}));
}

TEST_F(ElectionSamples, takeover) {
  // sample takeover
  zkr::leader_election election(client, {.path = "/mailer/election", .id = "host-1:8080", .takeover_after = 2s});
  // end
  EXPECT_TRUE(election.campaign({.timeout = 1min}));
}

TEST_F(ElectionSamples, watchdog) {
  int mails = 0;
  const auto send_next_mail = [&](std::int64_t) {
    if (++mails == 3) shutting_down.request_stop();
  };
  const auto end = [&, stop = shutting_down.get_token()] {
    // sample watchdog
    const zkr::watchdog health(client, 5s, zkr::watchdog_scope::while_leading);
    zkr::leader_election election(client, {.path = "/mailer/election", .id = "host-1:8080", .health = health});

    const auto term = [&](zkr::leadership& lead) {
      while (lead.go_on()) {
        send_next_mail(lead.fencing_token());  // if this hangs for 5 s, another candidate takes over
        health.feed();
      }
    };
    return election.run(term, {.stop = stop});
    // end
  }();
  EXPECT_EQ(end.error().code(), zkr::errc::cancelled);
  EXPECT_GE(mails, 3);
}

TEST_F(ElectionSamples, observe) {
  const auto lead = zkr::leader_election(client, {.path = "/mailer/election", .id = "host-1:8080"}).campaign().value();

  std::stop_source stopping;
  const std::stop_token stop = stopping.get_token();
  std::string address;
  const auto connect_to = [&](const std::string& id) {
    address = id;
    stopping.request_stop();
  };

  // sample observe
  zkr::leader_election election(client, {.path = "/mailer/election"});
  zkr::wakeup changed;
  const zkr::leader_view view = election.observe(changed);

  while (changed.wait({.stop = stop})) {           // returns at the start, and after each change
    const zkr::leader_change now = view.leader();  // reads memory
    if (now.state == zkr::freshness::fresh && now.leader) connect_to(now.leader->id);
  }
  // end
  EXPECT_EQ(address, "host-1:8080");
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
  std::int64_t planned_in = -1;
  const auto update_plan = [&](std::int64_t epoch) {
    planned_in = epoch;
    shutting_down.request_stop();
  };
  const auto end = [&, stop = shutting_down.get_token()] {
    // sample claim
    zkr::claim_election election(client, {.path = "/controller", .id = "broker-1"});

    const auto term = [&](zkr::leadership& lead) {
      while (lead.go_on()) update_plan(lead.epoch());
    };
    return election.run(term, {.stop = stop});
    // end
  }();
  EXPECT_EQ(end.error().code(), zkr::errc::cancelled);
  EXPECT_EQ(planned_in, 1);
}

}  // namespace
