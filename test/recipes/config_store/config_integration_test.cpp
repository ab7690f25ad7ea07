#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <mutex>
#include <semaphore>
#include <thread>

#include "conformance/any_server.hpp"
#include "support/eventually.hpp"
#include "zkrecipes/recipes/config_store.hpp"

// Configuration stores with real threads and libzookeeper, on either server.
namespace zkr::testing {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

template <typename T>
errc code_of(const result<T>& outcome) {
  return outcome.has_value() ? errc::ok : outcome.error().code();
}

/// Keeps what nobody waits for.
struct listening : observer {
  void on_background_error(const error& problem) override {
    const std::scoped_lock lock(mutex);
    said.push_back(problem.message());
  }
  [[nodiscard]] std::vector<std::string> all() const {
    const std::scoped_lock lock(mutex);
    return said;
  }
  mutable std::mutex mutex;
  std::vector<std::string> said;
};

struct ConfigStores : ::testing::Test {
  const std::string path = own_folder() + "/deep/config";
  const std::filesystem::path file = std::filesystem::temp_directory_path() /
                                     ("zkr-store-" + std::to_string(::getpid()) + path.substr(path.rfind('/') + 1));
  const std::shared_ptr<listening> heard = std::make_shared<listening>();
  client one = connect();
  client two = connect();

  ConfigStores() = default;
  ConfigStores(const ConfigStores&) = delete;
  ConfigStores& operator=(const ConfigStores&) = delete;
  ~ConfigStores() override { std::filesystem::remove(file); }

