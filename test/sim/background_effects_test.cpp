#include <gtest/gtest.h>

#include "sim/one_client.hpp"
#include "support/code_of.hpp"
#include "zkrecipes/recipes/double_barrier.hpp"
#include "zkrecipes/recipes/kit/helpers.hpp"
#include "zkrecipes/recipes/multi_lock.hpp"
#include "zkrecipes/recipes/persistent_node.hpp"

// Work that goes on when its caller has stopped waiting, and what that caller is told.
namespace zkr::testing::background_effects_test {
namespace {

using namespace std::chrono_literals;

template <typename T>
bool is_unknown_after(errc code, const result<T>& end) {
  return !end.has_value() && end.error().code() == code && end.error().outcome() == outcome::unknown;
}

TEST(background_removal, is_done_whatever_is_lost) {
  at_every_step<one_client>([](one_client& at, auto fault) {
    ASSERT_TRUE(at.create("/a", "", {.mode = create_mode::ephemeral}));
    fault();
    detail::remove_in_background(at.zk, "/a");
    EXPECT_TRUE(at.world.run_until([&] { return at.world.nodes("/a").empty(); }));
    EXPECT_EQ(at.zk.session().generation, 1U);
  });
}

TEST(background_removal, does_not_count_against_max_in_flight) {
  one_client at({.session_timeout = 4s, .max_in_flight = 1});
  for (int i = 0; i < 10; ++i) ASSERT_TRUE(at.create("/n" + std::to_string(i), "", {.mode = create_mode::ephemeral}));
  for (int i = 0; i < 10; ++i) detail::remove_in_background(at.zk, "/n" + std::to_string(i));
  EXPECT_TRUE(at.get("/"));
  EXPECT_TRUE(at.world.run_until([&] { return at.world.nodes("/n").empty(); }));
}

TEST(background_effect, of_leaving_a_double_barrier_is_not_denied) {
  one_client at;
  double_barrier round(at.zk, {.path = "/round", .member_count = 1, .id = "a"});
  auto inside = at.wait<barrier_member>([&](auto done) { round.async_enter(std::move(done)); }).value();
  const auto path = inside.path();
  const auto left = at.wait<void>([&](auto done) { inside.async_leave(std::move(done), {.timeout = 1us}); });
  EXPECT_TRUE(is_unknown_after(errc::timed_out, left));
  EXPECT_TRUE(at.world.run_until([&] { return !at.world.find(path); }));
}

TEST(background_effect, of_releasing_several_locks_is_not_denied) {
  for (const auto code : {errc::timed_out, errc::closed}) {
    one_client at;
    multi_lock both(at.zk);
    both.add(mutex_options{"/a"}).add(mutex_options{"/b"});
    auto held = at.wait<held_locks>([&](auto done) { both.async_acquire(std::move(done)); }).value();
    const auto released = at.wait<void>([&](auto done) {
      at.process.cut(0, cut_way::back);
      held.async_release(std::move(done), {.timeout = code == errc::closed ? 1min : 100ms});
      if (code == errc::closed) at.zk.close();
    });
    EXPECT_TRUE(is_unknown_after(code, released)) << to_string(code_of(released));
    EXPECT_TRUE(at.world.run_until([&] { return at.world.nodes("/a/").empty(); }));
  }
}

TEST(background_effect, of_starting_a_persistent_registration_is_not_denied) {
  one_client at;
  at.process.cut(0, cut_way::back);
  persistent_node kept(at.zk, {.path = "/n", .mode = create_mode::persistent});
  const auto started = at.wait<registration>([&](auto done) { kept.async_start(std::move(done), {.timeout = 100ms}); });
  EXPECT_TRUE(is_unknown_after(errc::timed_out, started));
  EXPECT_TRUE(at.world.find("/n"));
}

TEST(background_effect, of_closing_a_client_is_not_denied) {
  one_client at;
  at.process.cut(0, cut_way::back);
  const auto closed = at.wait<void>([&](auto done) { at.zk.async_close(std::move(done), {.timeout = 100ms}); });
  EXPECT_TRUE(is_unknown_after(errc::timed_out, closed));
}

}  // namespace
}  // namespace zkr::testing::background_effects_test
