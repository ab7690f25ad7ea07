#include <fcntl.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <sys/inotify.h>

#include <array>
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <set>
#include <thread>

#include "core/descriptor.hpp"
#include "support/code_of.hpp"
#include "support/in_child.hpp"
#include "support/public_objects.hpp"
#include "zkrecipes/node_lease.hpp"
#include "zkrecipes/pollable_executor.hpp"
#include "zkrecipes/recipes/broker_registry.hpp"
#include "zkrecipes/recipes/claim_election.hpp"
#include "zkrecipes/recipes/config_store.hpp"
#include "zkrecipes/recipes/config_value.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/recipes/partition_map.hpp"
#include "zkrecipes/recipes/service_discovery.hpp"
#include "zkrecipes/recipes/tree_cache.hpp"
#include "zkrecipes/testing/server_fixture.hpp"

// A forked child inherits nothing that is alive. See "In a forked child" in zkrecipes/client.hpp.
namespace zkr::testing::fork_rule {

using namespace std::chrono_literals;
using after_fork = server_fixture<::testing::Test>;

/// Runs expectations in a forked child.
template <typename Checks>
void expect_in_child(Checks checks) {
  std::fflush(stdout);
  EXPECT_EQ(0, in_child([&] {
              checks();
              return ::testing::Test::HasFailure() ? 1 : 0;
            }));
}

template <typename T>
bool is_closed(const result<T>& outcome) {
  return !outcome.has_value() && outcome.error().code() == errc::closed;
}

bool is_readable(int descriptor) {
  pollfd polled{descriptor, POLLIN, 0};
  return ::poll(&polled, 1, 0) == 1 && polled.revents == POLLIN;
}

std::set<std::string> open_sockets() {
  std::set<std::string> all;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd")) {
    if (entry.is_socket()) all.insert(std::filesystem::read_symlink(entry));
  }
  return all;
}

TEST_F(after_fork, every_object_is_closed_and_runs_no_handler_of_the_parent) {
  for (const auto& kind : public_objects()) {
    SCOPED_TRACE(kind.name);
    const auto in_parent = [parent = ::getpid()] { EXPECT_EQ(::getpid(), parent); };
    auto zk = connect();
    auto object = kind.make(zk, 1);
    auto watching = object.observe(in_parent);
    ASSERT_TRUE(object.block({}));
    object.start([in_parent](const auto&) { in_parent(); });
    expect_in_child([&] {
      EXPECT_TRUE(is_closed(object.block({})));
      int closed = 0;
      object.start([&](const auto& outcome) { closed += is_closed(outcome) ? 1 : 0; });
      EXPECT_EQ(closed, 1);
      watching = object.observe([] {});
      watching = {};
      object = {};
      zk = {};
    });
    EXPECT_TRUE(zk.exists("/"));
  }
}

TEST_F(after_fork, only_while_accepts_a_grant_of_the_parent_only_if_the_server_can_check_it) {
  auto zk = connect();
  ASSERT_TRUE(zk.create("/data", "") && zk.create("/owner", "", {.mode = create_mode::ephemeral}));
  const auto by_name = lease_node(zk, "/owner").value();
  const auto lock = mutex(zk, {.path = "/lock"}).acquire().value();
  const auto term = claim_election(zk, {.path = "/leader", .id = "a"}).campaign().value();
  const auto hosts = zookeeper().connect_string();
  expect_in_child([&] {
    const auto write_under = [&](const grant& held, const std::string& chroot = "") {
      auto own = client::connect({.hosts = hosts + chroot}).value();
      return code_of(own.commit(transaction().only_while(held).set("/data", "child")));
    };
    EXPECT_EQ(write_under(by_name), errc::ownership_lost);
    EXPECT_EQ(write_under(lock, "/data"), errc::invalid_argument);
    EXPECT_EQ(write_under(lock), errc::ok);
    EXPECT_EQ(write_under(term), errc::ok);
  });
  EXPECT_EQ(zk.exists("/data")->version, 2);
}

