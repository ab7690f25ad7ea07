#include <gtest/gtest.h>

#include <atomic>
#include <cstdlib>
#include <future>
#include <new>

#include "core/virtual_scheduler.hpp"
#include "support/other_process.hpp"
#include "unit/transport/test_stream.hpp"
#include "zkrecipes/client.hpp"

// What an operation allocates in steady state. All of C++'s operator new of this process is counted, on every thread: it
// is ours alone, for libzookeeper is written in C and calls malloc, and the server is another process.

namespace {
std::atomic<std::size_t> allocations = 0;
}

void* operator new(std::size_t bytes) {
  allocations.fetch_add(1, std::memory_order_relaxed);
  if (void* const made = std::malloc(bytes != 0 ? bytes : 1)) return made;
  std::abort();
}
// A sanitizer brings its own version of this form, whose memory the functions below must not free. std::stable_sort calls it.
void* operator new(std::size_t bytes, const std::nothrow_t& /*tag*/) noexcept { return operator new(bytes); }
void operator delete(void* made) noexcept { std::free(made); }
void operator delete(void* made, std::size_t /*bytes*/) noexcept { std::free(made); }

namespace zkr::testing {
namespace {

constexpr int operations_counted = 400;

/// Runs an operation until its queues have grown, then counts. @return allocations of one.
template <typename Run>
double of_each(Run run) {
  for (int i = 0; i < 100; ++i) run();
  const auto before = allocations.load();
  for (int i = 0; i < operations_counted; ++i) run();
  return static_cast<double>(allocations.load() - before) / operations_counted;
}

class allocations_of : public ::testing::Test {
 protected:
  other_process zookeeper;
  client zk = client::connect({.hosts = zookeeper.hosts()}).value();
  // Texts longer than what a std::string holds in itself, made once: those that are passed by value are the caller's.
  const std::string path = "/a/path/that/is/longer/than/a/short/string";
  const std::string data = std::string(100, 'x');

  void SetUp() override {
    for (auto slash = path.find('/', 1); slash != std::string::npos; slash = path.find('/', slash + 1)) {
      ASSERT_TRUE(zk.create(path.substr(0, slash)));
    }
    ASSERT_TRUE(zk.create(path, data));
  }

  /// Eight in flight, until all have ended.
  template <typename Start>
  double pipelined(Start start) {
    constexpr int width = 8;
    std::atomic<int> left = 0;
    return of_each([&] {
             left = width;
             for (int i = 0; i < width; ++i)
               start([&left](const auto& answer) {
                 EXPECT_TRUE(answer);
                 if (--left == 0) left.notify_one();
               });
             for (int now = left; now != 0; now = left) left.wait(now);
           }) /
           width;
  }
};

// What the caller makes: the copy of the path, and the copy of the data where it is given. What the caller gets: the data.
constexpr double given_path = 1;
constexpr double given_data = 1;
constexpr double got_data = 1;
constexpr double ours = 1.1;  // the call itself, and blocks for two queues, once in 16 and once in 32 times

TEST_F(allocations_of, async_get) {
  EXPECT_LE(pipelined([&](auto done) { zk.async_get(path, done); }), given_path + got_data + ours);
}

TEST_F(allocations_of, async_exists) {
  EXPECT_LE(pipelined([&](auto done) { zk.async_exists(path, done); }), given_path + ours);
}

TEST_F(allocations_of, async_set) {
  EXPECT_LE(pipelined([&](auto done) { zk.async_set(path, data, any_version, done); }), given_path + given_data + ours);
}

// A caller that waits needs a place to wait at, which the answer may outlive.
TEST_F(allocations_of, blocking_exists) {
  EXPECT_LE(of_each([&] { EXPECT_TRUE(zk.exists(path)); }), given_path + ours + 1);
}

/// A session on virtual time. Its tests send so few requests that they fit in the first block of the session's queue.
class send_buffers : public ::testing::Test {
 protected:
  void SetUp() override {
    stream->writes.reserve(100);
    ASSERT_TRUE(session->open());
  }
  void TearDown() override {
    session->abandon();
    clock.run_for(std::chrono::seconds(2));
  }

  /// Submits a request, and a second one during the write of the first.
  auto allocations_of_two_requests(std::string_view path = "/a") {
    clock.run_for(std::chrono::milliseconds(1));
    const auto submit = [&] {
      EXPECT_EQ(session->submit(++id, wire::exists_request{path}, transport::watch_mode::none), errc::ok);
    };
    stream->during_next_write = submit;
    const auto before = allocations.load();
    submit();
    return allocations.load() - before;
  }

  detail::virtual_scheduler clock;
  std::shared_ptr<transport::test_stream> stream = std::make_shared<transport::test_stream>(clock);
  transport::connections hears;
  std::shared_ptr<transport::native_session> session = std::make_shared<transport::native_session>(
      transport::transport_options{.hosts = "127.0.0.1:1", .chroot = {}, .session_timeout = std::chrono::seconds(12)},
      hears,
      transport::session_environment{
          .clock = clock, .connect = [this](const auto&) { return stream; }, .random = [] { return 0U; }});
  std::uint64_t id = 0;
};

TEST_F(send_buffers, are_reused_if_a_request_is_submitted_during_a_write) {
  allocations_of_two_requests();  // Both buffers grow.
  for (int round = 0; round < 3; ++round) EXPECT_EQ(allocations_of_two_requests(), 0U);
  EXPECT_EQ(stream->writes.size(), 1U + 2 * 4) << "the handshake, and a write for each request";
}

TEST_F(send_buffers, are_not_both_kept_if_they_are_large) {
  allocations_of_two_requests("/" + std::string(100'000, 'a'));
  EXPECT_GT(allocations_of_two_requests(), 0U) << "the second buffer is new";
}

}  // namespace
}  // namespace zkr::testing
