#pragma once

#include <gtest/gtest.h>

#include <string>
#include <utility>

#include "conformance/any_server.hpp"
#include "support/code_of.hpp"
#include "support/eventually.hpp"
#include "zkrecipes/client.hpp"

namespace zkr::testing {

/// A recipe's tests with real threads and libzookeeper, on either server: below a folder of their own.
struct with_any_server : ::testing::Test {
  const client_options how;  ///< What the clients are like; their hosts are added.
  const std::string folder = own_folder();
  client one = connect();
  client two = connect();

  explicit with_any_server(client_options clients) : how(std::move(clients)) {}

  [[nodiscard]] client connect() const {
    auto options = how;
    options.hosts = server_under_test();
    return client::connect(std::move(options)).value();
  }
};

}  // namespace zkr::testing
