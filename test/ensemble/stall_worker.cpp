// The clients of one round of test/ensemble/stall_chaos.py. Usage: stall_worker BALANCER LEADER STALLED_SERVER PATH SEED
//
// The program prints "ready". It works after the first line of input, and checks the results after the second. It uses only the
// interface of release 0.4.0.
#include <array>
#include <future>
#include <iostream>
#include <latch>
#include <mutex>
#include <random>
#include <set>
#include <thread>

#include "zkrecipes/recipes/claim_election.hpp"
#include "zkrecipes/recipes/counter.hpp"
#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/recipes/partition_group.hpp"

namespace {

using namespace std::chrono_literals;

constexpr auto session_timeout = 4s;
constexpr int teams_of_a_kind = 4;
const zkr::call_options patient{.timeout = 60s};

void report(const std::string& line) {
  static std::mutex output;
  const std::scoped_lock lock(output);
  std::cout << line << std::endl;
}

zkr::client connect_to(const std::string& hosts, zkr::duration timeout) {
  return zkr::client::connect({.hosts = hosts, .session_timeout = timeout}, patient).value();
}

struct round_state {
  std::string balancer;
  zkr::client witness;  ///< It is connected to the ZooKeeper leader, which never stalls.
  std::latch ready;
  std::latch stalled{1};
  std::latch resumed{1};
};

/// A client behind the balancer. It holds a lock of its own while it works, so it leaves a stalled server early.
struct member {
  member(round_state& in, const std::string& path, unsigned seed)
      : round(in),
        client(connect_to(in.balancer, session_timeout)),
        random(seed),
        role(zkr::mutex(client, {.path = path + "-role-" + std::to_string(seed)}).acquire(patient).value()) {}

  void await_stall() {
    round.ready.count_down();
    round.stalled.wait();
  }
  /// An idle client sends no write that would make it reconnect, and search for strays.
  void rest() {
    (void)role.release(patient);
    round.resumed.wait();
  }

  round_state& round;
  zkr::client client;
  std::mt19937 random;
  zkr::held_lock role;
};

/// Two members, and the znode that they share.
struct team {
  team(round_state& in, std::string at, unsigned seed)
      : path(std::move(at)), witness(in.witness), members{{{in, path, 2 * seed}, {in, path, 2 * seed + 1}}} {}

  template <typename Work>
  void run(Work work) {
    const std::jthread second([&] { work(members[1], 1); });
    work(members[0], 0);
  }
  void fault(const std::string& what) const { report("fault " + path + ": " + what); }

