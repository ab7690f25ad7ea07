#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <string>
#include <vector>

#include "testing/exploration/random_source.hpp"
#include "testing/sim_process.hpp"
#include "zkrecipes/recipes/mutex.hpp"

// Holding or awaiting a lock changes only the pace of a client's calls. The test runs one random program of pipelined calls with
// and without a lock. Each write creates a znode, so the servers' zxids show which writes were applied, and in which order.
namespace zkr::testing::pipelines_test {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t servers = 3;
constexpr std::size_t keys = 4;
constexpr std::size_t wide_link = 100'000'000;

enum class role { without_lock, holder, waiter };
enum class call_kind { create, transaction, watched_read };
enum class fault { none, lost_request, lost_reply, silence, short_timeouts, cancellation };

/// Calls that the application submits without waiting, and the conditions that they meet.
struct burst {
  std::vector<call_kind> calls = {};
  std::size_t write_bytes = 0;
  std::size_t bytes_per_second = wide_link;
  duration disk_delay = {};
  fault trouble = fault::none;
  std::size_t victim = 0;  ///< The fault hits this call, or all calls up to it.
  duration fault_after = {};
};

burst draw_burst(random_source& random) {
  burst one{.write_bytes = std::size_t{160} << 2 * random.below(4)};
  const auto count = 1 + random.below(random.one_in(3) ? 40 : 800);
  while (one.calls.size() < count) {
    one.calls.push_back(random.one_in(10)  ? call_kind::watched_read
                        : random.one_in(4) ? call_kind::transaction
                                           : call_kind::create);
  }
  if (random.one_in(3)) one.bytes_per_second = std::size_t{62'500} << random.below(5);
  if (random.one_in(2)) one.disk_delay = 250ms - random.of_any_size(250ms);
  if (!random.one_in(3)) one.trouble = static_cast<fault>(1 + random.below(5));
  one.victim = random.below(count);
  one.fault_after = 1ms + random.of_any_size(2s);
  return one;
}

std::string key_path(std::size_t call) { return "/key" + std::to_string(call % keys); }

/// An application in a world of its own, beside another client that writes the same keys.
class application {
 public:
  application(std::uint64_t seed, duration latency, role played)
      : world_({.seed = seed,
                .servers = servers,
                .tick_time = 2s,
                .least_latency = latency / 2,
                .most_latency = latency,
                .bytes_per_second = wide_link}) {
    for (std::size_t i = 0; i < keys; ++i) other_.async_create(key_path(i), {}, {}, {});
    mutex(played == role::holder ? zk_ : other_, {.path = "/lock"}).async_acquire([this](result<held_lock> got) {
      lock_ = std::move(got).value();
    });
    EXPECT_TRUE(world_.run_until([this] { return lock_.held(); }));
    if (played == role::waiter) mutex(zk_, {.path = "/lock"}).async_acquire({});
  }
  application(const application&) = delete;
  application& operator=(const application&) = delete;
  ~application() {
    zk_.close();
    world_.run_for(5s);
  }

  /// Returns how long the calls have taken, if all have succeeded.
  std::optional<duration> run(const burst& one) {
    set_conditions(one);
    world_.run_for(3s);
    const auto began = world_.now();
    const auto first = calls_.size();
    submit(one);
    world_.run_for(one.fault_after);
    for (std::size_t i = 0; i < keys; ++i) other_.async_set(key_path(i), {}, any_version, {});
    if (one.trouble == fault::cancellation) std::exchange(stop_, {}).request_stop();
    if (one.trouble == fault::silence) {
      process_.cut(process_.server().value_or(0), cut_way::there);
      world_.run_for(one.fault_after);
      world_.drop_connections(process_);
      process_.heal();
    }
    EXPECT_TRUE(world_.run_until([this] { return pending_ == 0; }));
    const auto took = world_.now() - began;
    set_conditions({});
    world_.run_for(5s);
    check_history(first);
    EXPECT_TRUE(lock_.held());
    const bool all_succeeded = std::none_of(calls_.begin() + static_cast<std::ptrdiff_t>(first), calls_.end(),
                                            [](const auto& call) { return call.failure.has_value(); });
    return all_succeeded ? std::optional(took) : std::nullopt;
  }

 private:
  struct call_record {
    call_kind kind;
    std::optional<error> failure = std::nullopt;
    std::int64_t seen_zxid = 0;  ///< For a read, the latest change of its key.
  };
  struct key_view {
    std::int64_t zxid = 0;
    int watches = 0;  ///< They were set at `zxid`, and have not fired.
  };

  static std::string trace_of(std::size_t call) { return "/write" + std::to_string(call); }

  void set_conditions(const burst& one) {
    auto& host = static_cast<sim_process&>(process_).host();
    host.bytes_per_second = one.bytes_per_second;
    host.lose_request_after = host.lose_reply_after = std::nullopt;
    for (std::size_t i = 0; i < servers; ++i) world_.lag_server(i, one.disk_delay);
  }

  void submit(const burst& one) {
    ASSERT_EQ(zk_.session().state, session_state::connected);
    if (one.trouble == fault::lost_request) world_.lose_next_request(process_, one.victim);
    if (one.trouble == fault::lost_reply) world_.lose_next_reply(process_, one.victim);
    for (std::size_t i = 0; i < one.calls.size(); ++i) {
      call_options wait;
      if (one.trouble == fault::short_timeouts && i <= one.victim) wait.timeout = one.fault_after;
      if (one.trouble == fault::cancellation && i == one.victim) wait.stop = stop_.get_token();
      submit_call(one.calls[i], std::string(one.write_bytes, 'x'), wait);
    }
  }

  void submit_call(call_kind kind, const std::string& data, const call_options& wait) {
    const auto number = calls_.size();
    calls_.push_back({kind});
    ++pending_;
    const auto done = [this, number, has_token = wait.stop.stop_possible()](const auto& got) {
      EXPECT_TRUE(got || has_token || got.error().code() != errc::cancelled);
      --pending_;
      if (!got) calls_[number].failure = got.error();
    };
    if (kind == call_kind::create) return zk_.async_create(trace_of(number), data, {}, done, wait);
    if (kind == call_kind::transaction) {
      transaction writes;
      writes.create(trace_of(number), data).set(key_path(number), {}).create(trace_of(number) + "-end");
      return zk_.async_commit(std::move(writes), done, wait);
    }
    auto& view = views_.at(number % keys);
    const auto on_read = [this, done, number, &view](const result<node>& got) {
      done(got);
      if (!got) return;
      EXPECT_GE(got->stat.mzxid, view.zxid) << "the view has gone back";
      EXPECT_TRUE(got->stat.mzxid == view.zxid || view.watches == 0) << "the data has arrived before its watch event";
      view.zxid = calls_[number].seen_zxid = got->stat.mzxid;
      ++view.watches;
    };
    zk_.async_get(key_path(number), on_read, {.watch = [&view](const watch_event&) { --view.watches; }}, wait);
  }

  [[nodiscard]] std::int64_t zxid_of(const std::string& path) const {
    const auto found = world_.find(path);
    return found ? found->stat.czxid : 0;
  }

  void check_history(std::size_t first) const {
    std::int64_t previous = 1;  // It is 0 after a write that was not applied.
    std::array<std::int64_t, keys> confirmed{};
    for (auto i = first; i < calls_.size(); ++i) {
      const auto& [kind, failure, seen_zxid] = calls_[i];
      if (kind == call_kind::watched_read) {
        ASSERT_TRUE(failure || seen_zxid >= confirmed.at(i % keys)) << "read " << i << " has missed an earlier write";
        continue;
      }
      const auto zxid = zxid_of(trace_of(i));
      ASSERT_TRUE(zxid == 0 || previous != 0) << "write " << i << " was applied after a gap";
      ASSERT_TRUE(zxid == 0 || zxid > previous) << "write " << i << " has overtaken an earlier one";
      ASSERT_TRUE(failure ? zxid == 0 || failure->outcome() == outcome::unknown : zxid != 0)
          << "write " << i << " has reported the wrong outcome";
      previous = zxid;
      if (kind != call_kind::transaction) continue;
      ASSERT_EQ(zxid_of(trace_of(i) + "-end"), zxid) << "transaction " << i << " is not atomic";
      if (!failure) confirmed.at(i % keys) = zxid;
    }
  }

  std::vector<call_record> calls_;
  std::array<key_view, keys> views_;
  std::size_t pending_ = 0;
  std::stop_source stop_;
  simulation world_;
  simulation::process& process_ = world_.add_process();
  client zk_ = process_.connect().value();
  client other_ = world_.add_process().connect().value();
  held_lock lock_;
};

TEST(random_pipelines, keep_the_guarantees_of_zookeeper_with_and_without_a_lock) {
  const char* const wanted = std::getenv("ZKR_TEST_PIPELINE_SEEDS");
  const auto comfortable = client_options().operation_timeout / 5;
  for (std::uint64_t seed = 1; seed <= (wanted != nullptr ? std::stoull(wanted) : 100); ++seed) {
    random_source random(seed);
    const auto latency = 200us + random.of_any_size(50ms);
    application plain(seed, latency, role::without_lock);
    application paced(seed, latency, random.one_in(4) ? role::waiter : role::holder);
    for (int round = 1; round <= 5; ++round) {
      SCOPED_TRACE("seed " + std::to_string(seed) + ", burst " + std::to_string(round));
      const auto one = draw_burst(random);
      const auto took = plain.run(one);
      SCOPED_TRACE("with a lock");
      const bool must_finish = one.trouble == fault::none && took && *took <= comfortable;
      EXPECT_TRUE(paced.run(one) || !must_finish) << "the lock has made calls fail";
    }
  }
}

}  // namespace
}  // namespace zkr::testing::pipelines_test
