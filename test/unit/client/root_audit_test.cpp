#include "client/watch/root_audit.hpp"

#include <gtest/gtest.h>

#include <cstdint>

namespace zkr::detail {
namespace root_audit_test {

using wire::event_type;

struct audited_root : ::testing::Test {
  root_audit audit;

  bool confirm(std::int64_t czxid, std::int32_t version) {
    stat_t now;
    now.czxid = czxid;
    now.version = version;
    return audit.confirm(&now);
  }
  void SetUp() override { ASSERT_TRUE(confirm(5, 0)); }
};

TEST_F(audited_root, accepts_writes_and_a_recreation_that_the_stat_shows) {
  EXPECT_TRUE(audit.note(event_type::data_changed));
  EXPECT_TRUE(confirm(5, 2)) << "a server may withhold events";
  EXPECT_TRUE(audit.note(event_type::removed));
  EXPECT_TRUE(audit.note(event_type::created));
  EXPECT_TRUE(confirm(9, 0));
  EXPECT_TRUE(audit.note(event_type::removed));
  EXPECT_TRUE(audit.confirm(nullptr));
}

TEST_F(audited_root, rejects_more_write_events_than_versions) {
  EXPECT_TRUE(audit.note(event_type::data_changed));
  EXPECT_TRUE(audit.note(event_type::data_changed));
  EXPECT_FALSE(confirm(5, 1));
}

TEST_F(audited_root, rejects_the_creation_of_a_root_that_exists) { EXPECT_FALSE(audit.note(event_type::created)); }

TEST_F(audited_root, rejects_the_deletion_of_a_root_that_has_survived) {
  EXPECT_TRUE(audit.note(event_type::removed));
  EXPECT_FALSE(confirm(5, 0));
}

}  // namespace root_audit_test
}  // namespace zkr::detail