  std::string path;
  zkr::client& witness;
  std::array<member, 2> members;
  std::mutex results;
};

template <typename Acquire>
void contend(team& all, Acquire acquire) {
  const auto release = [](auto held) { (void)held.value().release(patient); };
  (void)all.witness.create(all.path).value();
  release(acquire(all.witness, patient));
  std::array<zkr::grant, 2> grants;
  const auto keep = [&](std::size_t number, zkr::grant&& given) {
    const std::scoped_lock lock(all.results);
    grants.at(number) = std::move(given);
    if (grants[0].held() && grants[1].held()) all.fault("two clients hold");
  };
  all.run([&](member& one, std::size_t number) {
    one.await_stall();
    for (auto left = 1 + one.random() % 3; left > 0; --left) {
      auto given = acquire(one.client, {.timeout = one.random() % 2 == 0 ? 200ms : 2000ms});
      if (!given) continue;
      report("grant");
      keep(number, std::move(*given));
      one.random() % 6 == 0 ? one.round.resumed.wait() : std::this_thread::sleep_for(20ms);  // the work
      keep(number, {});
    }
    one.rest();
  });
  const auto last = acquire(all.witness, {.timeout = 5 * session_timeout});
  if (!last) all.fault("it stays blocked, although no client holds it");
}

void use_lock(team& all) {
  contend(all, [&](const zkr::client& client, const zkr::call_options& wait) {
    return zkr::mutex(client, {.path = all.path}).acquire(wait);
  });
}

void use_leader_election(team& all) {
  contend(all, [&](const zkr::client& client, const zkr::call_options& wait) {
    return zkr::leader_election(client, {.path = all.path}).campaign(wait);
  });
}

void use_claim_election(team& all) {
  contend(all, [&](const zkr::client& client, const zkr::call_options& wait) {
    return zkr::claim_election(client, {.path = all.path + "/leader", .epoch_path = all.path + "/epoch"})
        .campaign(wait);
  });
}

void use_counter(team& all) {
  std::set<std::int64_t> sums;
  std::int64_t in_doubt = 0;
  all.run([&](member& one, std::size_t /*number*/) {
    zkr::counter sum(one.client, {.path = all.path});
    const auto add = [&](const zkr::call_options& wait) {
      const auto added = sum.add(1, wait);
      const std::scoped_lock lock(all.results);
      if (added) report("addition");
      if (added && !sums.insert(*added).second) all.fault("two additions returned " + std::to_string(*added));
      if (!added && added.error().outcome() != zkr::outcome::not_applied) ++in_doubt;
    };
    add(patient);
    one.await_stall();
    for (auto left = one.random() % 3; left > 0; --left) add({.timeout = one.random() % 2 == 0 ? 200ms : 10s});
    one.rest();
  });
  const auto before = zkr::counter(all.witness, {.path = all.path}).add(1, patient).value() - 1;
  if (before < std::ssize(sums) || before > std::ssize(sums) + in_doubt) {
    all.fault("the sum is " + std::to_string(before) + " after " + std::to_string(sums.size()) +
              " confirmed additions");
  }
}

void use_checkpoints(team& all) {
  all.run([&](member& one, std::size_t number) {
    const auto path = all.path + "/" + std::to_string(number);
    std::promise<zkr::partition> assigned;
    zkr::partition_group group(one.client, {.path = path, .id = "only", .drain_timeout = 1s, .initial_count = 1});
    auto keep_first = [&assigned, is_first = true](zkr::partition given) mutable {
      if (std::exchange(is_first, false)) assigned.set_value(std::move(given));
    };
    group.join({.on_assigned = keep_first}, patient).value();
    auto owned = assigned.get_future().get();
    int confirmed = 0;
    for (int next = 1; next <= 3; ++next) {
      if (next == 2) one.await_stall();
      if (!owned.save_checkpoint(std::to_string(next), patient)) continue;
      confirmed = next;
      report("checkpoint");
    }
    one.rest();
    if (confirmed == 0) return;
    (void)all.witness.set(all.path, "").value();  // The next read sees all commits.
    const auto stored = all.witness.get(path + "/checkpoints/0").value().data;
    if (std::stoi(stored) < confirmed) all.fault("checkpoint " + stored + " has replaced " + std::to_string(confirmed));
  });
}

/// Shows with bare creates whether the stall makes any write late.
void count_late_writes(team& all) {
  (void)all.witness.create(all.path).value();
  all.run([&](member& one, std::size_t number) {
    const auto path = all.path + "/" + std::to_string(number);
    one.await_stall();
    const bool has_moved_on = !one.client.create(path) && one.client.set(all.path, "");
    const auto found = one.client.get(path);
    one.rest();
    if (has_moved_on && !found && found.error().code() == zkr::errc::no_node && all.witness.get(path)) report("late");
  });
}

/// Handshakes overtake only the writes that wait in the leader's queue.
void fill_queue(zkr::client& at_stalled_server) {
  zkr::transaction lengthy;
  for (int i = 0; i < 100; ++i) lengthy.check("/", zkr::any_version);
  for (int i = 0; i < 30; ++i) at_stalled_server.async_commit(lengthy, {});
}

}  // namespace

int main(int argc, char** argv) try {
  const std::vector<std::string> words(argv, argv + argc);
  const std::vector<std::pair<std::string, void (*)(team&)>> kinds{
      {"lock", use_lock},       {"leader_election", use_leader_election}, {"claim_election", use_claim_election},
      {"counter", use_counter}, {"checkpoints", use_checkpoints},         {"bare", count_late_writes}};
  std::mt19937 seeds(std::stoul(words.at(5)));
  round_state round{words[1], connect_to(words[2], 30s), std::latch(std::ssize(kinds) * teams_of_a_kind * 2)};
  auto busy = connect_to(words[3], 30s);
  (void)round.witness.create(words[4]).value();
  std::vector<std::jthread> teams;
  for (int i = 0; i < teams_of_a_kind; ++i) {
    for (const auto& kind : kinds) {
      teams.emplace_back([&, i, seed = static_cast<unsigned>(seeds())] {
        team all(round, words[4] + "/" + kind.first + "-" + std::to_string(i), seed);
        kind.second(all);
      });
    }
  }
  round.ready.wait();
  report("ready");
  std::string line;
  std::getline(std::cin, line);
  fill_queue(busy);
  round.stalled.count_down();
  std::getline(std::cin, line);
  (void)connect_to(words[3], 30s);  // The leader decides this request after all that the stall has held.
  round.resumed.count_down();
} catch (const std::exception& why) {
  std::cerr << "stall_worker: " << why.what() << '\n';
  return 1;
}
