#include <gtest/gtest.h>

#include <atomic>
#include <thread>
#include <vector>

#include "support/eventually.hpp"
#include "zkrecipes/client.hpp"
#include "zkrecipes/recipes/machine.hpp"
#include "zkrecipes/server.hpp"

// Machines and what listens to them, on real threads: a machine may be over before run() has returned.
namespace zkr::recipes {
namespace {

using namespace std::chrono_literals;
using zkr::testing::eventually;

/// Finishes at once, or when it is told to.
class brief final : public machine {
 public:
  explicit brief(bool at_once) : at_once_(at_once) {}
  void on(const event& what, context&, actions& out) override {
    const bool told = std::holds_alternative<cancel>(what);
    if (told) out.emplace_back(emit_action{.what = emit_failed, .problem = error(std::get<cancel>(what).why, "brief")});
    if (at_once_ || told) out.emplace_back(finish{});
  }

 private:
  const bool at_once_;
};

struct tally {
  std::atomic<int> begun = 0;
  std::atomic<int> cancelled = 0;
  std::atomic<int> finished = 0;
  std::atomic<int> out_of_order = 0;
  std::atomic<int> alive = 0;
};

class listening final : public driver::listener {
 public:
  listening(tally& all, bool cancels) : all_(all), cancels_(cancels) { ++all_.alive; }
  ~listening() override { --all_.alive; }
  void on_begin(const std::weak_ptr<driver>& runs) override {
    ++all_.begun;
    if (std::exchange(begun_, true)) ++all_.out_of_order;
    if (cancels_) runs.lock()->post(cancel{});
  }
  void on_emit(const emit_action&) override {
    if (!begun_) ++all_.out_of_order;
    ++all_.cancelled;
  }
  void on_granted(grant) override {}
  void on_wait_ended(const error&) override {}
  void on_finish() override {
    if (!begun_) ++all_.out_of_order;
    ++all_.finished;
  }

 private:
  tally& all_;
  const bool cancels_;
  bool begun_ = false;  // on the scheduler thread only
};

constexpr int machines = 4000;

/// From several threads: then the scheduler thread is awake and takes up what comes at once, often before run() has returned.
void run_many(const client& on, tally& all, bool at_once) {
  constexpr int threads = 4;
  std::vector<std::jthread> running;
  for (int i = 0; i < threads; ++i) {
    running.emplace_back([&] {
      for (int k = 0; k < machines / threads; ++k) {
        driver::run(on, std::make_unique<brief>(at_once), std::make_shared<listening>(all, !at_once));
      }
    });
  }
}

TEST(driver, one_that_is_over_at_once_leaves_nothing_behind) {
  auto zookeeper = server::start().value();
  tally all;
  auto zk = client::connect({.hosts = zookeeper.connect_string()}).value();
  run_many(zk, all, true);
  EXPECT_TRUE(eventually([&] { return all.finished == machines && all.alive == 0; })) << all.alive << " are left";
  EXPECT_EQ(all.begun, machines);
  EXPECT_EQ(all.out_of_order, 0);
}

TEST(driver, listener_has_it_before_anything_comes_and_what_is_posted_there_arrives) {
  auto zookeeper = server::start().value();
  tally all;
  auto zk = client::connect({.hosts = zookeeper.connect_string()}).value();
  run_many(zk, all, false);
  EXPECT_TRUE(eventually([&] { return all.finished == machines && all.alive == 0; })) << all.alive << " are left";
  EXPECT_EQ(all.cancelled, machines);
  EXPECT_EQ(all.out_of_order, 0);
}

TEST(driver, on_a_closed_client_it_ends_too) {
  auto zookeeper = server::start().value();
  tally all;
  auto zk = client::connect({.hosts = zookeeper.connect_string()}).value();
  zk.close();
  driver::run(zk, std::make_unique<brief>(false), std::make_shared<listening>(all, true));
  EXPECT_TRUE(eventually([&] { return all.begun == 1; }));
  zk = client();
  EXPECT_TRUE(eventually([&] { return all.alive == 0; }));
}

}  // namespace
}  // namespace zkr::recipes
