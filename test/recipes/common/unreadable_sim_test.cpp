#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <tuple>

#include "sim/wait_for.hpp"
#include "zkrecipes/recipes/broker_registry.hpp"
#include "zkrecipes/recipes/change_notifications.hpp"
#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/recipes/service_discovery.hpp"
#include "zkrecipes/recipes/tree_cache.hpp"

// An unreadable znode never looks absent. Each listing and view meets a directory with two children and a missing permission.
namespace zkr::testing::unreadable_test {
namespace {

using namespace std::literals;
using ::testing::HasSubstr;

const acl_list without_read{{perms::all & ~perms::read, "world", "anyone"}};

/// What a listing or a view gives to the application.
struct sight {
  std::size_t entries = 0;
  std::optional<error> problem = std::nullopt;
};

struct scene {
  explicit scene(server_compatibility servers) : world({.compatibility = servers}) {}

  void create(const std::string& path, const std::string& data = {}) {
    const create_options how{.mode =
                                 path.starts_with("/brokers/ids/") ? create_mode::ephemeral : create_mode::persistent};
    ASSERT_TRUE(wait_for<created>(world, [&](auto done) { owner.async_create(path, data, how, std::move(done)); }));
  }
  void set_acl(const std::string& path, const acl_list& acl) {
    ASSERT_TRUE(
        wait_for<void>(world, [&](auto done) { owner.async_set_acl(path, acl, any_version, std::move(done)); }));
  }
  template <typename T, typename Start>
  sight listing(Start start) {
    const auto all = wait_for<std::vector<T>>(world, start);
    return all ? sight{all->size()} : sight{0, all.error()};
  }

  simulation world;
  client owner = world.add_process().connect().value();
  client zk = world.add_process().connect().value();
};

struct reader {
  std::string name;
  std::string child;  ///< The name of a child, without its last digit.
  std::string data;
  std::function<sight(scene&)> read;
  std::size_t with_one_readable = 1;  ///< How many entries it has if the first child cannot be read.