TEST_F(after_fork, every_view_keeps_its_data_and_is_closed_even_if_a_thread_was_reading_it) {
  auto zk = connect();
  service_discovery discovery(zk, {.base_path = "/services"});
  const auto registered = discovery.register_service({.name = "s"}).value();
  ASSERT_TRUE(zk.create("/number", "7"));
  node_cache one(zk, {.path = "/number"});
  tree_cache tree(zk, {.path = "/services"});
  config_value<int> number(zk, {.path = "/number", .parse = config_number(0, 9)});
  config_store store(zk, {.path = "/store"});
  partition_observer partitions(zk, "/group");
  ASSERT_TRUE(store.publish({{"k", "v"}}));
  ASSERT_TRUE(one.start() && tree.start() && number.start() && store.start() && partitions.start());
  const auto members = membership(zk, {.path = "/services/s"}).observe({});
  const auto brokers = broker_registry(zk).observe([](const auto&) {});
  auto provider = discovery.provide("s").value();

  // Returns the names of the views that are not as expected.
  const auto views_unlike = [&](freshness expected) {
    std::string names;
    const auto check = [&](const char* name, const auto& view) {
      const bool closed = view.problem && view.problem->code() == errc::closed;
      auto state = expected;
      if constexpr (requires { view.state; }) {
        state = view.state;
      } else {
        state = view.freshness;
      }
      if (state != expected || closed != (expected == freshness::suspended)) names += name;
    };
    const auto check_pointer = [&](const char* name, const auto& view) { check(name, *view); };
    check(" node_cache", one.snapshot());
    check_pointer(" tree_cache", tree.snapshot());
    check_pointer(" config_value", number.snapshot());
    check_pointer(" config_store", store.snapshot());
    check_pointer(" partition_observer", partitions.snapshot());
    check(" member_view", members.members());
    check(" broker_view", brokers.brokers());
    check(" service_provider", provider.instances());
    if (!provider.pick()) names += " pick";
    if ((registered.status().presence == presence::ended) == (expected == freshness::fresh)) names += " registration";
    return names;
  };
  ASSERT_TRUE(eventually([&] { return views_unlike(freshness::fresh).empty(); }));
  const std::jthread reader([&](const std::stop_token& stop) {
    while (!stop.stop_requested()) (void)views_unlike(freshness::fresh);
  });
  for (int round = 0; round < 50 && !HasFailure(); ++round) {
    expect_in_child([&] {
      EXPECT_EQ(views_unlike(freshness::suspended), "");
      EXPECT_EQ(store.snapshot()->generation, 1U);
      EXPECT_EQ(members.members().members.size(), 1U);
      int reported = 0;
      const auto watching = number.observe([&](const auto& now) { reported = now.problem ? *now.value : -1; });
      EXPECT_EQ(reported, 7);
      one.async_wait_for(1, [](const result<void>& outcome) { EXPECT_TRUE(is_closed(outcome)); });
      expect_in_child([&] { EXPECT_EQ(views_unlike(freshness::suspended), ""); });
    });
  }
  EXPECT_EQ(views_unlike(freshness::fresh), "");
}

TEST(forked_executor, each_process_has_its_own_tasks_and_wakeups) {
  const auto loop = pollable_executor::create().value();
  const int number = loop->descriptor();
  const std::function<void(int)> use = [&](int generations) {
    EXPECT_EQ(loop->descriptor(), number);
    EXPECT_FALSE(is_readable(number));
    loop->execute([] {});
    if (generations > 0) expect_in_child([&] { use(generations - 1); });
    EXPECT_TRUE(is_readable(number));
    EXPECT_EQ(loop->run_pending(), 1U);
  };
  use(2);
}

TEST(forked_executor, only_the_parent_runs_the_tasks_after_one_that_forks) {
  const auto loop = pollable_executor::create().value();
  pid_t child = -1;
  int later = 0;
  loop->execute([&] { child = ::fork(); });
  loop->execute([&] { ++later; });
  loop->run_pending();
  if (child == 0) ::_exit(later);
  int status = -1;
  ASSERT_EQ(::waitpid(child, &status, 0), child);
  EXPECT_EQ(status, 0);
  EXPECT_EQ(later, 1);
}

