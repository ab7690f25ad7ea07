#include <gtest/gtest.h>

#include <functional>
#include <list>
#include <set>

#include "recipes/config_store/config_index.hpp"
#include "recipes/partition_group/group_records.hpp"
#include "recipes/support/distant_world.hpp"
#include "sim/wait_for.hpp"
#include "zkrecipes/recipes/broker_registry.hpp"
#include "zkrecipes/recipes/change_notifications.hpp"
#include "zkrecipes/recipes/claim_election.hpp"
#include "zkrecipes/recipes/config_store.hpp"
#include "zkrecipes/recipes/config_value.hpp"
#include "zkrecipes/recipes/counter.hpp"
#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/recipes/membership.hpp"
#include "zkrecipes/recipes/partition_map.hpp"
#include "zkrecipes/recipes/service_discovery.hpp"
#include "zkrecipes/recipes/shared_value.hpp"
#include "zkrecipes/recipes/tree_cache.hpp"

// The contract of freshness.hpp, for every view. Each view shows a number that a writer keeps raising.
namespace zkr::testing::views_test {

using namespace std::chrono_literals;

struct screen {
  void show(const std::string& text, std::optional<freshness> how = std::nullopt) {
    if (!text.empty()) {
      went_back = went_back || std::stoi(text) < number;
      number = std::stoi(text);
    }
    state = how;
  }
  template <typename T>
  T& keep(T value) {
    kept.push_front(std::make_shared<T>(std::move(value)));
    return *static_cast<T*>(kept.front().get());
  }

  int number = 0;
  bool went_back = false;
  std::optional<freshness> state;  ///< It is unset for a subscription, which has the state of its session.
  std::list<std::shared_ptr<void>> kept;
};

using writer = std::function<void(operations&, int)>;

struct view_kind {
  std::string name;
  std::string znode;  ///< The writer needs it and its parents.
  writer write;
  std::function<void(operations&, screen&)> open;
  int round_trips = 4;  ///< Until it shows a write.

