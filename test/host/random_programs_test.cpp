#include <gtest/gtest.h>
#include <malloc.h>
#include <unistd.h>

#include <cinttypes>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <future>

#include "host/process_counts.hpp"
#include "host/random_program.hpp"
#include "support/eventually.hpp"
#include "support/public_objects.hpp"
#include "zkrecipes/client.hpp"
#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/recipes/persistent_node.hpp"

static std::atomic<std::size_t> live_bytes = 0;

// A sanitizer needs its own allocator. The address sanitizer then finds the leaks.
#if !ZKR_TEST_SANITIZED
void* operator new(std::size_t size) {
  void* const block = std::malloc(size);
  if (block == nullptr) throw std::bad_alloc();
  live_bytes += ::malloc_usable_size(block);
  return block;
}
void operator delete(void* block) noexcept {
  live_bytes -= ::malloc_usable_size(block);
  std::free(block);
}
void operator delete(void* block, std::size_t /*size*/) noexcept { operator delete(block); }
#endif

namespace zkr::testing::random_programs {
namespace {

using namespace std::chrono_literals;

std::uint64_t setting(const char* name, std::uint64_t fallback) {
  const char* const text = std::getenv(name);
  return text != nullptr ? std::stoull(text) : fallback;
}

std::atomic<std::uint64_t> running_seed = 0;

void name_seed_and_crash(int number) {
  ::dprintf(STDERR_FILENO, "crash in ZKR_TEST_PROGRAM_FIRST_SEED=%" PRIu64 "\n", running_seed.load());
  std::signal(number, SIG_DFL);
  std::raise(number);
}

/// A leader that shares only the library's threads with the programs.
class bystander {
 public:
  /// Returns true if a request passes through all shared threads, and the leadership is still held.
  bool is_served() {
    const auto served = std::make_shared<std::promise<bool>>();
    auto answer = served->get_future();
    zk_.async_get("/", [&threads = *threads_, served](const result<node>& got) {
      threads.loss_clock().post([&threads, served, read = got.has_value()] {
        threads.reaper().execute([served, read] { served->set_value(read); });
      });
    });
    return answer.wait_for(15s * time_factor()) == std::future_status::ready && answer.get() && leads();
  }
  [[nodiscard]] bool leads() const { return lead_.held(); }

 private:
  server zookeeper_ = server::start().value();
  const std::shared_ptr<runtime> threads_ = runtime::shared_default();
  client zk_ = client::connect({.hosts = zookeeper_.connect_string(), .session_timeout = 40s}).value();
  leadership lead_ = leader_election(zk_, {.path = "/bystander"}).campaign().value();
};

/// Runs programs on new servers until one fails. If one hangs, the process exits, because its threads cannot be joined.
void run_programs(std::uint64_t first, std::uint64_t end, journal& log) {
  auto zookeeper = server::start().value();
  bystander other;
  const std::function<void()> use_bystander = [&] {
    if (other.is_served()) return;
    log.fail(other.leads() ? "the bystander is not served" : "the bystander has lost its leadership");
  };
  auto& seed = running_seed;
  seed = first;
  auto running = std::async(std::launch::async, [&] {
    for (; seed < end && !log.has_failed(); ++seed) {
      log.clear();
      log.note("ZKR_TEST_PROGRAM_FIRST_SEED=" + std::to_string(seed));
      run_program(seed, zookeeper, use_bystander, log);
      use_bystander();
    }
  });
  for (auto before = first; running.wait_for(30s * time_factor()) != std::future_status::ready; before = seed) {
    if (seed != before) continue;
    log.fail("the program hangs");
    use_bystander();
    std::fputs(log.text().c_str(), stderr);
    std::_Exit(1);
  }
  running.get();
}

TEST(random_programs, keep_the_rule_for_handlers_and_leave_nothing_behind) {
  constexpr std::uint64_t programs_per_server = 100;
  constexpr std::size_t static_bytes = 16'384;  // Static variables are created on their first use.
  const auto first = setting("ZKR_TEST_PROGRAM_FIRST_SEED", 1);
  const auto end = first + setting("ZKR_TEST_PROGRAMS", is_sanitized ? 300 : 1000);
  std::signal(SIGABRT, name_seed_and_crash);
  if (!is_sanitized) std::signal(SIGSEGV, name_seed_and_crash);
  ASSERT_TRUE(bystander().is_served());
  const std::size_t bytes = live_bytes;
  const auto threads = thread_count();
  const auto descriptors = descriptor_count();
  for (auto seed = first; seed < end; seed += programs_per_server) {
    journal log;
    run_programs(seed, std::min(seed + programs_per_server, end), log);
    ASSERT_FALSE(log.has_failed()) << log.text();
    log.clear();
    ASSERT_TRUE(eventually([&] {
      return live_bytes <= bytes + static_bytes && thread_count() <= threads && descriptor_count() <= descriptors;
    })) << "after the programs from seed "
        << seed << ", " << live_bytes - bytes << " bytes, " << thread_count() - threads << " threads and "
        << descriptor_count() - descriptors << " descriptors are left";
  }
}

// The clients of the random programs do not live long enough to show this.
TEST(random_programs, ended_subscriptions_leave_no_memory_in_a_client_that_lives_on) {
  const auto zookeeper = server::start().value();
  auto zk = client::connect({.hosts = zookeeper.connect_string()}).value();
  const auto check = [&](const std::string& name, const std::function<void()>& subscribe_once) {
    constexpr std::size_t count = 100;
    // Buffers grow for a while, but a leak shows in every round.
    for (int round = 0; round < 20; ++round) {
      const std::size_t before = live_bytes;
      for (std::size_t i = 0; i < count; ++i) {
        subscribe_once();
        std::promise<void> handled;
        auto reply = handled.get_future();
        zk.async_get("/", [handled = std::move(handled)](const result<node>&) mutable { handled.set_value(); });
        reply.wait();
      }
      if (live_bytes < before + 16 * count) return;
    }
    ADD_FAILURE() << "the subscriptions of " << name << " pile up";
  };
  const auto ignore = [](const auto&...) {};
  check("watch_session", [&] { (void)zk.watch_session(ignore); });
  check("watch", [&] { (void)zk.watch("/none", ignore); });
  check("watch_children", [&] { (void)zk.watch_children("/none", ignore); });
  auto registered = persistent_node(zk, {.path = "/registered"}).start().value();
  check("registration", [&] { (void)registered.observe(ignore); });
  for (const auto& kind : public_objects()) {
    const auto object = kind.make(zk, 1);
    if (!object.observe(ignore)) continue;
    ASSERT_TRUE(object.block({})) << kind.name;
    check(kind.name, [&] { object.observe(ignore); });
  }
}

}  // namespace
}  // namespace zkr::testing::random_programs
