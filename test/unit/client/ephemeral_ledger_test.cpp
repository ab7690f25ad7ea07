#include "client/session/ephemeral_ledger.hpp"

#include <gtest/gtest.h>

#include "unit/client/recorded_effects.hpp"

namespace zkr::detail::ephemeral_ledger_test {

using admission = ephemeral_ledger::admission;

/// By default, the budget has room for one of the two paths.
struct rig {
  static constexpr std::string_view first = "/first-of-two-paths";
  static constexpr std::string_view second = "/other-of-two-paths";

  explicit rig(std::size_t room = 35) : ledger(out, {.hosts = "a", .max_ephemeral_bytes = room}, 0) {}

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
  [[nodiscard]] wire::stat_reply own_znode() const {
    stat_t own;
    own.czxid = 1;
    own.ephemeral_owner = out.session.id;
    return {own};
  }
  void recipe_finds(std::string_view path) {
    fixed_call read(wire::exists_request{.path = path}, std::string(path));
    read.internal = true;
    ledger.on_reply(read, {errc::ok, own_znode(), from_server}, 0);
  }
  /// Answers all requests of the ledger, and returns how many of them were deletions.
  int answer_all(bool first_exists) {
    int deletions = 0;
    while (!out.sent.empty()) {
      const auto type = out.sent.front()->type;
      deletions += type == wire::opcode::remove ? 1 : 0;
      out.answer(type == wire::opcode::exists && !first_exists ? errc::no_node : errc::ok, own_znode());
    }
    return deletions;
  }

  recorded_effects out;
  ephemeral_ledger ledger;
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

TEST(ephemeral_ledger, the_retries_of_a_recipes_sequential_create_take_room_once) {
  rig at(140);  // for two of these paths
  std::string uuid = "01234567-89ab-4def-8123-456789abcdef";
  at.ledger.mark(uuid);
  const auto prefix = "/l/_c_" + uuid + "-";
  wire::create_request request;
  request.path = prefix;
  request.flags = static_cast<std::int32_t>(wire::create_flags::ephemeral_sequential);
  for (int attempt = 0; attempt < 4; ++attempt) {
    fixed_call lost(request, prefix);
    lost.internal = lost.creates_ephemeral = true;
    ASSERT_EQ(at.ledger.admit(lost).value(), admission::send);
    at.ledger.on_reply(lost, {errc::connection_loss, {}, from_server}, 0);
  }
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

TEST(ephemeral_ledger, after_two_lost_creates_only_a_read_of_the_marker_adopts_the_znode) {
  for (const bool finds_marker : {false, true}) {
    rig at(1000);
    at.create_first(errc::connection_loss, true);
    at.ledger.disown(rig::first, 1);
    std::string uuid = "01234567-89ab-4def-8123-456789abcdef";
    at.ledger.mark(uuid);
    const auto marker = "/" + uuid;
    wire::multi_request both;
    for (const auto path : {rig::first, std::string_view(marker)})
      both.operations.emplace_back(std::get<wire::create_request>(at.create(path)->encode()));
    fixed_call lost(both, "");
    lost.internal = true;
    ASSERT_EQ(at.ledger.admit(lost).value(), admission::send);
    at.ledger.on_reply(lost, {errc::connection_loss, {}, from_server}, 0);
    at.ledger.on_commit();
    at.recipe_finds(rig::first);  // It may be the late copy of the first create.
    if (finds_marker) at.recipe_finds(marker);
    at.ledger.disown(rig::first, 1);
    at.ledger.search_for_strays();
    EXPECT_EQ(at.answer_all(true), finds_marker ? 0 : 1);
  }
}

}  // namespace zkr::detail::ephemeral_ledger_test
