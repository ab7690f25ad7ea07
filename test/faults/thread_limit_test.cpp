#include <gtest/gtest.h>
#include <pthread.h>

#include <limits>

#include "support/code_of.hpp"
#include "support/eventually.hpp"
#include "zkrecipes/client.hpp"
#include "zkrecipes/server.hpp"

namespace zkr::testing::thread_limit_test {

/// Lets pthread_create fail, with a default stack that cannot be mapped. RLIMIT_NPROC would not apply to root.
class no_more_threads {
 public:
  no_more_threads() {
    EXPECT_EQ(pthread_getattr_default_np(&before_), 0);
    pthread_attr_t huge;
    pthread_attr_init(&huge);
    pthread_attr_setstacksize(&huge, std::numeric_limits<std::size_t>::max() / 16 * 15);
    EXPECT_EQ(pthread_setattr_default_np(&huge), 0);
    pthread_attr_destroy(&huge);
  }
  ~no_more_threads() {
    pthread_setattr_default_np(&before_);
    pthread_attr_destroy(&before_);
  }

 private:
  pthread_attr_t before_{};
};

TEST(thread_limit, fails_a_new_client_and_only_delays_the_next_session_of_a_running_one) {
  auto zookeeper = server::start({}).value();
  auto running = client::connect({.hosts = zookeeper.connect_string()}).value();
  const auto first = running.session();
  {
    const no_more_threads limit;
    EXPECT_EQ(code_of(client::connect({.hosts = zookeeper.connect_string()})), errc::io_error);
    zookeeper.expire_session(first.id);
    ASSERT_TRUE(eventually([&] { return running.session().generation > first.generation + 1; }));
  }
  EXPECT_TRUE(eventually([&] { return running.exists("/").has_value(); }));
}

}  // namespace zkr::testing::thread_limit_test
