#include "zkrecipes/result.hpp"

#include <gtest/gtest.h>

#include <array>
#include <memory>
#include <string>
#include <vector>

namespace zkr {
namespace {

// A list that counts how many of its kind live.
class counted_list {
 public:
  explicit counted_list(int& living) : living_(&living) { ++living; }
  counted_list(const counted_list& other) : living_(other.living_) { ++*living_; }
  counted_list& operator=(const counted_list&) = delete;
  ~counted_list() { --*living_; }

  [[nodiscard]] static const int* begin() { return numbers.data(); }
  [[nodiscard]] static const int* end() { return numbers.data() + numbers.size(); }

 private:
  static constexpr std::array numbers{1, 2};
  int* living_;
};

result<counted_list> list(int& living) { return counted_list(living); }
const result<counted_list> const_list(int& living) {
  return counted_list(living);
}  // NOLINT(readability-const-return-type)
result<std::string> failed() { return error(errc::no_node, "get", "/a/path/that/is/longer/than/a/short/string"); }
result<void> failed_without_value() {
  return error(errc::no_node, "remove", "/a/path/that/is/longer/than/a/short/string");
}

TEST(result, what_a_loop_takes_out_of_a_temporary_lives_as_long_as_the_loop) {
  int living = 0;
  int rounds = 0;
  for (const int number : list(living).value()) rounds += living == 1 ? number : 100;
  for (const int number : *list(living)) rounds += living == 1 ? number : 100;
  for (const int number : const_list(living).value()) rounds += living == 1 ? number : 100;
  for (const int number : *const_list(living)) rounds += living == 1 ? number : 100;
  EXPECT_EQ(rounds, 12);
  EXPECT_EQ(living, 0);
}

TEST(result, a_reference_to_what_a_temporary_had_keeps_it) {
  int living = 0;
  {
    const auto& constant = list(living).value();
    auto&& any = *list(living);
    EXPECT_EQ(living, 2);
    (void)constant;
    (void)any;
  }
  EXPECT_EQ(living, 0);
  const auto& why = failed().error();
  EXPECT_EQ(why.path(), "/a/path/that/is/longer/than/a/short/string");
  const auto& also = failed_without_value().error();
  EXPECT_EQ(also.path(), "/a/path/that/is/longer/than/a/short/string");
}

TEST(result, what_can_only_be_moved_is_moved_out) {
  const auto make = [] { return result<std::unique_ptr<int>>(std::make_unique<int>(7)); };
  auto&& held = make().value();
  EXPECT_EQ(*held, 7);
  auto named = make();
  const auto taken = std::move(named).value();
  EXPECT_EQ(*taken, 7);
  EXPECT_EQ(named.value(), nullptr);  // NOLINT(bugprone-use-after-move): that it was moved is what is tested
}

TEST(result, is_passed_on_as_std_expected_is) {
  const result<int> good = 20;
  EXPECT_EQ(good.transform([](int n) { return n + 1; }).value(), 21);
  EXPECT_EQ(good.and_then([](int n) { return result<std::string>(std::to_string(n)); }).value(), "20");
  int seen = 0;
  EXPECT_TRUE(good.transform([&](int n) { seen = n; }));
  EXPECT_EQ(seen, 20);
  EXPECT_EQ(result<int>(1).or_else([](const error&) { return result<int>(2); }).value(), 1);
  EXPECT_EQ(failed().or_else([](const error& why) { return result<std::string>(why.path()); }).value().substr(0, 2),
            "/a");
  const auto renamed = failed().transform_error([](const error&) { return error(errc::closed); });
  EXPECT_EQ(renamed.error().code(), errc::closed);
  EXPECT_EQ(failed().transform([](const std::string& all) { return all.size(); }).error().code(), errc::no_node);

  EXPECT_EQ(result<void>().transform([] { return 3; }).value(), 3);
  EXPECT_FALSE(failed_without_value().and_then([] { return result<int>(1); }));
  EXPECT_TRUE(failed_without_value().or_else([](const error&) { return result<void>(); }));
  EXPECT_EQ(*result<std::unique_ptr<int>>(std::make_unique<int>(5)).value_or(nullptr), 5);
}

TEST(result, tells_googletest_why_there_is_no_value) {
  EXPECT_FALSE(::testing::AssertionResult(failed()));
  EXPECT_STREQ(::testing::AssertionResult(failed()).message(), failed().error().message().c_str());
  EXPECT_STREQ(::testing::AssertionResult(failed_without_value()).message(),
               failed_without_value().error().message().c_str());
  EXPECT_TRUE(::testing::AssertionResult(result<int>(1)));
  EXPECT_EQ(::testing::PrintToString(failed()), failed().error().message());
  EXPECT_EQ(::testing::PrintToString(result<int>(1)), "1");
  EXPECT_EQ(::testing::PrintToString(result<std::string>("x")), "\"x\"");
  EXPECT_EQ(::testing::PrintToString(failed().error()), failed().error().message());
  EXPECT_EQ(::testing::PrintToString(errc::no_node), "no_node");
  EXPECT_EQ(::testing::PrintToString(outcome::unknown), "unknown");
  EXPECT_EQ(::testing::PrintToString(static_cast<outcome>(7)), "7");
}

TEST(result, what_it_does_not_have_ends_the_program_with_a_message) {
  ::testing::GTEST_FLAG(death_test_style) = "threadsafe";
  zkr::result<std::string> failed = zkr::error(zkr::errc::no_node, "get", "/a");
  EXPECT_DEATH((void)*failed, "a result that holds an error: get /a: no_node");
  EXPECT_DEATH((void)failed->size(), "get /a: no_node");
  EXPECT_DEATH((void)zkr::result<int>(1).error(), "holds no error");
  EXPECT_DEATH((void)zkr::result<void>().error(), "holds no error");
}

}  // namespace
}  // namespace zkr