  friend std::ostream& operator<<(std::ostream& to, const view_kind& one) { return to << one.name; }
};

std::string digits(int number) { return std::to_string(number); }

view_kind setting(std::string name, const std::string& path, std::function<void(operations&, screen&)> open,
                  std::string (*text)(int) = digits) {
  const auto write = [path, text](operations& zk, int number) { zk.async_set(path, text(number), any_version, {}); };
  return {std::move(name), path, write, std::move(open)};
}

template <typename Cache, typename Text>
void follow(screen& on, Cache made, Text text) {
  auto& cache = on.keep(std::move(made));
  on.keep(cache.observe([&on, text](const auto& now) { on.show(text(now), now.state); }));
  if constexpr (requires { cache.async_start({}); }) cache.async_start({});
}

/// Publishes without waiting for a reply, as a publisher next to the servers can.
void publish(operations& zk, int number) {
  const auto text = format_config({{"k", digits(number)}});
  const recipes::config_entry entry{static_cast<std::uint64_t>(number), "u" + digits(number), 1, text.size(),
                                    recipes::checksum_of(text)};
  zk.async_create(recipes::part_paths("/v", entry).front(), text, {}, {});
  zk.async_set("/v", to_text(recipes::config_index{{entry}}), any_version, {});
}

std::vector<view_kind> all_views() {
  static const auto data = [](const auto& now) { return now.node ? now.node->data : ""; };
  static const auto leaf = [](const tree_snapshot& now) {
    return now.find("/v/a/b") != nullptr ? now.find("/v/a/b")->node->data : "";
  };
  static const auto leader = [](const leader_change& now) { return now.leader ? now.leader->id : ""; };
  return {
      setting("watch", "/v",
              [](operations& zk, screen& on) {
                on.keep(zk.watch("/v", [&on](const node_change& now) { on.show(data(now)); }));
              }),
      {"watch_children", "/v", [](operations& zk, int number) { zk.async_create("/v/" + digits(number), "", {}, {}); },
       [](operations& zk, screen& on) {
         on.keep(zk.watch_children("/v", [&on](const children_change& now) {
           int most = 0;
           for (const auto& name : now.children ? now.children->names : std::vector<std::string>())
             most = std::max(most, std::stoi(name));
           on.show(digits(most));
         }));
       }},
      setting("shared_value", "/v",
              [](operations& zk, screen& on) {
                on.keep(shared_value(zk, {.path = "/v"}).watch([&on](const node_change& now) { on.show(data(now)); }));
              }),
      setting("counter", "/v",
              [](operations& zk, screen& on) {
                on.keep(
                    counter(zk, {.path = "/v", .format = counter_format::text}).watch([&on](const counter_change& now) {
                      on.show(now.value ? std::to_string(*now.value) : "");
                    }));
              }),
      {"change_notifications", "/v",
       [](operations& zk, int number) {
         zk.async_create("/v/change_", digits(number), {.mode = create_mode::persistent_sequential}, {});
       },
       [](operations& zk, screen& on) {
         on.keep(change_notifications(zk, {.path = "/v"}).observe([&on](const change_report& now) {
           for (const auto& one : now.changes) on.show(one.data);
         }));
       },
       8},
      setting("node_cache", "/v", [](operations& zk, screen& on) { follow(on, node_cache(zk, {.path = "/v"}), data); }),
      setting("tree_cache", "/v/a/b",
              [](operations& zk, screen& on) { follow(on, tree_cache(zk, {.path = "/v"}), leaf); }),
      setting("bounded_tree_cache", "/v/a/b",
              [](operations& zk, screen& on) { follow(on, tree_cache(zk, {.path = "/v", .max_depth = 2}), leaf); }),
      setting("config_value", "/v",
              [](operations& zk, screen& on) {
                follow(on, config_value<int>(zk, {.path = "/v", .parse = config_number(0, 1'000'000)}),
                       [](const auto& now) { return now.value ? digits(*now.value) : ""; });
              }),
      {"config_store", "/v", publish,
       [](operations& zk, screen& on) {
         follow(on, config_store(zk, {.path = "/v"}),
                [](const config_view& now) { return now.generation > 0 ? now.content->at("k") : ""; });
       },
       6},
      setting("leader_election", "/v/latch-0000000000",
              [](operations& zk, screen& on) { follow(on, leader_election(zk, {.path = "/v"}), leader); }),
      setting("claim_election", "/v",
              [](operations& zk, screen& on) { follow(on, claim_election(zk, {.path = "/v"}), leader); }),
      setting("membership", "/v/a",
              [](operations& zk, screen& on) {
                on.keep(membership(zk, {.path = "/v"}).observe([&on](const member_change& all) {
                  on.show(all.now.members.empty() ? "" : all.now.members[0].data, all.now.freshness);
                }));
              }),
      setting(
          "broker_registry", "/brokers/ids/1",
          [](operations& zk, screen& on) {
            on.keep(broker_registry(zk).observe([&on](const broker_change& all) {
              on.show(all.now.brokers.empty() ? "" : digits(all.now.brokers[0].info.jmx_port), all.now.freshness);
            }));
          },
          [](int number) { return to_json(broker_info{.endpoints = {{.host = "h", .port = 1}}, .jmx_port = number}); }),
      setting(
          "service_discovery", "/v/s/i",
          [](operations& zk, screen& on) {
            on.keep(service_discovery(zk, {.base_path = "/v"}).observe("s", [&on](const service_change& all) {
              on.show(all.now.instances.empty() ? "" : all.now.instances[0].instance.address, all.now.freshness);
            }));
          },
          [](int number) {
            return to_json(service_instance{.name = "s", .id = "i", .address = digits(number)}).value();
          }),
      setting(
          "partition_observer", "/v/config",
          [](operations& zk, screen& on) {
            follow(on, partition_observer(zk, "/v"), [](const partition_map& now) {
              return now.partitions.empty() ? "" : std::to_string(now.partitions.size());
            });
          },
          [](int number) {
            return to_text(recipes::partitions::group_config{number, 0});
          }),
  };
}

/// One view, and a writer that writes three times per round trip.
struct scene {
  scene(const view_kind& of, std::uint64_t seed) : kind(of), world(seed) {
    prepare();
    kind.open(zk, shown);
  }
  void prepare() {
    for (std::size_t end = 0; end != std::string::npos;) {
      end = kind.znode.find('/', end + 1);
      const auto path = kind.znode.substr(0, end);
      const bool is_member = kind.name == "membership" && path == kind.znode;
      const create_options how{.mode = is_member ? create_mode::ephemeral : create_mode::persistent};
      while (!world.find(path))
        (void)wait_for<created>(world, [&](auto done) { other.async_create(path, "", how, std::move(done)); });
    }
  }
  [[nodiscard]] bool is_fresh() const {
    return shown.state ? shown.state == freshness::fresh : zk.session().state == session_state::connected;
  }
  bool write_until(int round_trips, const std::function<bool()>& reached) {
    for (int i = 0; i < 3 * round_trips && !reached(); ++i) {
      kind.write(other, ++written);
      world.run_for(world.round_trip / 3);
    }
    return reached();
  }
  /// Returns whether the view shows the next write, or a later one.
  bool catches_up(int round_trips) {
    return write_until(round_trips, [this, before = written] {
      return is_fresh() && shown.number > before && shown.number <= written;
    });
  }
  void reconnect() {
    world.run_for(2 * world.round_trip);
    ASSERT_TRUE(world.run_until([this] { return zk.session().state == session_state::connected; }, 5min));
  }