  [[nodiscard]] client connect() const {
    return client::connect({.hosts = server_under_test(), .session_timeout = 4s, .observer = heard}).value();
  }
  [[nodiscard]] config_store store(const operations& on) const { return {on, {.path = path}}; }
  static config_content big(char fill) {
    config_content all;
    for (int i = 0; i < 48; ++i) all["key-" + std::to_string(i)] = std::string(65'536, fill);
    return all;
  }
};

TEST_F(ConfigStores, the_destructor_waits_for_the_validator) {
  ASSERT_TRUE(store(one).replace({{"k", "1"}}));
  std::atomic<bool> is_validating = false;
  std::binary_semaphore destroyed{0};
  const auto validate = [&](const config_content&) -> result<void> {
    is_validating = true;
    EXPECT_FALSE(destroyed.try_acquire_for(200ms));
    return {};
  };
  {
    config_store reader(two, {.path = path, .validate = validate});
    reader.async_start({});
    EXPECT_TRUE(eventually([&] { return is_validating.load(); }));
  }
  destroyed.release();
  two = {};
}

TEST_F(ConfigStores, generations_follow_each_other_and_readers_follow_them) {
  auto writing = store(one);
  auto reading = store(two);
  EXPECT_EQ(code_of(reading.start()), errc::no_node);
  EXPECT_EQ(reading.snapshot()->generation, 0U);
  const auto first = writing.publish({{"limit", "10"}, {"host", "a"}}).value();
  EXPECT_EQ(first.generation, 1U);
  EXPECT_EQ(first.changes.size(), 2U);
  EXPECT_EQ(writing.snapshot()->generation, 1U) << "its own, at once";
  const auto second = writing.publish({{"limit", "20"}, {"host", std::nullopt}}, 1).value();
  EXPECT_EQ(second.generation, 2U);
  ASSERT_EQ(second.changes.size(), 2U);
  EXPECT_EQ(second.changes[0].key, "host");
  EXPECT_TRUE(eventually([&] { return reading.snapshot()->generation == 2; }));
  const auto now = reading.snapshot();
  EXPECT_EQ(*now->content, (config_content{{"limit", "20"}}));
  EXPECT_EQ(now->state, freshness::fresh);
  EXPECT_FALSE(now->problem);
  EXPECT_TRUE(store(two).start());
  EXPECT_EQ(heard->all(), std::vector<std::string>());
}

TEST_F(ConfigStores, another_generation_than_the_expected_one_is_refused) {
  auto mine = store(one);
  ASSERT_TRUE(mine.publish({{"k", "1"}}, 0));
  const auto late = mine.publish({{"k", "2"}}, 0);
  EXPECT_EQ(code_of(late), errc::bad_version);
  EXPECT_THAT(late.error().message(), HasSubstr("the current generation is 1"));
  EXPECT_TRUE(mine.replace({}, 1)) << "an empty one is as good";
  EXPECT_EQ(mine.content(2).value(), config_content());
}

TEST_F(ConfigStores, history_rollback_and_diff) {
  auto mine = store(one);
  EXPECT_TRUE(mine.history().value().empty());
  ASSERT_TRUE(mine.publish({{"a", "1"}, {"b", "1"}}));
  ASSERT_TRUE(mine.publish({{"a", "2"}}));
  ASSERT_TRUE(mine.rollback(1));
  EXPECT_EQ(*std::shared_ptr(mine.snapshot())->content, (config_content{{"a", "1"}, {"b", "1"}}));
  const auto history = mine.history().value();
  ASSERT_EQ(history.size(), 3U);
  EXPECT_EQ(history[0].number, 3U);
  EXPECT_EQ(history[0].bytes, history[2].bytes);
  EXPECT_GE(history[0].published_ms, history[1].published_ms);
  EXPECT_GE(history[1].published_ms, history[2].published_ms);
  EXPECT_GT(history[2].published_ms, 1'600'000'000'000);
  EXPECT_EQ(mine.content(2).value().at("a"), "2");
  const auto changed = mine.diff(1, 2).value();
  ASSERT_EQ(changed.size(), 1U);
  EXPECT_EQ(*changed[0].before + *changed[0].after, "12");
  EXPECT_TRUE(mine.diff(1, 3).value().empty());
  EXPECT_EQ(code_of(mine.rollback(9)), errc::no_node);
  EXPECT_EQ(code_of(mine.diff(1, 9)), errc::no_node);
  EXPECT_EQ(code_of(mine.content(0)), errc::no_node);
}

TEST_F(ConfigStores, history_is_how_many_generations_are_kept) {
  config_store mine(one, {.path = path, .history = 2});
  for (int i = 1; i <= 4; ++i) ASSERT_TRUE(mine.publish({{"k", std::to_string(i)}}));
  EXPECT_EQ(mine.history().value().size(), 2U);
  EXPECT_EQ(mine.history().value().back().number, 3U);
  EXPECT_TRUE(eventually([&] { return one.children(path).value().names.size() == 2; })) << "nothing else is left";
}

TEST_F(ConfigStores, what_a_publisher_left_that_is_gone_is_removed_by_the_next) {
  auto mine = store(one);
  ASSERT_TRUE(mine.publish({{"k", "1"}}));
  // The mark first: the publication above may still be looking for what is nobody's.
  ASSERT_TRUE(
      two.create(path + "/publisher-00000000-0000-0000-0000-00000000000b", "", {.mode = create_mode::ephemeral}));
  ASSERT_TRUE(one.create(path + "/data-00000000-0000-0000-0000-00000000000b-0", "x"));
  ASSERT_TRUE(one.create(path + "/data-00000000-0000-0000-0000-00000000dead-0", "x"));
  ASSERT_TRUE(mine.publish({{"k", "2"}}));
  EXPECT_TRUE(eventually(
      [&] { return code_of(one.exists(path + "/data-00000000-0000-0000-0000-00000000dead-0")) == errc::no_node; }));
  EXPECT_TRUE(one.exists(path + "/data-00000000-0000-0000-0000-00000000000b-0")) << "its publisher is at work";
}

TEST_F(ConfigStores, three_mebibytes_are_published_and_read_as_one) {
  auto writing = store(one);
  auto reading = store(two);
  ASSERT_TRUE(writing.replace(big('a'), {}, {.timeout = 60s}));
  ASSERT_TRUE(reading.start({.timeout = 60s}));
  EXPECT_EQ(*std::shared_ptr(reading.snapshot())->content, big('a'));
  ASSERT_TRUE(writing.replace(big('b'), {}, {.timeout = 60s}));
  ASSERT_TRUE(eventually([&] { return reading.snapshot()->generation == 2; }));
  EXPECT_EQ(*std::shared_ptr(reading.snapshot())->content, big('b'));
  EXPECT_GT(writing.history().value().front().bytes, std::size_t{3} << 20U);
  ASSERT_TRUE(writing.replace(big('c'), {}, {.timeout = 60s}));
  ASSERT_TRUE(writing.replace({{"small", "d"}}));  // while the reader loads the former
  EXPECT_TRUE(eventually([&] { return reading.snapshot()->generation == 4; }));
}

TEST_F(ConfigStores, part_bytes_is_how_large_a_node_may_be) {
  config_store mine(one, {.path = path, .part_bytes = 64});
  ASSERT_TRUE(mine.publish({{"k", std::string(200, 'x')}}));
  const auto names = one.children(path).value().names;
  EXPECT_GE(names.size(), 4U);
  for (const auto& name : names) {
    if (!name.starts_with("data-")) continue;  // a mark may be gone by now
    EXPECT_LE(one.exists(path + "/" + name).value().data_length, 64);
  }
  EXPECT_EQ(store(two).content(1).value().at("k").size(), 200U);
}

TEST_F(ConfigStores, publications_of_many_lose_none) {
  constexpr int each = 5;
  {
    std::vector<std::jthread> all;
    for (int i = 0; i < 4; ++i) {
      all.emplace_back([this, i] {
        config_store mine(i % 2 == 0 ? one : two, {.path = path, .history = 1000});
        for (int k = 0; k < each; ++k) {
          const auto key = std::to_string(i) + "-" + std::to_string(k);
          ASSERT_TRUE(mine.publish({{key, "x"}}, {}, {.timeout = 60s}));
        }
      });
    }
  }
  EXPECT_EQ(store(one).history().value().size(), 4U * each);
  EXPECT_EQ(store(one).content(4 * each).value().size(), 4U * each);
}

TEST_F(ConfigStores, validate_refuses_what_is_published_and_what_is_read_and_the_last_good_one_stays) {
  const auto no_bad_key = [](const config_content& all) -> result<void> {
    if (all.count("throws") != 0) throw std::runtime_error("thrown");
    if (all.count("bad") == 0) return {};
    return error(errc::invalid_argument, "check", {}, "there is a bad key");
  };
  auto careless = store(one);
  config_store strict(two, {.path = path, .validate = no_bad_key});
  EXPECT_THAT(strict.publish({{"bad", "1"}}).error().message(), HasSubstr("there is a bad key"));
  EXPECT_EQ(code_of(strict.publish({{"throws", "1"}})), errc::invalid_argument);
  ASSERT_TRUE(strict.publish({{"good", "1"}}));
  ASSERT_TRUE(strict.start());
  for (const std::string key : {"bad", "throws"}) {
    ASSERT_TRUE(careless.publish({{key, "1"}}));
    ASSERT_TRUE(eventually([&] { return strict.snapshot()->problem.has_value(); }));
    EXPECT_EQ(std::shared_ptr(strict.snapshot())->content->count("good"), 1U);
    EXPECT_EQ(std::shared_ptr(strict.snapshot())->content->count(key), 0U);
    EXPECT_THAT(strict.snapshot()->problem->message(), HasSubstr("generation "));
    ASSERT_TRUE(careless.publish({{key, std::nullopt}}));
    EXPECT_TRUE(eventually([&] { return !strict.snapshot()->problem; }));
  }
  EXPECT_THAT(heard->all(), ElementsAre(HasSubstr("there is a bad key"), HasSubstr("threw")));
}

TEST_F(ConfigStores, last_known_good_is_a_file_for_a_start_without_servers) {
  {
    config_store writing(one, {.path = path, .last_known_good = file.string()});
    ASSERT_TRUE(writing.publish({{"k", "kept"}}));
  }
  const auto nowhere =
      client::connect({.hosts = "127.0.0.1:1", .start = start_mode::background, .observer = heard}).value();
  config_store alone(nowhere, {.path = path, .last_known_good = file.string()});
  ASSERT_TRUE(alone.start({.timeout = 300ms}));
  EXPECT_EQ(std::shared_ptr(alone.snapshot())->content->at("k"), "kept");
  EXPECT_EQ(alone.snapshot()->from, config_view::source::file);
  EXPECT_EQ(alone.snapshot()->state, freshness::suspended);
}

TEST_F(ConfigStores, the_file_of_the_same_path_in_another_chroot_is_refused_once) {
  ASSERT_TRUE(config_store(one, {.path = path, .last_known_good = file.string()}).publish({{"k", "staging"}}));
  const auto size = std::filesystem::file_size(file);
  const auto elsewhere = client::connect({.hosts = server_under_test() + path, .observer = heard}).value();
  config_store other(elsewhere, {.path = path, .last_known_good = file.string()});
  EXPECT_EQ(code_of(other.start()), errc::no_node);
  ASSERT_TRUE(other.publish({{"k", "production"}}));
  EXPECT_THAT(heard->all(), ElementsAre(HasSubstr("belongs to the store " + path + " and not to " + path + path)));
  EXPECT_TRUE(eventually([&] { return std::filesystem::file_size(file) > size; })) << "the store may have moved";
}

TEST_F(ConfigStores, a_store_that_only_publishes_reports_that_it_replaces_the_file_of_another) {
  ASSERT_TRUE(config_store(one, {.path = path, .last_known_good = file.string()}).publish({{"k", "staging"}}));
  const auto elsewhere = client::connect({.hosts = server_under_test() + path, .observer = heard}).value();
  config_store other(elsewhere, {.path = path, .last_known_good = file.string()});
  ASSERT_TRUE(other.publish({{"k", "production"}}));
  EXPECT_TRUE(eventually([&] { return !heard->all().empty(); }));
  EXPECT_THAT(heard->all(), ElementsAre(HasSubstr("belongs to the store " + path + " and not to " + path + path)));
}

TEST_F(ConfigStores, a_damaged_file_is_refused_once_by_name_and_the_start_goes_on_with_the_servers) {
  ASSERT_TRUE(store(one).publish({{"k", "v"}}));
  std::ofstream(file) << "zkr-config-file 1 half";
  config_store reading(two, {.path = path, .last_known_good = file.string()});
  ASSERT_TRUE(reading.start());
  EXPECT_EQ(std::shared_ptr(reading.snapshot())->content->at("k"), "v");
  EXPECT_THAT(heard->all(), ElementsAre(HasSubstr(file.string() + ": the file is damaged")));
  ASSERT_TRUE(eventually([&] { return std::filesystem::file_size(file) > 40; })) << "and is replaced by a good one";
}

TEST_F(ConfigStores, observe_tells_the_latest_and_ends_with_its_subscription) {
  auto mine = store(one);
  std::atomic<std::uint64_t> seen = 0;
  std::atomic<int> calls = 0;
  auto watching = mine.observe([&](const config_view& now) {
    seen = now.generation;
    ++calls;
  });
  EXPECT_TRUE(eventually([&] { return calls == 1; })) << "what there is, at once";
  ASSERT_TRUE(mine.publish({{"k", "1"}}));
  EXPECT_TRUE(eventually([&] { return seen == 1; }));
  watching = {};
  const int before = calls;
  ASSERT_TRUE(mine.publish({{"k", "2"}}));
  ASSERT_TRUE(mine.publish({{"k", "3"}}));
  EXPECT_EQ(calls, before);
}

TEST_F(ConfigStores, path_of_a_foreign_node_or_a_removed_store) {
  ASSERT_TRUE(store(one).publish({{"k", "1"}}));
  auto reading = store(two);
  ASSERT_TRUE(reading.start());
  ASSERT_TRUE(one.set(path, "hello"));
  EXPECT_TRUE(eventually([&] { return reading.snapshot()->problem.has_value(); }));
  EXPECT_EQ(reading.snapshot()->problem->code(), errc::data_inconsistency);
  EXPECT_EQ(std::shared_ptr(reading.snapshot())->content->at("k"), "1");
  EXPECT_EQ(code_of(store(one).publish({{"k", "2"}})), errc::data_inconsistency);
  EXPECT_EQ(code_of(store(one).history()), errc::data_inconsistency);
  EXPECT_EQ(code_of(config_store(one, {.path = "/"}).publish({})), errc::invalid_argument);
  EXPECT_EQ(code_of(config_store(one, {.path = "x"}).start()), errc::invalid_path);
  EXPECT_EQ(code_of(config_store(one, {.path = path, .history = 0}).publish({})), errc::invalid_argument);
  EXPECT_EQ(code_of(config_store(one, {.path = path, .part_bytes = 9}).publish({})), errc::invalid_argument);
  EXPECT_EQ(code_of(store(two).publish({{"a=b", ""}})), errc::data_inconsistency);
}

TEST_F(ConfigStores, acl_is_that_of_all_nodes_and_parent_acl_that_of_their_parents) {
  const acl_list mine{{perms::all, "world", "anyone"}, {perms::read, "ip", "127.0.0.1"}};
  const acl_list parents{{perms::all, "world", "anyone"}, {perms::admin, "ip", "127.0.0.1"}};
  config_store store(one, {.path = path, .part_bytes = 64, .acl = mine, .parent_acl = parents});
  ASSERT_TRUE(store.publish({{"k", std::string(100, 'x')}}));
  EXPECT_EQ(one.get_acl(path).value().acl, mine);
  EXPECT_EQ(one.get_acl(path.substr(0, path.rfind('/'))).value().acl, parents);
  const auto names = one.children(path).value().names;
  EXPECT_GE(names.size(), 2U);
  for (const auto& name : names) {
    if (!name.starts_with("data-")) continue;  // a mark may be gone by now
    EXPECT_EQ(one.get_acl(path + "/" + name).value().acl, mine);
  }
}

}  // namespace
}  // namespace zkr::testing
