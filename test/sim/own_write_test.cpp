#include <gtest/gtest.h>

#include "sim/late_write.hpp"
#include "sim/wait_for.hpp"
#include "zkrecipes/recipes/run_machine.hpp"
#include "zkrecipes/recipes/settled_machine.hpp"

// The example of send_write() in docs/recipes/own_recipe.md.
namespace zkr::testing::own_write_test {
namespace {

using namespace zkr::recipes;

// sample
/// Switches a feature on or off. It is on while the znode `path()` exists in the persistent directory `/features`.
class switch_machine final : public settled_machine {
 public:
  switch_machine(const std::string& feature, bool on) : settled_machine("switch", "/features/" + feature), on_(on) {}

 private:
  void begin() override { ask(read_node{"/features"}, &switch_machine::on_directory); }

  void on_directory(settled<zkr::node> directory) {
    if (!directory) return fail(directory.error());
    directory_ = *directory;
    commit_with_version(on_ ? zkr::transaction().create(path()) : zkr::transaction().remove(path()));
  }

  void commit_with_version(zkr::transaction writes) {
    const auto version = directory_.stat.version;
    writes.set("/features", directory_.data, version);
    may_have_written();
    send_write(commit{writes}, late_copy::raise_version("/features", version), &switch_machine::on_written,
               &switch_machine::begin);
  }

  void on_written(settled<committed> written) {
    if (written) return succeed();
    if (written.is(zkr::errc::bad_version)) return begin();
    const bool is_needless =
        written.is(on_ ? zkr::errc::node_exists : zkr::errc::no_node) && written.error().path() == path();
    is_needless ? commit_with_version({}) : fail(written.error());
  }

  const bool on_;
  zkr::node directory_;
};
// end

TEST(own_write, late_copy_does_not_undo_a_later_switch) {
  for (const bool first : {true, false}) {
    simulation world{patient_ensemble_with_observer()};
    auto& process = world.add_process();
    auto zk = process.connect({.session_timeout = std::chrono::seconds(4)}).value();
    const auto turn = [&](bool on) {
      return wait_for<void>(world, [&](handler<void> done) {
        run_machine(zk, std::make_unique<switch_machine>("beta", on), std::move(done), {});
      });
    };
    ASSERT_TRUE(wait_for<created>(world, [&](auto done) { zk.async_create("/features", "", {}, std::move(done)); }));
    ASSERT_TRUE(turn(!first));
    late_write late(world, process, zk, {.containing = "/features/beta"});
    ASSERT_TRUE(turn(first));
    ASSERT_TRUE(turn(!first));
    late.deliver();
    EXPECT_EQ(world.find("/features/beta").has_value(), !first);
    zk.close();
    world.run_for(std::chrono::seconds(5));
  }
}

/// Creates `/n` under a check of `/v`, or does nothing but that check. Only the rule can stop its late copy.
class checking_machine final : public settled_machine {
 public:
  explicit checking_machine(bool creates) : settled_machine("checking", "/n"), creates_(creates) {}

 private:
  void begin() override {
    ask(read_node{"/v"}, [this](settled<node> seen) {
      transaction writes;
      writes.check("/v", seen->stat.version);
      if (creates_) writes.create("/n");
      const auto on_written = [this](settled<committed> written) { written ? succeed() : begin(); };
      send_write(commit{writes}, late_copy::raise_version("/v", seen->stat.version), on_written,
                 &checking_machine::begin);
    });
  }

  const bool creates_;
};

TEST(own_write, rule_outlives_a_timeout_and_is_ahead_of_the_next_call) {
  using namespace std::chrono_literals;
  for (const bool has_next_call : {false, true}) {
    simulation world{patient_ensemble_with_observer()};
    auto& process = world.add_process();
    auto zk = process.connect({.session_timeout = 10s}).value();
    ASSERT_TRUE(wait_for<created>(world, [&](auto done) { zk.async_create("/v", "", {}, std::move(done)); }));
    late_write late(world, process, zk, {.containing = "/n", .steered = false});
    const auto first = wait_for<void>(world, [&](handler<void> done) {
      run_machine(zk, std::make_unique<checking_machine>(true), std::move(done), {.timeout = 1s});
    });
    ASSERT_FALSE(first);
    ASSERT_EQ(first.error().code(), errc::timed_out);
    if (has_next_call) {  // It starts before the client has noticed the stall.
      std::optional<std::int32_t> version_at_end;
      run_machine(zk, std::make_unique<checking_machine>(false),
                  [&](const result<void>&) { version_at_end = world.find("/v")->stat.version; }, {});
      ASSERT_TRUE(world.run_until([&] { return version_at_end.has_value(); }));
      EXPECT_EQ(version_at_end, 1);
    } else {
      world.run_for(9s);
    }
    EXPECT_EQ(zk.session().generation, 1U);
    late.deliver();
    EXPECT_EQ(world.find("/v")->stat.version, 1);
    EXPECT_FALSE(world.find("/n"));
    zk.close();
    world.run_for(5s);
  }
}

}  // namespace
}  // namespace zkr::testing::own_write_test
