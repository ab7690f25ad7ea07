#include "client/session/path_set.hpp"

#include <gtest/gtest.h>

#include <random>
#include <set>
#include <string>
#include <string_view>

namespace zkr::detail {
namespace {

TEST(path_set, behaves_like_a_standard_set) {
  std::seed_seq seed{1};
  std::mt19937 random(seed);
  path_set paths;
  std::set<std::string> model;
  for (int step = 0; step < 5000; ++step) {
    // Many of these paths are prefixes or suffixes of others.
    const std::string path = (random() % 2 == 0 ? "/1/" : "/") + std::to_string(random() % 400);
    ASSERT_EQ(paths.contains(path), model.contains(path));
    if (random() % 3 == 0) {
      ASSERT_EQ(paths.erase(path), model.erase(path) == 1);
    } else {
      ASSERT_EQ(paths.insert(path), model.insert(path).second);
    }
    ASSERT_EQ(paths.empty(), model.empty());
  }
  std::multiset<std::string> listed;
  paths.for_each([&listed](std::string_view path) { listed.emplace(path); });
  EXPECT_EQ(listed, std::multiset<std::string>(model.begin(), model.end()));
}

}  // namespace
}  // namespace zkr::detail