  friend std::ostream& operator<<(std::ostream& to, const reader& one) { return to << one.name; }
};

const std::string directory = "/brokers/ids";

service_discovery services_of(scene& at) { return {at.zk, {.base_path = "/brokers"}}; }

std::vector<reader> all_readers() {
  const auto instance = to_json(service_instance{.name = "ids", .id = "i", .address = "h"}).value();
  const auto kafka = to_json(broker_info{.endpoints = {{.host = "h", .port = 1}}});
  return {
      {"members", "", "x",
       [](scene& at) {
         return at.listing<member>(
             [&](auto done) { membership(at.zk, {.path = directory}).async_members(std::move(done)); });
       },
       2},
      {"member_view", "", "x",
       [](scene& at) {
         const auto view = membership(at.zk, {.path = directory}).observe({});
         at.world.run_for(1s);
         return sight{view.members().members.size(), view.members().problem};
       },
       2},
      {"instances", "", instance,
       [](scene& at) {
         return at.listing<discovered_instance>(
             [&](auto done) { services_of(at).async_instances("ids", std::move(done)); });
       }},
      {"service_view", "", instance,
       [](scene& at) {
         sight last;
         const auto view = services_of(at).observe("ids", [&last](const service_change& change) {
           last = {change.now.instances.size(), change.now.problem};
         });
         at.world.run_for(1s);
         return last;
       }},
      {"service_provider", "", instance,
       [](scene& at) {
         auto provider = wait_for<service_provider>(
             at.world, [&](auto done) { services_of(at).async_provide("ids", {}, std::move(done)); });
         if (!provider) return sight{0, provider.error()};
         EXPECT_NE(provider->pick().has_value(), provider->instances().problem.has_value());
         return sight{provider->instances().instances.size(), provider->instances().problem};
       }},
      {"brokers", "", kafka,
       [](scene& at) {
         return at.listing<broker>([&](auto done) { broker_registry(at.zk).async_brokers(std::move(done)); });
       }},
      {"broker_view", "", kafka,
       [](scene& at) {
         const auto view = broker_registry(at.zk).observe({});
         at.world.run_for(1s);
         return sight{view.brokers().brokers.size(), view.brokers().problem};
       }},
      {"change_notifications", "change_000000000", "x",
       [](scene& at) {
         sight all;
         const auto watching =
             change_notifications(at.zk, {.path = directory}).observe([&all](const change_report& report) {
               all = {all.entries + report.changes.size(), report.problem};
             });
         at.world.run_for(1s);
         return all;
       }},
      {"tree_cache", "", "x",
       [](scene& at) {
         tree_cache cache(at.zk, {.path = directory});
         cache.async_start({});
         at.world.run_for(1s);
         const auto now = cache.snapshot();
         return sight{now->root ? now->root->children.size() : 0, now->problem};
       }},
      // A queue without its first entry would name the wrong holder, so these give nothing.
      {"contenders", "lock-000000000", "x",
       [](scene& at) {
         return at.listing<lock_contender>(
             [&](auto done) { mutex(at.zk, {.path = directory}).async_contenders(std::move(done)); });
       },
       0},
      {"participants", "latch-000000000", "x",
       [](scene& at) {
         return at.listing<participant>(
             [&](auto done) { leader_election(at.zk, {.path = directory}).async_participants(std::move(done)); });
       },
       0},
      {"election_observer", "latch-000000000", "x",
       [](scene& at) {
         sight last;
         const auto watching = leader_election(at.zk, {.path = directory}).observe([&last](const leader_change& now) {
           last = {now.leader ? 1U : 0U, now.problem};
         });
         at.world.run_for(1s);
         return last;
       },
       0},
  };
}

// The second kind of server also hides the stat of an unreadable znode.
const std::vector both_servers{server_compatibility::apache_3_8, server_compatibility::apache_3_9};

struct unreadable_znodes : ::testing::TestWithParam<reader> {};

TEST_P(unreadable_znodes, are_reported_and_leave_the_others_usable) {
  const auto& kind = GetParam();
  const auto first = directory + "/" + kind.child + "0";
  const auto second = directory + "/" + kind.child + "1";
  for (const auto servers : both_servers) {
    for (const auto& hidden : std::vector<std::vector<std::string>>{{}, {directory}, {first}, {first, second}}) {
      SCOPED_TRACE(::testing::PrintToString(hidden));
      scene at(servers);
      at.create("/brokers");
      at.create(directory);
      at.create(first, kind.data);
      at.create(second, kind.data);
      for (const auto& path : hidden) at.set_acl(path, without_read);
      ::testing::internal::CaptureStderr();  // The client has no observer.
      const auto seen = kind.read(at);
      const auto said = ::testing::internal::GetCapturedStderr() + (seen.problem ? seen.problem->message() : "");
      if (hidden.empty()) {
        EXPECT_EQ(said, "");
        EXPECT_GT(seen.entries, 0U);
        continue;
      }
      EXPECT_THAT(said, HasSubstr("no_auth"));
      EXPECT_THAT(said, HasSubstr(hidden.size() == 1 ? hidden.front() : directory));
      if (hidden == std::vector{first}) {
        EXPECT_EQ(seen.entries, kind.with_one_readable);
      }
      EXPECT_TRUE(seen.entries > 0 || seen.problem) << "an empty result must carry the problem";
    }
  }
}

INSTANTIATE_TEST_SUITE_P(each_reader, unreadable_znodes, ::testing::ValuesIn(all_readers()),
                         [](const auto& of) { return of.param.name; });

TEST(invalid_registrations, are_reported_and_a_list_without_a_valid_one_is_an_error) {
  struct reports final : observer {
    void on_background_error(const error& problem) override { paths += problem.path() + ' '; }
    std::string paths;
  };
  for (const auto& kind : all_readers()) {
    if (!kind.data.starts_with('{')) continue;
    SCOPED_TRACE(kind.name);
    scene at(server_compatibility::apache_3_9);
    const auto said = std::make_shared<reports>();
    at.zk = at.world.add_process().connect({.observer = said}).value();
    at.create("/brokers");
    at.create(directory);
    if (kind.name != "service_provider") {
      EXPECT_FALSE(kind.read(at).problem) << "an empty list is no error";
    }
    at.create(directory + "/0", "host:9092");
    EXPECT_EQ(kind.read(at).problem.value_or(error(errc::closed)).code(), errc::data_inconsistency);
    said->paths.clear();
    at.create(directory + "/1", kind.data);
    const auto seen = kind.read(at);
    EXPECT_EQ(seen.entries, 1U);
    EXPECT_FALSE(seen.problem);
    EXPECT_EQ(said->paths, directory + "/0 ");
  }
}

TEST(updated_registrations, get_the_defaults_of_a_registration) {
  scene at(server_compatibility::apache_3_9);
  const auto update = [&](registration& kept, std::string json) {
    json.insert(1, R"("custom":7,)");
    at.world.run_for(1s);
    EXPECT_TRUE(wait_for<void>(at.world, [&](auto done) { kept.async_set_data(json, std::move(done)); }));
    auto stored = at.world.find(kept.path()).value_or(node()).data;
    EXPECT_THAT(stored, HasSubstr(R"("custom":7)"));
    return stored;
  };
  broker_info info{.endpoints = {{.port = 9092}, {"SSL", "named", 9093, "SSL"}}};
  auto as_broker = wait_for<registration>(at.world, [&](auto done) {
                     broker_registry(at.zk).async_register_broker(1, info, std::move(done));
                   }).value();
  auto expected = parse_broker(at.world.find(as_broker.path()).value_or(node()).data).value();
  expected.rack = info.rack = "r2";
  const auto stored = update(as_broker, to_json(info));
  EXPECT_EQ(parse_broker(stored).value(), expected);
  EXPECT_THAT(stored, ::testing::Not(HasSubstr(R"("host":"")")));

  service_instance instance{.name = "shop", .port = 80};
  auto as_service = wait_for<service_registration>(at.world, [&](auto done) {
                      services_of(at).async_register_service(instance, std::move(done));
                    }).value();
  auto changed = as_service.instance();
  changed.port = instance.port = 81;
  EXPECT_EQ(parse_service_instance(update(as_service, to_json(instance).value())).value(), changed);
}

TEST(unreadable_member, is_the_problem_of_a_view_only_while_it_is_there_and_unreadable) {
  for (const auto servers : both_servers) {
    scene at(servers);
    at.create("/g");
    member_list now;
    const auto view =
        membership(at.zk, {.path = "/g"}).observe([&now](const member_change& change) { now = change.now; });
    const auto after = [&](duration time) {
      at.world.run_for(time);
      return std::string(to_string(now.freshness)) + (now.problem ? " " + now.problem->path() : "");
    };
    EXPECT_EQ(after(1s), "fresh");
    for (const char* path : {"/g/a", "/g/b"})
      at.owner.async_create(path, "x", {.mode = create_mode::ephemeral, .acl = without_read}, {});
    EXPECT_EQ(after(1s), "fresh /g/a");
    at.owner.async_remove("/g/a", any_version, {});
    EXPECT_EQ(after(1s), "fresh /g/b");
    at.set_acl("/g", without_read);
    at.owner.async_create("/g/c", "x", {.mode = create_mode::ephemeral}, {});
    EXPECT_EQ(after(30s), "suspended /g");
    at.set_acl("/g", open_acl());
    at.set_acl("/g/b", open_acl());
    EXPECT_EQ(after(90s), "fresh");
    EXPECT_EQ(now.members.size(), 2U);
  }
}

struct error_log final : observer {
  void on_background_error(const error& problem) override { codes.push_back(problem.code()); }
  std::vector<errc> codes;
};

TEST(unreadable_member, is_reported_once_and_is_no_problem_of_a_list_that_can_be_used) {
  for (const auto& kind : all_readers()) {
    if (!kind.name.ends_with("_view")) continue;
    scene at(server_compatibility::apache_3_9);
    for (const auto& path : {"/brokers"s, directory, directory + "/0", directory + "/1"}) at.create(path, kind.data);
    at.set_acl(directory + "/0", without_read);
    const auto heard = std::make_shared<error_log>();
    at.zk = at.world.add_process().connect({.observer = heard}).value();
    EXPECT_FALSE(kind.read(at).problem) << kind;
    EXPECT_EQ(heard->codes, std::vector{errc::no_auth}) << kind;
  }
}

TEST(unreadable_member, does_not_keep_a_provider_from_finding_a_later_instance) {
  scene at(server_compatibility::apache_3_9);
  for (const auto& path : {"/brokers"s, directory, directory + "/0"}) at.create(path);
  at.set_acl(directory + "/0", without_read);
  auto provider = wait_for<service_provider>(
      at.world, [&](auto done) { services_of(at).async_provide("ids", {}, std::move(done)); });
  ASSERT_TRUE(provider);
  at.create(directory + "/1", to_json(service_instance{.name = "ids", .id = "1", .address = "h"}).value());
  at.world.run_for(1s);
  EXPECT_TRUE(provider->pick());
}

}  // namespace
}  // namespace zkr::testing::unreadable_test
