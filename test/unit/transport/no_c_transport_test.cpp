// Only a build without libzookeeper-mt has these tests.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>

#include "zkrecipes/client.hpp"
#include "zkrecipes/server.hpp"

namespace zkr::no_c_transport_test {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

struct without_libzookeeper : ::testing::Test {
  ~without_libzookeeper() override { ::unsetenv("ZKRECIPES_TRANSPORT"); }

  static void expect_rejection(const result<client>& connected, const char* setting) {
    ASSERT_FALSE(connected);
    EXPECT_EQ(connected.error().code(), errc::unsupported);
    EXPECT_THAT(connected.error().message(), AllOf(HasSubstr(setting), HasSubstr("built without libzookeeper"),
                                                   HasSubstr("ZKRECIPES_WITH_LIBZOOKEEPER")));
  }

  server zookeeper = server::start({}).value();
};

TEST_F(without_libzookeeper, the_option_is_rejected_in_every_start_mode) {
  for (const auto start : {start_mode::wait, start_mode::background}) {
    client_options options{.hosts = zookeeper.connect_string()};
    options.start = start;
    options.transport = client_transport::libzookeeper;
    expect_rejection(client::connect(options), "transport: ");
  }
}

TEST_F(without_libzookeeper, the_environment_variable_is_rejected_unless_the_option_overrides_it) {
  ::setenv("ZKRECIPES_TRANSPORT", "libzookeeper", 1);
  expect_rejection(client::connect({.hosts = zookeeper.connect_string()}), "ZKRECIPES_TRANSPORT");
  EXPECT_TRUE(client::connect({.hosts = zookeeper.connect_string(), .transport = client_transport::native}));
}

}  // namespace
}  // namespace zkr::no_c_transport_test
