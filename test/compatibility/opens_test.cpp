#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <vector>

#include "compatibility/tree_text.hpp"
#include "zkrecipes/recipes/config_store.hpp"
#include "zkrecipes/recipes/counter.hpp"
#include "zkrecipes/server.hpp"

// Files that earlier releases have written (make_files.cpp), opened by this one.
namespace zkr::testing {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::Pair;

/// A copy of the files of one release: they are opened for writing.
struct earlier_release : ::testing::TestWithParam<std::string> {
  earlier_release() {
    std::filesystem::remove_all(folder);
    std::filesystem::copy(std::string(ZKR_FILES) + "/" + GetParam() + "/files", folder,
                          std::filesystem::copy_options::recursive);
    // git keeps only the execute bit.
    std::filesystem::permissions(folder / "ticket",
                                 std::filesystem::perms::owner_read | std::filesystem::perms::owner_write);
  }
  ~earlier_release() override {
    std::error_code ignored;
    std::filesystem::remove_all(folder, ignored);
  }

  const std::filesystem::path folder = ::testing::TempDir() + "zkr-earlier-" + std::to_string(::getpid());
  const config_content published{{"name", "caf\xc3\xa9 = \\ \n"}};
};

TEST_P(earlier_release, data_folder_and_session_go_on) {
  server zookeeper = server::start({.max_session_timeout = 1h, .data_dir = folder / "data"}).value();
  // A client closes the session of a ticket that lacks the timeout, as those of releases before 0.6.0 do.
  ASSERT_TRUE(session_ticket::load(folder / "ticket"));
  std::ifstream saved(folder / "ticket");
  if (std::count(std::istreambuf_iterator<char>(saved), {}, '\n') == 1)
    std::ofstream(folder / "ticket", std::ios::app) << "timeout 3600000\n";
  client zk = client::connect({.hosts = zookeeper.connect_string(),
                               .session_timeout = 1h,
                               .auth = {{"digest", "ann:secret"}},
                               .resume = session_ticket::load(folder / "ticket").value(),
                               .default_acl = open_acl()})
                  .value();
  EXPECT_EQ(zk.session().generation, 1U) << "the session was over";
  std::ifstream file(folder / "tree.txt");
  const std::string expected(std::istreambuf_iterator<char>(file), {});
  EXPECT_EQ(tree_text(zk), expected);

  zk.adopt_session();
  config_store store(zk, {.path = "/app/settings"});
  ASSERT_TRUE(store.start());
  EXPECT_EQ(*std::shared_ptr(store.snapshot())->content, published);
  EXPECT_EQ(store.history().value().size(), 2U);
  EXPECT_THAT(store.content(1).value(), ElementsAre(Pair("gone", "soon"), Pair("name", "first")));
  EXPECT_EQ(store.rollback(1).value().generation, 3U);
  EXPECT_EQ(counter(zk, {.path = "/app/counter"}).add(1).value(), 42);
}

TEST_P(earlier_release, last_known_good_file_is_used_without_servers) {
  client zk = client::connect({.hosts = "127.0.0.1:1", .start = start_mode::background}).value();
  config_store store(zk, {.path = "/app/settings", .last_known_good = folder / "last-known-good"});
  ASSERT_TRUE(store.start({.timeout = 0s}));
  EXPECT_EQ(*std::shared_ptr(store.snapshot())->content, published);
  EXPECT_EQ(store.snapshot()->from, config_view::source::file);
}

std::vector<std::string> releases() {
  std::vector<std::string> found;
  for (const auto& one : std::filesystem::directory_iterator(ZKR_FILES)) {
    if (std::filesystem::exists(one.path() / "files")) found.push_back(one.path().filename());
  }
  std::sort(found.begin(), found.end());
  return found;
}

INSTANTIATE_TEST_SUITE_P(files, earlier_release, ::testing::ValuesIn(releases()), [](const auto& of) {
  auto name = "of_" + of.param;
  std::replace_if(
      name.begin(), name.end(), [](char c) { return c == '.' || c == '-'; }, '_');
  return name;
});

}  // namespace
}  // namespace zkr::testing
