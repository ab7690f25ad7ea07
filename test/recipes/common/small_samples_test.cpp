#include <gtest/gtest.h>

#include <atomic>
#include <iostream>
#include <thread>

#include "zkrecipes/recipes/barrier.hpp"
#include "zkrecipes/recipes/change_notifications.hpp"
#include "zkrecipes/recipes/counter.hpp"
#include "zkrecipes/recipes/double_barrier.hpp"
#include "zkrecipes/recipes/shared_value.hpp"
#include "zkrecipes/recipes/work_queue.hpp"
#include "zkrecipes/server.hpp"

// The samples of docs/operating/server.md, shared_value.md, counter.md, barrier.md, work_queue.md and change_notifications.md: what
// stands between "// sample x" and "// end". check_samples.py compares them.
namespace {

using namespace std::chrono_literals;

struct SmallSamples : ::testing::Test {
  zkr::server server = zkr::server::start({.tick_time = 50ms}).value();
  zkr::client client = zkr::client::connect({.hosts = server.connect_string(), .session_timeout = 1s}).value();
};

TEST(ServerSamples, server_with_a_fault) {
  // sample server
  auto server = zkr::server::start({.tick_time = 50ms}).value();
  std::string hosts = server.connect_string();  // "127.0.0.1:41453"
  // end

  // sample fault
  auto client = zkr::client::connect({.hosts = hosts}).value();
  client.create("/locks").value();
  auto rule =
      server.faults()
          .add({.at = zkr::fault_point::create, .action = zkr::fault_action::close_after, .path_prefix = "/locks/"})
          .value();
  auto created = client.create("/locks/a");  // the server applies it, but the reply is lost
  bool happened = server.faults().wait(rule, 1, 10s);
  server.faults().clear();
  // end
  EXPECT_TRUE(happened);
  EXPECT_EQ(created.error().outcome(), zkr::outcome::unknown);
  EXPECT_TRUE(client.exists("/locks/a"));
}

TEST_F(SmallSamples, update) {
  // sample update
  zkr::shared_value hosts(client, {.path = "/app/hosts"});

  auto written = hosts.update([](const std::string& now) { return now + "host-1\n"; });
  if (!written) std::cerr << "not added: " << written.error().message() << '\n';
  // end
  ASSERT_TRUE(written);
  EXPECT_EQ(client.get("/app/hosts").value().data, "host-1\n");
}

TEST_F(SmallSamples, queue_worker) {
  std::stop_source stopping;
  const auto make_thumbnail = [&](const std::string& /*photo*/) { stopping.request_stop(); };
  // sample queue_put
  zkr::work_queue queue(client, {.path = "/jobs/thumbnails"});
  queue.put("photo-17").value();  // fails with `overloaded` if the queue is full
  // end

  const auto ended = [&, stop = stopping.get_token()] {
    // sample queue_worker
    const auto work = [&](zkr::claimed_task& task) {
      make_thumbnail(task.data());  // an exception fails the attempt
      return zkr::work_outcome::done;
    };
    return queue.run(work, {.stop = stop});
    // end
  }();
  EXPECT_EQ(ended.error().code(), zkr::errc::cancelled);
  EXPECT_EQ(queue.status().value().stored, 0U);
}

TEST_F(SmallSamples, work_queue) {
  const auto make_thumbnail = [](const std::string& /*photo*/, const std::stop_token& /*stop*/) { return true; };
  zkr::work_queue queue(client, {.path = "/jobs/thumbnails"});
  queue.put("photo-17").value();
  // sample work_queue
  auto task = queue.take().value();
  if (make_thumbnail(task.data(), task.lost())) {
    zkr::transaction writes;
    writes.create("/jobs/" + task.data() + "-done");
    auto finished = task.finish(writes);  // deletes the task and applies the writes, or does neither
    if (!finished) std::cerr << "the task may run again: " << finished.error().message() << '\n';
  } else {
    (void)task.fail("cannot decode the photo");  // it runs again after a delay
  }
  // end
  EXPECT_TRUE(client.exists("/jobs/photo-17-done"));
  EXPECT_EQ(queue.status().value().stored, 0U);
}

TEST_F(SmallSamples, try_set) {
  zkr::shared_value hosts(client, {.path = "/app/hosts"});

  // sample try_set
  auto seen = hosts.get().value();
  auto stat = hosts.try_set(seen.data + "host-2\n", seen.stat).value();
  if (!stat) std::cout << "another client has written first\n";
  // end
  ASSERT_TRUE(stat);
  EXPECT_EQ(client.get("/app/hosts").value().data, "host-2\n");
}

TEST_F(SmallSamples, counter) {
  // sample counter
  zkr::counter jobs(client, {.path = "/app/jobs"});

  auto sum = jobs.add(3);
  if (sum) {
    std::cout << *sum << " jobs\n";
  } else if (sum.error().outcome() == zkr::outcome::unknown) {
    std::cerr << "the addition may have been applied\n";
  }
  // end
  EXPECT_EQ(sum.value(), 3);
}

TEST_F(SmallSamples, allocate) {
  std::int64_t used = 0;
  const auto use = [&](std::int64_t) { ++used; };

  // sample allocate
  zkr::counter ids(client, {.path = "/app/ids"});

  auto block = ids.allocate(100);
  if (block) {
    for (auto id = block->first; id < block->first + block->count; ++id) use(id);
  }
  // end
  EXPECT_EQ(used, 100);
}

TEST_F(SmallSamples, barrier) {
  // sample barrier
  zkr::barrier maintenance(client, {.path = "/app/maintenance"});

  maintenance.set().value();   // one process blocks the others
  maintenance.lift().value();  // and later lets them continue

  auto passed = maintenance.wait({.timeout = 1min});  // the others call this before each step
  // end
  EXPECT_TRUE(passed);
}

TEST_F(SmallSamples, double_barrier) {
  int worked = 0;
  const auto work = [&] { ++worked; };

  // sample double_barrier
  zkr::double_barrier round(client, {.path = "/app/round", .member_count = 1, .id = "worker-1"});

  auto inside = round.enter({.timeout = 1min});  // until all are in
  if (inside) {
    work();
    auto left = inside->leave({.timeout = 1min});  // until all have left
    if (!left) std::cerr << "the others may still be at work: " << left.error().message() << '\n';
  }
  // end
  EXPECT_EQ(worked, 1);
}

TEST_F(SmallSamples, changes) {
  ASSERT_TRUE(client.create("/config"));
  ASSERT_TRUE(client.create("/config/orders", "a=1"));
  const auto read_everything = [] {};
  std::atomic<int> read = 0;
  const auto read_again = [&](const std::string& what) { read += what == "orders" ? 1 : 0; };

  // sample publish
  zkr::change_notifications changes(client, {.path = "/config/changes", .prefix = "config_change_"});

  const zkr::node now = client.get("/config/orders").value();
  auto done = changes.publish("orders", zkr::transaction().set("/config/orders", "a=2", now.stat.version));
  if (!done && done.error().code() == zkr::errc::bad_version) std::cout << "another was faster: nothing is announced\n";
  // end
  ASSERT_TRUE(done);

  // sample observe_changes
  zkr::subscription reading = changes.observe([&](const zkr::change_report& report) {
    if (report.may_have_missed) return read_everything();
    for (const auto& change : report.changes) read_again(change.data);
  });
  // end
  while (read == 0) {
    ASSERT_TRUE(changes.publish("orders"));
    std::this_thread::yield();
  }
}

}  // namespace