  /// It includes the connections that ZooKeeper 3.5 closes because it lacks a request type.
  static constexpr int to_load = 40;
  const view_kind& kind;
  distant_world world;
  simulation::process& process = world.add_process();
  client zk = process.connect().value();
  client other = world.add_process().connect().value();
  screen shown;
  int written = 0;
};

struct views : ::testing::TestWithParam<view_kind> {
  static void in_every_scene(const std::function<void(scene&)>& play) {
    for (std::uint64_t seed = 0; seed < load_seeds(); ++seed) {
      SCOPED_TRACE("seed " + std::to_string(seed));
      scene one(GetParam(), seed);
      ASSERT_TRUE(one.catches_up(scene::to_load));
      play(one);
    }
  }
};

TEST_P(views, load_and_show_each_write_in_time_under_steady_writes) {
  in_every_scene([](scene& in) {
    in.write_until(scene::to_load, [] { return false; });
    for (int i = 0; i < 10; ++i) EXPECT_TRUE(in.catches_up(in.kind.round_trips));
    EXPECT_FALSE(in.shown.went_back);
  });
}

TEST_P(views, say_that_they_are_cut_off_and_catch_up_afterwards) {
  in_every_scene([](scene& in) {
    for (const auto outage : {0s, 60s}) {
      in.world.run_for(5s);
      in.process.cut();
      EXPECT_TRUE(in.world.run_until([&] { return !in.is_fresh(); }, in.zk.session().timeout));
      in.world.run_for(outage);
      EXPECT_EQ(in.shown.number, in.written);
      in.process.heal();
      in.reconnect();
      EXPECT_TRUE(in.catches_up(scene::to_load));
    }
    EXPECT_FALSE(in.shown.went_back);
  });
}

TEST_P(views, follow_a_history_that_starts_again) {
  const std::vector<std::function<void(scene&, std::size_t)>> restarts{
      [](scene& in, std::size_t snapshot) { in.world.restore_snapshot(snapshot); },
      [](scene& in, std::size_t) { in.world.restart_server_empty(); },
      [](scene& in, std::size_t) {
        auto all = in.world.nodes(in.kind.znode);
        std::sort(all.rbegin(), all.rend());
        for (const auto& path : all) in.other.async_remove(path, any_version, {});
      }};
  for (const auto& restart : restarts) {
    SCOPED_TRACE("restart " + std::to_string(&restart - restarts.data()));
    in_every_scene([&](scene& in) {
      const auto snapshot = in.world.take_snapshot();
      const auto saved = std::exchange(in.written, 900);
      EXPECT_TRUE(in.catches_up(scene::to_load));
      in.world.run_for(5s);
      restart(in, snapshot);
      in.world.run_for(90s);
      in.prepare();
      in.written = saved;
      EXPECT_TRUE(in.catches_up(scene::to_load));
    });
  }
}

TEST_P(views, leave_no_watch_on_the_server) {
  in_every_scene([](scene& in) {
    in.shown.kept.clear();
    in.world.run_for(5s);
    EXPECT_EQ(in.world.watches(), std::vector<std::string>());
  });
}

INSTANTIATE_TEST_SUITE_P(all, views, ::testing::ValuesIn(all_views()), ::testing::PrintToStringParamName());

TEST(busy_caches, have_every_change_up_to_as_of_and_every_change_that_refresh_has_waited_for) {
  for (std::uint64_t seed = 0; seed < 3 * load_seeds(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    distant_world world(seed);
    auto& process = world.add_process();
    auto zk = process.connect().value();
    auto other = world.add_process().connect().value();
    tree_cache cache(zk, {.path = "/t"});
    std::vector<std::string> paths{"/t"};
    const auto expect_all_up_to = [&](std::int64_t zxid) {
      const auto now = cache.snapshot();
      for (const auto& path : paths) {
        const auto found = world.find(path);
        EXPECT_TRUE(!found || found->stat.czxid > zxid || now->find(path) != nullptr) << path;
      }
    };
    const auto watching = cache.observe([&](const tree_snapshot& now) { expect_all_up_to(now.as_of); });
    wait_for<created>(world, [&](auto done) { other.async_create("/t", "", {}, std::move(done)); }).value();
    cache.async_start({});
    int refreshed = 0;
    for (int i = 0; i < 240; ++i) {
      const auto drawn = recipes::random_number(other);
      other.async_create(paths.emplace_back(paths[drawn % paths.size()] + "/" + digits(i)), "", {}, {});
      if (seed % 2 == 1 && drawn % 16 == 0) world.throttle_requests(process);
      if (i % 20 == 0 && i < 120) {
        cache.async_refresh([&, committed = world.last_zxid()](const result<void>& how) {
          refreshed += how ? 1 : 0;
          if (how) expect_all_up_to(committed);
        });
      }
      world.run_for(world.round_trip / 3);
    }
    // A throttled request for the watch is retried only after 10 s.
    EXPECT_TRUE(refreshed == 6 || seed % 2 == 1) << refreshed;
  }
}

TEST(busy_caches, show_a_replaced_znode_or_its_replacement) {
  for (std::uint64_t seed = 0; seed < 3 * load_seeds(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    distant_world world(seed);
    auto zk = world.add_process().connect().value();
    auto other = world.add_process().connect().value();
    other.async_commit(transaction().create("/t").create("/t/a").create("/t/b").create("/t/load").create("/t/a/0"), {});
    world.run_for(2s);
    tree_cache cache(zk, {.path = "/t"});
    int gaps = 0;
    const auto watching = cache.observe([&](const tree_snapshot& now) {
      if (now.state == freshness::fresh)
        gaps += now.find("/t/a")->children.empty() && now.find("/t/b")->children.empty();
    });
    wait_for<void>(world, [&](auto done) { cache.async_start(std::move(done)); }).value();
    std::string current = "/t/a/0";
    for (int i = 1; i <= 24; ++i) {
      const auto next = (i % 4 < 2 ? "/t/a/" : "/t/b/") + std::to_string(i);
      other.async_set(current, "", any_version, {});
      world.run_for(world.round_trip * (i % 5) / 5);
      other.async_commit(
          i % 3 == 0 ? transaction().remove(current).create(next) : transaction().create(next).remove(current), {});
      current = next;
      for (int write = 0; write < 18; ++write) {
        other.async_set("/t/load", "", any_version, {});
        world.run_for(world.round_trip / 3);
      }
    }
    EXPECT_EQ(gaps, 0);
    world.run_for(2s);
    const auto now = cache.snapshot();
    EXPECT_EQ(now->find("/t/a")->children.size() + now->find("/t/b")->children.size(), 1U);
  }
}

TEST(election_observers, name_only_candidates_that_lead) {
  distant_world world(0);
  std::list<client> clients;
  std::map<std::string, leadership> leaders;
  const auto join = [&](const std::string& id, int priority) -> auto& {
    auto& process = world.add_process();
    leader_election(clients.emplace_back(process.connect().value()), {.path = "/e", .id = id, .priority = priority})
        .async_campaign([&leaders, id](result<leadership> won) { leaders[id] = std::move(won).value(); });
    world.run_for(5s);
    return process;
  };
  join("first", 0);
  auto& low = join("low", 1);
  join("high", 9);
  std::vector<std::string> named;
  const auto watching = leader_election(clients.back(), {.path = "/e"}).observe([&](const leader_change& now) {
    if (now.leader) named.push_back(now.leader->id);
  });
  world.run_for(2s);
  low.pause();
  leaders.clear();
  world.run_for(2s);
  low.resume();
  world.run_for(5s);
  EXPECT_EQ(named, (std::vector<std::string>{"first", "high"}));
}

TEST(config_publishers, go_back_from_their_own_generation_if_the_servers_do) {
  distant_world world(0);
  auto zk = world.add_process().connect().value();
  config_store store(zk, {.path = "/c"});
  const auto replace = [&](const std::string& value) {
    wait_for<config_published>(world, [&](auto done) {
      store.async_replace({{"k", value}}, {}, std::move(done));
    }).value();
  };
  store.async_start({});
  replace("1");
  const auto snapshot = world.take_snapshot();
  replace("2");
  world.restore_snapshot(snapshot);
  world.run_for(10s);
  const auto now = store.snapshot();
  EXPECT_EQ(now->generation, 1U);
  EXPECT_EQ(now->state, freshness::fresh);
}

TEST(service_uris, have_an_ipv6_address_in_one_pair_of_brackets) {
  for (const char* address : {"::1", "[::1]"}) {
    for (const char* spec : {"{scheme}://{address}:{port}", "{scheme}://[{address}]:{port}"}) {
      EXPECT_EQ(service_uri({.name = "s", .address = address, .port = 80, .uri_spec = spec}), "http://[::1]:80");
    }
  }
}

}  // namespace zkr::testing::views_test
