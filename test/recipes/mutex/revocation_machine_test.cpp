#include "kit/contender_write.hpp"
#include "recipes/support/machine_script.hpp"

// The revocation request of recipes/mutex/PROTOCOL.md.
namespace zkr::recipes::testing {
namespace {

constexpr const char* path = "/m/_c_a-lock-0000000001";
constexpr std::int64_t owner = 0x99;

struct RevocationMachine : ::testing::Test {
  const std::string read = "read " + std::string(path);
  const lines asked = {"emit 1 0 ''", "finish"};
  machine_script m{make()};

  static std::unique_ptr<machine> make() {
    return std::make_unique<contender_write_machine>(contender_write{"request_revocation", path, 70, "__REVOKE__"});
  }
  static reply_value with(const std::string& data, std::int32_t version = 0, std::int64_t czxid = 70) {
    return node{data, stat_of(owner, czxid, version)};
  }
  [[nodiscard]] static std::string set(int version) {
    return "set " + std::string(path) + " '__REVOKE__' " + std::to_string(version);
  }
  void reading() { EXPECT_EQ(m.tell(start{}), lines{read}); }
  void writing() {
    reading();
    EXPECT_EQ(m.answer("read", with("host-1", 3)), lines{set(3)});
  }
};

TEST_F(RevocationMachine, writing_at_the_version_that_was_read) {
  writing();
  EXPECT_EQ(m.answer("set", stat_of(owner, 70, 4)), asked);
  EXPECT_EQ(m.tell(shut_down{}), lines{});
}

TEST_F(RevocationMachine, reading_the_message_is_enough) {
  reading();
  EXPECT_EQ(m.answer("read", with("__REVOKE__", 1)), asked);
}

TEST_F(RevocationMachine, reading_another_node_of_that_name_leaves_it_alone) {
  reading();
  EXPECT_EQ(m.answer("read", with("host-2", 0, 71)), (lines{"emit failed no_node", "finish"}));
}

TEST_F(RevocationMachine, reading_refused_fails) {
  for (const auto code : {errc::no_node, errc::no_auth}) {
    m.restart(make());
    reading();
    EXPECT_EQ(m.answer("read", code), (lines{"emit failed " + std::string(to_string(code)), "finish"}));
  }
}

TEST_F(RevocationMachine, reading_interrupted_reads_again) {
  reading();
  EXPECT_EQ(m.answer("read", errc::connection_loss), lines{read});
}

TEST_F(RevocationMachine, writing_in_doubt_or_too_late_reads_again) {
  const lines reads_behind_a_barrier = {"fence /m/_c_a-lock-0000000001", read};
  writing();
  EXPECT_EQ(m.lose("set"), reads_behind_a_barrier);
  EXPECT_EQ(m.answer("read", with("host-1", 3)), lines{set(3)});
  EXPECT_EQ(m.answer("set", errc::bad_version), lines{read});
  EXPECT_EQ(m.answer("read", with("else", 4)), lines{set(4)});
  EXPECT_EQ(m.answer("set", errc::session_moved), lines{set(4)});
  EXPECT_EQ(m.lose("set"), reads_behind_a_barrier);
  EXPECT_EQ(m.answer("read", with("__REVOKE__", 5)), asked);
}

TEST_F(RevocationMachine, writing_refused_fails) {
  writing();
  EXPECT_EQ(m.answer("set", errc::no_auth), (lines{"emit failed no_auth", "finish"}));
}

TEST_F(RevocationMachine, goes_on_in_the_next_session) {
  writing();
  EXPECT_EQ(m.answer("set", errc::session_lost), lines{});
  EXPECT_EQ(m.tell(session_over{}), lines{});
  EXPECT_EQ(m.begin_session(0x52), lines{read});
  EXPECT_EQ(m.answer("read", errc::no_node), (lines{"emit failed no_node?", "finish"})) << "it may have been asked";
}

TEST_F(RevocationMachine, cancel_and_shut_down_say_whether_it_may_have_been_asked) {
  reading();
  EXPECT_EQ(m.tell(cancel{errc::timed_out}), (lines{"emit failed timed_out", "finish"}));
  m.restart(make());
  writing();
  EXPECT_EQ(m.tell(shut_down{}), (lines{"emit failed closed?", "finish"}));
}

}  // namespace
}  // namespace zkr::recipes::testing
