#include "client/session/ephemeral_ledger.hpp"

#include <gtest/gtest.h>

#include "unit/client/recorded_effects.hpp"

namespace zkr::detail::ephemeral_ledger_test {

using admission = ephemeral_ledger::admission;

/// The budget has room for one of the two paths.
struct rig {
  static constexpr std::string_view first = "/first-of-two-paths";
  static constexpr std::string_view second = "/other-of-two-paths";

  [[nodiscard]] std::shared_ptr<call> create(std::string_view path) const {
    wire::create_request request;
    request.path = path;
    request.flags = static_cast<std::int32_t>(wire::create_flags::ephemeral);
    auto one = std::make_shared<fixed_call>(request, std::string(path));
    one->creates_ephemeral = true;
    one->submitted = out.at - std::chrono::seconds(1);
    return one;
  }
  void create_first(errc code, bool by_recipe = false) {
    const auto one = create(first);
    one->internal = by_recipe;
    ASSERT_EQ(ledger.admit(*one).value(), admission::send);
    ledger.on_reply(*one, {code, wire::create_reply{first, {}}, from_server}, 0);
  }
  /// Answers all requests of the ledger, and returns how many of them were deletions.
  int answer_all(bool first_exists) {
    stat_t own;
    own.ephemeral_owner = out.session.id;
    int deletions = 0;
    while (!out.sent.empty()) {
      const auto type = out.sent.front()->type;
      deletions += type == wire::opcode::remove ? 1 : 0;
      out.answer(type == wire::opcode::exists && !first_exists ? errc::no_node : errc::ok, wire::stat_reply{own});
    }
    return deletions;
  }

  recorded_effects out;
  ephemeral_ledger ledger{out, {.hosts = "a", .max_ephemeral_bytes = 35}, 0};
};

TEST(ephemeral_ledger, refuses_a_create_only_after_the_server_has_confirmed_the_count) {
  for (const auto code : {errc::ok, errc::connection_loss}) {
    for (const bool first_exists : {false, true}) {
      rig at;
      at.create_first(code);
      const auto next = at.create(rig::second);
      ASSERT_EQ(at.ledger.admit(*next).value(), admission::wait);
      at.answer_all(first_exists);
      EXPECT_FALSE(at.ledger.holds_queue());
      const auto verdict = at.ledger.admit(*next);
      EXPECT_EQ(verdict ? errc::ok : verdict.error().code(), first_exists ? errc::too_large : errc::ok);
    }
  }
}

TEST(ephemeral_ledger, a_rejected_create_and_an_ended_session_take_no_room) {
  rig at;
  at.create_first(errc::no_auth);
  at.create_first(errc::ok);
  at.ledger.session_over();
  EXPECT_EQ(at.ledger.admit(*at.create(rig::second)).value(), admission::send);
}

TEST(ephemeral_ledger, deletes_a_returned_znode_only_if_a_recipe_has_created_it) {
  for (const bool by_recipe : {false, true}) {
    rig at;
    at.create_first(errc::ok, by_recipe);
    fixed_call removal(wire::remove_request{rig::first}, std::string(rig::first));
    at.ledger.on_reply(removal, {errc::ok, {}, from_server}, 0);
    at.ledger.search_for_strays();
    EXPECT_EQ(at.answer_all(true), by_recipe ? 1 : 0);
    EXPECT_FALSE(at.ledger.holds_queue());
  }
}

}  // namespace zkr::detail::ephemeral_ledger_test
