#include "recipes/counter/counter_text.hpp"

#include <gtest/gtest.h>

#include <limits>

namespace zkr::recipes::testing {
namespace {

constexpr auto least = std::numeric_limits<std::int64_t>::min();
constexpr auto largest = std::numeric_limits<std::int64_t>::max();

TEST(CounterText, numbers_come_back_in_every_format) {
  for (const auto format : {counter_format::int64, counter_format::int32, counter_format::text}) {
    for (const std::int64_t number : {0LL, 1LL, -1LL, 255LL, 256LL, 2147483647LL, -2147483648LL}) {
      const auto data = to_node_data(number, format);
      ASSERT_TRUE(data);
      EXPECT_EQ(from_node_data(*data, format), number);
    }
    EXPECT_FALSE(from_node_data("", format));
  }
  for (const auto number : {least, largest}) {
    EXPECT_EQ(from_node_data(*to_node_data(number, counter_format::int64), counter_format::int64), number);
    EXPECT_EQ(from_node_data(*to_node_data(number, counter_format::text), counter_format::text), number);
  }
}

TEST(CounterText, bytes_are_curators) {
  EXPECT_EQ(to_node_data(258, counter_format::int64), std::string("\0\0\0\0\0\0\1\2", 8));
  EXPECT_EQ(to_node_data(-2, counter_format::int32), std::string("\xff\xff\xff\xfe"));
  EXPECT_EQ(to_node_data(-12, counter_format::text), "-12");
}

TEST(CounterText, what_is_no_number_of_the_format_is_none) {
  EXPECT_FALSE(from_node_data("1234", counter_format::int64));
  EXPECT_FALSE(from_node_data("12345678", counter_format::int32));
  for (const auto* text : {"twelve", "1 ", " 1", "+1", "1.5", "9223372036854775808"}) {
    EXPECT_FALSE(from_node_data(text, counter_format::text)) << text;
  }
  EXPECT_FALSE(to_node_data(2147483648LL, counter_format::int32));
  EXPECT_FALSE(to_node_data(-2147483649LL, counter_format::int32));
}

TEST(CounterText, sums_do_not_overflow) {
  EXPECT_EQ(sum(largest - 1, 1), largest);
  EXPECT_FALSE(sum(largest, 1));
  EXPECT_FALSE(sum(least, -1));
}

TEST(CounterText, a_decimal_number_of_eight_bytes_is_no_int64) {
  for (const auto* text : {"10000000", "-1000000", "1000000\n", "     100", "100000.0", "100000\r\n"})
    EXPECT_FALSE(from_node_data(text, counter_format::int64)) << text;
  EXPECT_FALSE(to_node_data(0x3130303030303030, counter_format::int64)) << "it could not be read again";
}

TEST(CounterText, binary_numbers_may_contain_digits) {
  EXPECT_EQ(from_node_data("0000", counter_format::int32), 808'464'432);
  EXPECT_EQ(to_node_data(808'464'432, counter_format::int32), "0000");
  EXPECT_EQ(from_node_data(std::string(1, '\0') + "0000000", counter_format::int64), 0x30303030303030);
  EXPECT_EQ(from_node_data("0000000A", counter_format::int64), 0x3030303030303041);
}

}  // namespace
}  // namespace zkr::recipes::testing
