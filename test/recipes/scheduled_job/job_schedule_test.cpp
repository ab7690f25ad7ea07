#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "recipes/scheduled_job/debian_cron.hpp"
#include "recipes/scheduled_job/firings.hpp"

namespace zkr::testing::job_schedules {
namespace {

using namespace std::chrono_literals;

struct example {
  const char* expression;
  bool wildcard;
  std::function<bool(const std::tm&)> matches;
};

bool at(const std::tm& t, int hour, int minute) { return t.tm_hour == hour && t.tm_min == minute; }

void expect_like_cron(const example& one, const char* zone, job_time from, job_time to) {
  SCOPED_TRACE(std::string(one.expression) + " in " + zone);
  const auto schedule = job_schedule::cron(one.expression, zone);
  if (!schedule && schedule.error().code() == errc::unsupported) GTEST_SKIP() << "built without cctz";
  const auto firings = debian_cron(zone, one.matches, one.wildcard, from, to);
  ASSERT_FALSE(firings.empty());
  EXPECT_EQ(schedule.value().next_after(from - 1ms), firings.front());
  for (std::size_t i = 1; i < firings.size(); ++i) {
    ASSERT_EQ(schedule->next_after(firings[i - 1]), firings[i]) << i;
    ASSERT_EQ(schedule->latest_at(firings[i] - 1ms), firings[i - 1]) << i;
    ASSERT_EQ(schedule->latest_at(firings[i]), firings[i]) << i;
  }
  EXPECT_GE(schedule->next_after(firings.back()), to);
}

TEST(cron_expression, fields_mean_what_they_mean_to_debians_cron) {
  const std::vector<example> examples{
      {"30 4 1,15 * 5", false,
       [](auto& t) { return at(t, 4, 30) && (t.tm_mday == 1 || t.tm_mday == 15 || t.tm_wday == 5); }},
      {"0 0 */2 * 5", false, [](auto& t) { return at(t, 0, 0) && t.tm_mday % 2 == 1 && t.tm_wday == 5; }},
      {"0 0 1-31 * 5", false, [](auto& t) { return at(t, 0, 0); }},
      {"0 0 * * 7", false, [](auto& t) { return at(t, 0, 0) && t.tm_wday == 0; }},
      {"0 0 * * 5-7", false, [](auto& t) { return at(t, 0, 0) && (t.tm_wday == 0 || t.tm_wday >= 5); }},
      {" 05\t9  * JAN,mar Mon-fri ", false,
       [](auto& t) { return at(t, 9, 5) && t.tm_mon % 2 == 0 && t.tm_wday % 6 != 0; }},
      {"10-50/20,55 1-23/11 31 * *", false,
       [](auto& t) { return (t.tm_min % 20 == 10 || t.tm_min == 55) && t.tm_hour % 11 == 1 && t.tm_mday == 31; }},
      {"0 0 29 2 *", false, [](auto& t) { return at(t, 0, 0) && t.tm_mon == 1 && t.tm_mday == 29; }},
      {"@daily", false, [](auto& t) { return at(t, 0, 0); }},
      {"@weekly", false, [](auto& t) { return at(t, 0, 0) && t.tm_wday == 0; }},
      {"@monthly", false, [](auto& t) { return at(t, 0, 0) && t.tm_mday == 1; }},
      {"@yearly", false, [](auto& t) { return at(t, 0, 0) && t.tm_yday == 0; }}};
  for (const auto& one : examples) expect_like_cron(one, "UTC", utc_time(2024, 1, 1), utc_time(2024, 4, 1));
}

TEST(cron_expression, clock_changes_are_handled_as_by_debians_cron) {
  const std::vector<example> examples{
      {"15 0-3 * * *", false, [](auto& t) { return t.tm_min == 15 && t.tm_hour <= 3; }},
      {"0,45 1,2,23 * * *", false,
       [](auto& t) { return t.tm_min % 45 == 0 && (t.tm_hour == 1 || t.tm_hour % 21 == 2); }},
      {"*/20 1,2 * * *", true, [](auto& t) { return t.tm_min % 20 == 0 && (t.tm_hour == 1 || t.tm_hour == 2); }},
      {"@hourly", true, [](auto& t) { return t.tm_min == 0; }}};
  const std::vector<std::pair<const char*, job_time>> changes{
      {"Europe/Berlin", utc_time(2024, 3, 31)},       {"Europe/Berlin", utc_time(2040, 10, 28)},
      {"America/New_York", utc_time(2024, 11, 3)},    {"Australia/Lord_Howe", utc_time(2024, 4, 7)},
      {"Australia/Lord_Howe", utc_time(2024, 10, 6)}, {"America/Santiago", utc_time(2024, 4, 7)},
      {"America/Santiago", utc_time(2024, 9, 8)},     {"Pacific/Apia", utc_time(2011, 12, 30)}};
  for (const auto& one : examples) {
    for (const auto& [zone, day] : changes) expect_like_cron(one, zone, day - 24h, day + 24h);
  }
}

TEST(cron_expression, errors_name_the_value) {
  const std::vector<std::pair<std::string, const char*>> wrong{{"", "five fields"},
                                                               {"0 0 0 * * *", "five fields"},
                                                               {"@reboot", "'@reboot'"},
                                                               {"60 * * * *", "minute '60'"},
                                                               {"* 24 * * *", "hour '24'"},
                                                               {"* * 0 * *", "day of month '0'"},
                                                               {"* * * mon *", "month 'mon'"},
                                                               {"* * * * 8", "day of week '8'"},
                                                               {"* * * * fri-mon", "backwards"},
                                                               {"1, * * * *", "minute ''"},
                                                               {"*/0 * * * *", "step"},
                                                               {"5/10 * * * *", "step"},
                                                               {"0 0 30 2 *", "never fires"},
                                                               {"CRON_TZ=../../etc/passwd @daily", "unknown time zone"},
                                                               {"CRON_TZ=/etc/localtime @daily", "unknown time zone"},
                                                               {"@every 5", "invalid period"},
                                                               {"@every 999ms", "a second or longer"},
                                                               {std::string(2000, '1'), "at most 1024"}};
  for (const auto& [text, says] : wrong) {
    const auto schedule = job_schedule::parse(text, "UTC");
    ASSERT_FALSE(schedule) << text;
    EXPECT_EQ(schedule.error().code(), errc::invalid_argument);
    EXPECT_THAT(schedule.error().message(), ::testing::HasSubstr(says));
  }
}

TEST(job_firings, decide_whether_two_schedules_are_the_same) {
  if (!job_schedule::cron("@daily", "Asia/Tokyo")) GTEST_SKIP() << "there are no time zones";
  // The schedules of a row are the same, and those of different rows are not.
  const std::vector<std::vector<const char*>> rows{
      {"0 2 * * *", "00 02 1-31 * 0-7", "CRON_TZ=Etc/GMT-1 0 3 * * *"},
      {"CRON_TZ=Europe/Berlin 0 2 * * *", "CRON_TZ=Europe/Paris 0 2 * * *"},
      {"CRON_TZ=Europe/London 0 2 * * *"},
      {"0 2 * * 1-5"},
      {"0 2 1-30 * *"},
      {"0 2 * 1-11 *"},
      {"0 2 * 1,3-12 *"},
      {"0 2,14 * * *"},
      {"*/5 * * * *", "@every 5m", "CRON_TZ=Asia/Kathmandu */5 * * * *"},
      {"*/5 0-22 * * *"},
      {"0-50/5 * * * *"},
      {"@daily", "@every 24h"},
      {"@once-per 24h", "@once-per 1d"},
      {"0 0 29 2 *", "0 0 29 feb *"}};
  std::vector<std::pair<std::size_t, job_schedule>> all;
  for (std::size_t row = 0; row < rows.size(); ++row) {
    for (const char* text : rows[row]) all.emplace_back(row, job_schedule::parse(text, "UTC").value());
  }
  for (const auto now : {utc_time(2027, 1, 8, 12, 1), utc_time(2027, 3, 31, 23, 57)}) {
    for (auto one = all.begin(); one != all.end(); ++one) {
      for (auto other = all.begin(); other != one; ++other) {
        EXPECT_EQ(recipes::have_same_firings(one->second, other->second, now), one->first == other->first)
            << one->second.text() << " and " << other->second.text();
      }
    }
  }
}

TEST(job_firings, are_awaited_only_if_they_are_imminent) {
  const auto wait = [](const char* text, std::chrono::milliseconds before) {
    return recipes::early_start_wait(job_schedule::parse(text, "UTC").value(), utc_time(2027, 3, 1) - before);
  };
  EXPECT_EQ(wait("@daily", 30s), 30s);
  EXPECT_EQ(wait("@daily", 31s), 0s);
  EXPECT_EQ(wait("@daily", 0s), 0s);
  EXPECT_EQ(wait("* * * * *", 500ms), 500ms);
  EXPECT_EQ(wait("* * * * *", 700ms), 0s);
  EXPECT_EQ(wait("@once-per 24h", 2s), 0s);
}

TEST(job_period, is_counted_from_the_epoch_and_survives_its_text) {
  const auto schedule = job_schedule::parse(job_schedule::parse("@every 1d", "UTC").value().text(), "UTC").value();
  EXPECT_EQ(schedule.latest_at(utc_time(2024, 5, 5, 9)), utc_time(2024, 5, 5));
  EXPECT_EQ(schedule.next_after(utc_time(2024, 5, 5)), utc_time(2024, 5, 6));
  EXPECT_EQ(schedule.next_after(job_time::max()), std::nullopt);
  EXPECT_EQ(job_schedule().next_after({}), std::nullopt);
}

}  // namespace
}  // namespace zkr::testing::job_schedules