TEST_F(after_fork, a_child_may_reuse_all_descriptor_numbers_and_fork_again) {
  const auto loop = pollable_executor::create().value();
  auto zk = connect();
  expect_in_child([&] {
    const int null = ::open("/dev/null", O_RDONLY);
    for (int number = 3; number < 100; ++number) ::dup2(null, number);
    zk = {};
    expect_in_child([] {
      for (int number = 3; number < 100; ++number) EXPECT_TRUE(is_readable(number)) << number;
    });
  });
}

TEST(forked_sockets, a_child_has_none_even_while_they_are_being_opened) {
  const auto before = open_sockets();
  const auto zookeeper = server::start().value();
  const client_options options{.hosts = zookeeper.connect_string(), .transport = client_transport::native};
  const std::jthread connecting([&](const std::stop_token& stop) {
    while (!stop.stop_requested()) EXPECT_TRUE(client::connect(options));
  });
  for (int round = 0; round < 100 && !HasFailure(); ++round) {
    expect_in_child([&] { EXPECT_EQ(open_sockets(), before); });
  }
}

TEST(forked_daemon, takes_over_the_port_and_the_locked_files_of_its_parent) {
  std::string directory = std::filesystem::temp_directory_path() / "zkr-fork-XXXXXX";
  ASSERT_NE(::mkdtemp(directory.data()), nullptr);
  struct service {
    service(const std::string& in, std::uint16_t port)
        : zookeeper(server::start({.port = port, .data_dir = in + "/data"}).value()),
          zk(client::connect({.hosts = zookeeper.connect_string(), .session_file = in + "/client"}).value()),
          broker(broker_registry(zk, {.session_file = in + "/broker"})
                     .register_broker(1, {.endpoints = {{.host = "h", .port = 1}}})
                     .value()) {}
    server zookeeper;
    client zk;
    registration broker;
  };
  std::array<int, 2> report{};
  ASSERT_EQ(::pipe(report.data()), 0);
  expect_in_child([&] {
    auto inherited = std::make_unique<service>(directory, 0);
    const pid_t parent = ::getpid();
    ASSERT_EQ(::daemon(1, 1), 0);
    ::alarm(static_cast<unsigned>(30 * time_factor()));
    ASSERT_TRUE(eventually([parent] { return ::kill(parent, 0) != 0; }));
    service own(directory, inherited->zookeeper.port());
    inherited.reset();
    ASSERT_TRUE(own.zk.exists(own.broker.path()));
    ASSERT_EQ(::write(report[1], "y", 1), 1);
  });
  ::close(report[1]);
  char answer = 0;
  while (::read(report[0], &answer, 1) > 0) continue;
  ::close(report[0]);
  EXPECT_EQ(answer, 'y');
  std::filesystem::remove_all(directory);
}

TEST(forked_successor, waits_for_the_session_file_of_a_parent_that_is_ending) {
  const auto zookeeper = server::start().value();
  const std::string file = std::filesystem::temp_directory_path() / ("zkr-successor-" + std::to_string(::getpid()));
  const client_options options{.hosts = zookeeper.connect_string(), .session_file = file};
  auto zk = client::connect(options).value();
  const zkr::detail::descriptor opens(::inotify_init1(IN_CLOEXEC));
  ASSERT_GE(::inotify_add_watch(opens.get(), file.c_str(), IN_OPEN), 0);
  const std::jthread ending([&] {
    inotify_event event{};
    EXPECT_GT(::read(opens.get(), &event, sizeof event), 0);
    EXPECT_TRUE(zk.exists("/"));  // Meanwhile the child finds the file locked.
    zk.close();
  });
  expect_in_child([&] { ASSERT_TRUE(client::connect(options)); });
  std::filesystem::remove(file);
}

}  // namespace zkr::testing::fork_rule
