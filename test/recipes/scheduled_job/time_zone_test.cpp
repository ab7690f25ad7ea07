#include "recipes/scheduled_job/time_zone.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <sstream>

#include "recipes/scheduled_job/debian_cron.hpp"
#include "recipes/scheduled_job/host_zone.hpp"
#include "recipes/scheduled_job/zone_file.hpp"

namespace zkr::testing::time_zones {
namespace {

namespace fs = std::filesystem;
using namespace recipes;
using ::testing::HasSubstr;

constexpr std::int64_t day = 86'400;
constexpr std::int64_t year_2024 = 1'704'067'200;

/// The C library is the reference.
std::int64_t offset_by_libc(std::int64_t instant) {
  const std::time_t time = instant;
  std::tm fields{};
  localtime_r(&time, &fields);
  return fields.tm_gmtoff;
}

/// Calls `check` with the instant of each clock change of the zone in TZ, and with some others.
void for_changes(std::int64_t from, std::int64_t to, const std::function<void(std::int64_t)>& check) {
  tzset();
  check(from);
  for (auto at = from; at < to; at += 10 * day) {
    auto earlier = at;
    auto change = at + 10 * day;
    if (offset_by_libc(earlier) == offset_by_libc(change)) continue;
    while (change - earlier > 1) {
      const auto middle = (earlier + change) / 2;
      (offset_by_libc(middle) == offset_by_libc(at) ? earlier : change) = middle;
    }
    check(change);
  }
  check(to);
}

class zone_files : public ::testing::Test {
 public:
  void SetUp() override {
    if (!job_schedule::cron("@daily", "Asia/Tokyo")) GTEST_SKIP() << "there are no time zones";
    std::string name = fs::temp_directory_path() / "zkr-zones-XXXXXX";
    ASSERT_NE(mkdtemp(name.data()), nullptr);
    folder = name;
    unsetenv("TZ");
  }
  void TearDown() override {
    if (!folder.empty()) fs::remove_all(folder);
    unsetenv("TZDIR");
    unsetenv("TZ");
    tzset();
  }

