// Registers one test for each row of the table, named after the row's operation.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>

#include "sweep/rows/rows.hpp"

namespace zkr::sweep {
namespace {

std::string from_environment(const char* name, const char* otherwise) {
  const char* const given = std::getenv(name);
  return given == nullptr ? otherwise : given;
}

std::string events_of(const test_case& one) {
  std::string events;
  (void)play(one, &events);
  return events;
}

class row_test final : public ::testing::Test {
 public:
  explicit row_test(const row& of) : row_(of) {}

  void TestBody() override {  // NOLINT(readability-identifier-naming): GoogleTest's name
    std::uint64_t first = 1;
    std::uint64_t last = std::stoull(from_environment("ZKR_TEST_SWEEP_SEEDS", "1"));
    if (is_replay_) {
      if (!pattern_.starts_with(row_.call.name + ",")) return;
      first = last = std::stoull(pattern_.substr(pattern_.rfind(',') + 1));
    }
    for (auto seed = first; seed <= last; ++seed) {
      const reporter report = [this](const test_case& one, const case_result& end) { take(one, end); };
      sweep_row(row_, seed, pattern_, report);
      sweep_pairs(row_, seed, pattern_, report);
    }
    fmt::print("{}: {} cases, {} with two faults, up to {} requests\n", row_.call.name, cases_, pairs_, most_requests_);
    EXPECT_EQ(failures_, 0U) << "cases have failed";
    if (is_replay_) {
      EXPECT_EQ(cases_, 1U) << "there is no case " << pattern_;
    }
    const test_case plain{&row_, &row_.rivals.front(), timing::together, first, 1};
    EXPECT_EQ(events_of(plain), events_of(plain)) << "the same seed has to give the same history";
    if (pattern_ != "*") return;
    EXPECT_GT(most_requests_, 0U) << "the operation sends no request, so no fault has struck";
    EXPECT_GT(pairs_, 0U) << "no second fault has struck";
  }

 private:
  void take(const test_case& one, const case_result& end) {
    ++cases_;
    pairs_ += end.struck == 2 ? 1 : 0;
    most_requests_ = std::max(most_requests_, end.struck == 0 ? 0 : one.blows.front().request);
    if (is_replay_) fmt::print("{}", events_of(one));
    if (!end.failed) return;
    constexpr std::size_t most_shown = 50;
    if (++failures_ > most_shown) return;
    if (failures_ == 1 && !is_replay_) fmt::print("{}", events_of(one));
    fmt::print("ZKR_TEST_SWEEP_CASE={} fails [{}] {}\n", one.name(), to_string(end.failed->what), end.failed->message);
  }

  const row& row_;
  const std::string pattern_ = from_environment("ZKR_TEST_SWEEP_CASE", "*");
  const bool is_replay_ = pattern_.find_first_of("*?[") == std::string::npos;
  std::size_t cases_ = 0;
  std::size_t pairs_ = 0;
  std::size_t most_requests_ = 0;
  std::size_t failures_ = 0;
};

bool register_rows() {
  static const table rows = all_rows();
  for (const auto& one : rows) {
    const auto& name = one.call.name;
    const auto dot = name.find('.');
    ::testing::RegisterTest(name.substr(0, dot).c_str(), name.substr(dot + 1).c_str(), nullptr, nullptr, __FILE__,
                            __LINE__, [&one]() -> ::testing::Test* { return new row_test(one); });
  }
  return true;
}

[[maybe_unused]] const bool registered = register_rows();

}  // namespace
}  // namespace zkr::sweep
