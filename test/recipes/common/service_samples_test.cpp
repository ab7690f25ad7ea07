#include <gtest/gtest.h>

#include <future>
#include <memory>
#include <mutex>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>

#include "zkrecipes/grant_slot.hpp"
#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/server.hpp"

// The sample of docs/getting_started/primary.md that serves requests.
namespace service_samples {
namespace {

using namespace std::chrono_literals;

/// A store that rejects smaller tokens than it has seen.
struct fenced_database {
  bool fence(std::int64_t token) { return write(token, {}); }
  bool write(std::int64_t token, const std::string& row) {
    const std::scoped_lock lock(mutex);
    if (token < largest) return false;
    largest = token;
    rows += row;
    return true;
  }

  std::mutex mutex;
  std::int64_t largest = 0;
  std::string rows;
};

TEST(ServiceSamples, requests) {
  const auto server = zkr::server::start({.tick_time = 1s}).value();
  auto client = zkr::client::connect({.hosts = server.connect_string()}).value();
  fenced_database database;
  std::promise<void> serving;
  const auto maintain = [&, is_first = std::make_shared<bool>(true)] {
    if (std::exchange(*is_first, false)) serving.set_value();
  };

  // sample requests
  zkr::grant_slot primary;
  const auto term = [&](zkr::leadership& lead) {
    if (!database.fence(lead.fencing_token())) return;
    primary.set(lead);  // requests are served from here on
    while (lead.go_on(100ms)) maintain();
  };
  const auto serve = [&](const std::string& row) {  // in any thread
    const auto lead = primary.get();
    return lead && database.write(lead->fencing_token(), row) ? 200 : 503;
  };
  // end
  // sample ready
  const auto ready = [&] { return primary.get() || client.session().state == zkr::session_state::connected; };
  // end

  EXPECT_TRUE(ready());
  EXPECT_EQ(serve("early"), 503);
  {
    const std::jthread candidate([&](const std::stop_token& stop) {
      (void)zkr::leader_election(client, {.path = "/service/election"}).run(term, {.stop = stop});
    });
    ASSERT_EQ(serving.get_future().wait_for(30s), std::future_status::ready);
    EXPECT_EQ(serve("row"), 200);
  }
  EXPECT_EQ(serve("late"), 503);
  EXPECT_EQ(database.rows, "row");
  client.close();
  EXPECT_FALSE(ready());
}

}  // namespace
}  // namespace service_samples
