#include "recipes/barrier/barrier_machine.hpp"

#include <gmock/gmock.h>

#include "recipes/support/machine_script.hpp"

// The table of recipes/barrier/PROTOCOL.md, a test a row (or a few rows of one kind), named by its state.
namespace zkr::recipes::testing {
namespace {

struct BarrierMachine : ::testing::Test {
  machine_script m{std::make_unique<barrier_machine>("/b")};
  const lines look = {"read /b watch"};
  const lines first_look = {"fence /b", "read /b watch"};
  const lines passed = {"emit 1 0 ''", "finish"};

  void looking() {
    EXPECT_EQ(m.tell(start{}), first_look);
    EXPECT_EQ(m.answer("fence", reply_value{}), lines{});
  }
  void waiting() {
    looking();
    EXPECT_EQ(m.answer("read", node{}), lines{});
  }
};

TEST_F(BarrierMachine, idle_start_looks) { looking(); }

TEST_F(BarrierMachine, looking_no_barrier_passes) {
  looking();
  EXPECT_EQ(m.answer("read", errc::no_node), passed);
}

TEST_F(BarrierMachine, looking_a_barrier_waits) { waiting(); }

TEST_F(BarrierMachine, looking_again_and_refused) {
  looking();
  EXPECT_EQ(m.answer("read", errc::connection_loss), look);
  EXPECT_EQ(m.answer("read", errc::no_auth), (lines{"emit failed no_auth", "finish"}));
}

TEST_F(BarrierMachine, waiting_any_change_looks_again) {
  waiting();
  EXPECT_EQ(m.fire("read", watch_event_type::data_changed), look);
  EXPECT_EQ(m.answer("read", node{}), lines{});
  EXPECT_EQ(m.fire("read", watch_event_type::removed), look);
  EXPECT_EQ(m.answer("read", errc::no_node), passed);
}

TEST_F(BarrierMachine, waiting_a_reconnect_changes_nothing) {
  waiting();
  EXPECT_EQ(m.tell(suspended{}), lines{});
  EXPECT_EQ(m.tell(reconnected{}), lines{});
}

TEST_F(BarrierMachine, any_session_over_looks_in_the_next) {
  waiting();
  EXPECT_EQ(m.tell(session_over{}), lines{});
  EXPECT_EQ(m.begin_session(0x52), first_look);
}

TEST_F(BarrierMachine, any_cancel_and_shut_down_end) {
  EXPECT_EQ(m.tell(cancel{}), (lines{"emit failed cancelled", "finish"}));
  m.restart(std::make_unique<barrier_machine>("/b"));
  waiting();
  EXPECT_EQ(m.tell(cancel{errc::timed_out}), (lines{"emit failed timed_out", "finish"}));
  EXPECT_EQ(m.fire("read", watch_event_type::removed), lines{});
  m.restart(std::make_unique<barrier_machine>("/b"));
  waiting();
  EXPECT_EQ(m.tell(shut_down{}), (lines{"emit failed closed", "finish"}));
}

}  // namespace
}  // namespace zkr::recipes::testing
