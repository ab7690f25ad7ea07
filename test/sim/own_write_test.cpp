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
    const auto version = directory->stat.version;
    zkr::transaction writes;
    writes.check("/features", version);
    if (on_) writes.create(path());
    if (!on_) writes.remove(path());
    may_have_written();
    send_write(commit{writes}, late_copy::raise_version("/features", version), &switch_machine::on_written,
               &switch_machine::begin);
  }

  void on_written(settled<committed> written) {
    if (written.is(zkr::errc::bad_version)) return begin();
    if (written || written.is(on_ ? zkr::errc::node_exists : zkr::errc::no_node)) return succeed();
    fail(written.error());
  }

  const bool on_;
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

}  // namespace
}  // namespace zkr::testing::own_write_test