  const fs::path database = zone_file_path("");
  fs::path folder;
};

TEST_F(zone_files, of_both_formats_are_read_as_by_the_c_library) {
  for (const std::string format : {"slim", "fat"}) {
    const auto compile =
        "/usr/sbin/zic -b " + format + " -d " + (folder / format).string() + " " + (database / "tzdata.zi").string();
    // NOLINTNEXTLINE(cert-env33-c): the command contains only paths that the test has chosen
    if (std::system(compile.c_str()) != 0) GTEST_SKIP() << "zic or tzdata.zi is missing";
  }
  setenv("TZDIR", folder.c_str(), 1);
  std::size_t zones = 0;
  for (const auto& file : fs::recursive_directory_iterator(folder)) {
    if (file.is_directory()) continue;
    const auto name = file.path().lexically_relative(folder).string();
    // A fat file lists its changes up to 2037, so it does not depend on how a reader applies the rule.
    setenv("TZ", ("fat" + name.substr(name.find('/'))).c_str(), 1);
    const auto loaded = load_time_zone(name);
    ASSERT_TRUE(loaded.zone) << name << ": " << loaded.problem;
    for_changes(year_2024, year_2024 + day * 3 * 365, [&](std::int64_t change) {
      const auto before = offset_by_libc(change - 1);
      const auto after = offset_by_libc(change);
      EXPECT_EQ(loaded.zone->local_time(change - 1), change - 1 + before) << name << " at " << change;
      EXPECT_EQ(loaded.zone->local_time(change), change + after) << name << " at " << change;
      using kind = local_reading::kind;
      const auto first = change + std::min(before, after);
      const auto end = change + std::max(before, after);
      EXPECT_EQ(loaded.zone->read(first - 1).is, kind::unique) << name;
      EXPECT_EQ(loaded.zone->read(first - 1).before, first - 1 - before) << name;
      EXPECT_EQ(loaded.zone->read(end).is, kind::unique) << name;
      EXPECT_EQ(loaded.zone->read(end).before, end - after) << name;
      if (before == after) return;
      EXPECT_EQ(loaded.zone->read(first).is, after > before ? kind::skipped : kind::repeated) << name;
      EXPECT_EQ(loaded.zone->read(end - 1).transition, change) << name;
    });
    ++zones;
  }
  EXPECT_GT(zones, 800U);
}

TEST_F(zone_files, may_have_rules_of_every_form) {
  for (const char* text : {"<+0330>-3:30<+0430>,J79/24,J263/24", "AAA3BBB1:30:15,59/-1,300/167",
                           "IST-1GMT0,M10.5.0,M3.5.0/1", "AAA-10BBB,M10.1.0,M4.1.0/3", "AAA+5BBB,J59,J60/4"}) {
    setenv("TZ", text, 1);
    const auto rule = zone_rule::parse(text).value_or(zone_rule());
    for_changes(year_2024, year_2024 + day * 2 * 365, [&](std::int64_t change) {
      for (const auto at : {change - 1, change}) EXPECT_EQ(rule.offset_at(at), offset_by_libc(at)) << text << ' ' << at;
    });
  }
  const auto always_summer = zone_rule::parse("EST5EDT,0/0,J365/25").value_or(zone_rule());  // from RFC 8536
  for (auto at = year_2024 - day; at < year_2024 + day; at += 1'800) EXPECT_EQ(always_summer.offset_at(at), -4 * 3'600);
  for (const char* text :
       {"", "UTC", "A0", "<AAA0", "AAA25", "AAA1BBB", "AAA1BBB,M13.1.0,M1.1.0", "AAA1BBB,J0,J1", "AAA1BBB,1,2x"}) {
    EXPECT_FALSE(zone_rule::parse(text)) << text;
  }
}

TEST_F(zone_files, that_are_cut_off_are_rejected_with_the_reason) {
  std::stringstream whole;
  whole << std::ifstream(database / "Asia/Tokyo").rdbuf();
  setenv("TZDIR", folder.c_str(), 1);
  for (std::size_t size = 0; size < whole.str().size(); ++size) {
    std::ofstream(folder / "Cut") << whole.str().substr(0, size);
    const auto schedule = job_schedule::cron("@daily", "Cut");
    ASSERT_FALSE(schedule) << size;
    EXPECT_THAT(schedule.error().message(), HasSubstr("Cut is not a valid time zone file"));
  }
}

TEST_F(zone_files, that_count_leap_seconds_are_rejected) {
  if (!fs::exists(database / "right/Asia/Tokyo")) GTEST_SKIP() << "the database has no such files";
  EXPECT_THAT(load_time_zone("right/Asia/Tokyo").problem, HasSubstr("counts leap seconds"));
}

TEST_F(zone_files, give_the_hosts_zone_only_if_name_and_rules_agree) {
  struct host {
    const char* link;      // where /etc/localtime points, or null if it is a file
    const char* data;      // the zone whose data that file has, or null if it is missing
    const char* timezone;  // the contents of /etc/timezone
    const char* found;
  };
  int number = 0;
  for (const auto& one :
       std::vector<host>{{"Asia/Tokyo", "Asia/Tokyo", "Etc/UTC", "Asia/Tokyo"},
                         {"Etc/UTC", "Etc/UTC", "", "UTC"},
                         {"Etc/UTC", nullptr, "", "UTC"},
                         {"Etc/UTC", "Asia/Tokyo", "Etc/UTC", "named Etc/UTC, but has the rules of another"},
                         {"Etc/UTC", "Europe/London", "", "has the rules of another"},
                         {"Europe/Berlin", "Asia/Tokyo", "", "has the rules of another"},
                         {nullptr, "Asia/Tokyo", "Asia/Tokyo", "Asia/Tokyo"},
                         {nullptr, "Asia/Tokyo", "Etc/UTC", "has the rules of another"},
                         {nullptr, "Asia/Tokyo", "Europe/Berlin", "has the rules of another"},
                         {nullptr, "Asia/Tokyo", "", "whose name is unknown"},
                         {nullptr, "Etc/UTC", "", "UTC"},
                         {nullptr, "tzdata.zi", "", "not a valid time zone file"},
                         {nullptr, nullptr, "", "UTC"}}) {
    const auto etc = folder / std::to_string(++number);
    const auto file = one.link != nullptr ? etc / "zoneinfo" / one.link : etc / "localtime";
    fs::create_directories(file.parent_path());
    if (one.data != nullptr) fs::copy_file(database / one.data, file);
    if (one.link != nullptr) fs::create_symlink(file, etc / "localtime");
    std::ofstream(etc / "timezone") << one.timezone << '\n';
    const auto found = host_time_zone(etc);
    if (std::string_view(one.found).find(' ') == std::string_view::npos) {
      EXPECT_EQ(found.value(), one.found) << number;
    } else {
      EXPECT_THAT(found.has_value() ? *found : found.error().detail(), HasSubstr(one.found)) << number;
    }
  }
}

TEST_F(zone_files, that_a_cron_may_obey_have_to_give_the_same_firings) {
  fs::create_symlink(database / "Europe/Berlin", folder / "localtime");
  const auto problem = [this](const char* expression, const char* tz, const char* cron_tz) {
    tz != nullptr ? setenv("TZ", tz, 1) : unsetenv("TZ");
    setenv("CRON_TZ", cron_tz, 1);
    const auto schedule = job_schedule::cron(expression, host_time_zone(folder).value()).value();
    const auto checked = check_zones_of_cron(schedule, utc_time(2027, 1, 1), folder);
    unsetenv("CRON_TZ");
    return checked ? std::string() : checked.error().detail();
  };
  EXPECT_EQ(problem("@daily", nullptr, ""), "");
  EXPECT_EQ(problem("@daily", "Europe/Paris", "Europe/Rome"), "");
  EXPECT_EQ(problem("@hourly", "Asia/Tokyo", "UTC"), "");
  EXPECT_THAT(problem("@daily", "Africa/Lagos", ""), HasSubstr("TZ is Africa/Lagos, but the system's time zone is Eu"));
  EXPECT_THAT(problem("@daily", nullptr, "UTC"), HasSubstr("is Europe/Berlin, but CRON_TZ is UTC"));
  EXPECT_THAT(problem("@daily", "UTC", "UTC"), HasSubstr("add --time-zone"));
  EXPECT_THAT(problem("@daily", nullptr, "Mars/Base"), HasSubstr("CRON_TZ is Mars/Base"));
  fs::remove(folder / "localtime");
  fs::copy_file(database / "Asia/Tokyo", folder / "localtime");
  EXPECT_THAT(problem("@daily", "UTC", ""), HasSubstr("whose name is unknown"));
}

TEST_F(zone_files, are_never_ignored) {
  const auto text = [](const char* schedule, const char* zone) {
    const auto parsed = parse_local_schedule(schedule, zone);
    return parsed ? parsed->text() : parsed.error().detail();
  };
  setenv("TZ", ":Asia/Tokyo", 1);
  EXPECT_EQ(text("@daily", ""), "CRON_TZ=Asia/Tokyo @daily");
  EXPECT_EQ(text("@every 7h", ""), "@every 7h");
  EXPECT_EQ(text("@every 7h", "UTC"), "@every 7h");
  EXPECT_EQ(text("@every 30s", "Asia/Kathmandu"), "@every 30s");
  EXPECT_THAT(text("@every 30m", "Asia/Kathmandu"), HasSubstr("cannot follow the time zone Asia/Kathmandu"));
  EXPECT_THAT(text("@every 30s", "Mars/Base"), HasSubstr("unknown time zone"));
  EXPECT_THAT(text("CRON_TZ=Etc/GMT+10 @daily", "Etc/GMT+1"), HasSubstr("different zones"));
  setenv("TZ", (folder / "zoneinfo/UTC").c_str(), 1);
  EXPECT_THAT(text("@daily", ""), HasSubstr("is not a file"));
  EXPECT_EQ(text("CRON_TZ=UTC @daily", ""), "CRON_TZ=UTC @daily");
}

}  // namespace
}  // namespace zkr::testing::time_zones
