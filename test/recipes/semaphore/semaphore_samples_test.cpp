#include <gtest/gtest.h>

#include <iostream>
#include <sstream>

#include "zkrecipes/recipes/semaphore.hpp"
#include "zkrecipes/server.hpp"

// The samples of docs/recipes/semaphore.md: what stands between "// sample x" and "// end". check_samples.py compares them.
namespace {

using namespace std::chrono_literals;

struct SemaphoreSamples : ::testing::Test {
  zkr::server server = zkr::server::start({.tick_time = 50ms}).value();
  zkr::client client = zkr::client::connect({.hosts = server.connect_string(), .session_timeout = 1s}).value();
};

TEST_F(SemaphoreSamples, permit) {
  int steps = 0;
  const auto simulate_step = [&](zkr::duration) { return ++steps < 3; };

  // sample permit
  zkr::semaphore licences(client, {.path = "/app/licences", .permits = 3, .id = "host-1"});

  auto permit = licences.acquire({.timeout = 1min});
  if (!permit) {
    std::cerr << "no licence: " << permit.error().message() << '\n';
  } else {
    while (permit->go_on() && simulate_step(permit->remaining())) {
    }
  }  // given back here
  // end
  EXPECT_EQ(steps, 3);
}

TEST_F(SemaphoreSamples, several) {
  zkr::semaphore licences(client, {.path = "/app/licences", .permits = 3, .id = "host-1"});
  std::int32_t threads = 0;
  const auto simulate_with = [&](std::int32_t count) { threads = count; };

  // sample several
  if (auto permit = licences.acquire({.timeout = 1min}, 2)) simulate_with(permit->count());
  // end
  EXPECT_EQ(threads, 2);
}

TEST_F(SemaphoreSamples, tries) {
  zkr::semaphore licences(client, {.path = "/app/licences", .permits = 1, .id = "host-1"});
  const auto other = licences.acquire().value();
  bool queued = false;

  // sample try
  auto permit = licences.try_acquire();
  if (permit.has_value() && !*permit) {
    queued = true;  // none is free
  }
  // end
  EXPECT_TRUE(queued);
}

TEST_F(SemaphoreSamples, contenders) {
  zkr::semaphore licences(client, {.path = "/app/licences", .permits = 3, .id = "host-1"});
  const auto permit = licences.acquire().value();
  std::ostringstream out;

  // sample contenders
  auto contenders = licences.contenders();
  if (!contenders) {
    out << contenders.error().message() << '\n';
  } else {
    for (const auto& one : *contenders) out << one.id << (one.holds ? " holds one\n" : " waits\n");
  }
  // end
  EXPECT_EQ(out.str(), "host-1 holds one\n");
}

}  // namespace
