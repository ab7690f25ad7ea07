#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <utility>

#include "zkrecipes/client.hpp"
#include "zkrecipes/server.hpp"

namespace zkr::testing {

/// A fixture with a bundled server of its own, and one client of that server.
struct with_client : ::testing::Test {
  [[nodiscard]] client connect(std::shared_ptr<observer> reports = nullptr) const {
    return client::connect({.hosts = host.connect_string(), .observer = std::move(reports)}).value();
  }

  server host = server::start({.tick_time = std::chrono::seconds(2)}).value();
  client zk = connect();
};

}  // namespace zkr::testing
