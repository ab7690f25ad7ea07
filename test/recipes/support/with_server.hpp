#pragma once

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "support/code_of.hpp"
#include "support/eventually.hpp"
#include "zkrecipes/client.hpp"
#include "zkrecipes/server.hpp"

namespace zkr::testing {

inline const auto tick = std::chrono::milliseconds(50) * time_factor();
inline const duration session_timeout = 20 * tick;

/// A recipe's tests with the bundled server, real threads and libzookeeper.
struct with_server : ::testing::Test {
  server zk = server::start({.tick_time = tick}).value();
  client one = connect();
  client two = connect();

  [[nodiscard]] client connect() const {
    return client::connect(
               {.hosts = zk.connect_string(), .session_timeout = session_timeout, .default_acl = open_acl()})
        .value();
  }
  /// The names in a directory; none where there is no directory.
  std::vector<std::string> names_in(const std::string& directory) {
    auto list = one.children(directory);
    return list ? list->names : std::vector<std::string>{};
  }
};

}  // namespace zkr::testing
