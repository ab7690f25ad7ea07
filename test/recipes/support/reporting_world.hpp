#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "sim/wait_for.hpp"
#include "zkrecipes/recipes/held_lock.hpp"
#include "zkrecipes/testing/simulation.hpp"

namespace zkr::testing {

/// A simulation that collects the background errors of its clients.
struct reporting_world : ::testing::Test {
  struct collector final : observer {
    std::vector<error> all;
    void on_background_error(const error& problem) override { all.push_back(problem); }
  };

  simulation world;
  std::shared_ptr<collector> reports = std::make_shared<collector>();
  client one = connect();
  client two = connect();

  client connect() { return world.add_process().connect({.observer = reports}).value(); }
  std::string create(const std::string& path, create_mode mode = create_mode::persistent) {
    return wait_for<created>(world, [&](auto done) { two.async_create(path, "", {.mode = mode}, std::move(done)); })
        .value()
        .path;
  }
  void remove(const std::string& path) {
    wait_for<void>(world, [&](auto done) { two.async_remove(path, any_version, std::move(done)); }).value();
  }
  /// Waits for at most ten seconds.
  template <typename Held = held_lock, typename Lock>
  result<Held> acquire(Lock lock) {
    return wait_for<Held>(world, [&](auto done) { lock.async_acquire(std::move(done), briefly()); });
  }
  static call_options briefly() { return {.timeout = std::chrono::seconds(10)}; }
};

}  // namespace zkr::testing
