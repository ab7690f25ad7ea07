#pragma once

#include <gmock/gmock.h>

#include "beliefs/wire_session.hpp"

namespace zkr::testing::beliefs {

[[nodiscard]] inline wire::create_request create(std::string_view path,
                                                 wire::create_flags flags = wire::create_flags::persistent) {
  return {wire::opcode::create, path, "", open_acl(), static_cast<std::int32_t>(flags)};
}

/// A transaction that changes nothing, like a lease renewal or a write barrier.
[[nodiscard]] inline wire::multi_request check(std::string_view path = "/", std::int32_t version = any_version) {
  return {{wire::check_request{path, version}}};
}

[[nodiscard]] inline std::string unused_path() {
  static int used = 0;
  return "/znode-" + std::to_string(++used);
}

struct scenario : ::testing::Test {
  /// A scenario that must win a race, or meet a deadline on a busy machine, may try this often.
  static constexpr int most_attempts = 10;

  void TearDown() override { resume(); }

  /// Ends all stalls, and waits until the leader has decided every request that they have held.
  void resume() {
    ensemble.resume();
    for (const auto one : {role::follower, role::other_follower, role::observer})
      EXPECT_TRUE(wire_session(one).accepted());
  }
  /// Whether the leader has committed the znode.
  bool exists(std::string_view znode) {
    const auto code = witness.call(check(znode));
    EXPECT_THAT(code, ::testing::AnyOf(errc::ok, errc::no_node));
    return code == errc::ok;
  }
  /// Polls the leader until it has the znode, or no longer has it. Returns a time after that change.
  time_point await(std::string_view znode, bool present) {
    const auto deadline = ensemble.now() + wire_session::patience();
    while (exists(znode) != present && ensemble.now() < deadline) ensemble.idle(tick / 10);
    EXPECT_EQ(exists(znode), present) << znode;
    return ensemble.now();
  }
  time_point await_deletion(std::string_view znode) { return await(znode, false); }
  void await_creation(std::string_view znode) { await(znode, true); }

  servers& ensemble = servers_under_test();
  wire_session witness{role::leader};
  std::string path = unused_path();
};

}  // namespace zkr::testing::beliefs
