#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "recipes/config_store/last_known_good.hpp"

// Configurations, indexes and last-known-good files as bytes.
namespace zkr::recipes::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

TEST(ConfigText, what_is_written_is_read) {
  const config_content all{{"a", ""},
                           {"db/host", "h=1, 2"},
                           {"lines", "one\ntwo\r\nthree\\n\n"},
                           {"bytes", std::string("\0\x01\xff", 3)},
                           {"blank inside", " "}};
  EXPECT_EQ(parse_config(format_config(all)).value(), all);
  EXPECT_EQ(format_config({{"k", "a\nb\\"}}), "k=a\\nb\\\\\n");
}

TEST(ConfigText, takes_comments_empty_lines_and_a_last_line_without_its_end) {
  const auto read = parse_config("# a comment\n\nx=1\r\ny=2").value();
  EXPECT_EQ(read, (config_content{{"x", "1"}, {"y", "2"}}));
}

TEST(ConfigText, names_the_line_that_is_wrong_and_does_not_repeat_it) {
  for (const std::string line :
       {"secret", "=secret", " secret=1", "secret =1", "a\tsecret=1", "k=secret\\t", "k=secret\\", "a=secret"}) {
    const auto read = parse_config("a=1\n" + line + "\n");
    ASSERT_FALSE(read) << line;
    EXPECT_EQ(read.error().code(), errc::invalid_argument);
    EXPECT_THAT(read.error().message(), HasSubstr("line 2"));
    EXPECT_THAT(read.error().message(), ::testing::Not(HasSubstr("secret")));
  }
}

TEST(ConfigText, differences_go_by_key) {
  const auto found = diff({{"a", "1"}, {"b", "2"}, {"c", "3"}}, {{"b", "2"}, {"c", "4"}, {"d", "5"}});
  ASSERT_EQ(found.size(), 3U);
  EXPECT_EQ(found[0].key + *found[0].before, "a1");
  EXPECT_FALSE(found[0].after);
  EXPECT_EQ(found[1].key + *found[1].before + *found[1].after, "c34");
  EXPECT_FALSE(found[2].before);
  EXPECT_EQ(found[2].key + *found[2].after, "d5");
}

struct ConfigIndex : ::testing::Test {
  const config_entry one{.generation = 1, .uuid = "u-1", .parts = 2, .bytes = 9, .checksum = 0xAB, .published_ms = 5};
  const config_entry two{.generation = 2, .uuid = "u-2", .parts = 1, .bytes = 0, .checksum = 7, .published_ms = 0};
};

TEST_F(ConfigIndex, what_is_written_is_read) {
  const config_index all{{two, one}};
  const auto text = to_text(all);
  EXPECT_EQ(text, "zkr-config 1\n2 u-2 1 0 0000000000000007 0\n1 u-1 2 9 00000000000000ab 5\n");
  EXPECT_EQ(parse_index(text).value().entries, all.entries);
  EXPECT_EQ(parse_index("").value().current(), 0U);
}

TEST_F(ConfigIndex, anything_else_is_none) {
  const auto text = to_text(config_index{{two, one}});
  for (std::size_t size = 1; size < text.size(); ++size) {
    const auto part = parse_index(text.substr(0, size));
    EXPECT_TRUE(!part || part->entries.size() == 1) << size;
  }
  for (const std::string bad : {"hello", "zkr-config 1\n", "zkr-config 2\n1 u 1 1 1 1\n", "zkr-config 1\n0 u 1 1 1 1\n",
                                "zkr-config 1\n1 u 0 1 1 1\n", "zkr-config 1\n1 u 1 1 1 1\n2 v 1 1 1 1\n",
                                "zkr-config 1\n1 u 9999999999 1 1 1\n", "zkr-config 1\n1 u 1 1 1\n"}) {
    EXPECT_FALSE(parse_index(bad)) << bad;
  }
}

TEST_F(ConfigIndex, a_publication_stands_first_and_says_when_the_one_before_was) {
  config_entry three{.generation = 3, .uuid = "u-3", .parts = 1, .bytes = 0, .checksum = 0, .published_ms = 0};
  const auto next = with_next({{two, one}}, 99, three, 2);
  ASSERT_EQ(next.entries.size(), 2U);
  EXPECT_EQ(next.entries[0], three);
  EXPECT_EQ(next.entries[1].published_ms, 99);
  EXPECT_EQ(with_next({{two, one}}, 99, three, 9).entries[2].published_ms, 5);
}

struct LastKnownGood : ::testing::Test {
  const std::filesystem::path folder =
      std::filesystem::temp_directory_path() / ("zkr-config-" + std::to_string(::getpid()));
  const std::string file = (folder / "config").string();
  const std::string store = "/my app/config";
  config_version version = make("value");

  LastKnownGood() { std::filesystem::create_directory(folder); }
  LastKnownGood(const LastKnownGood&) = delete;
  LastKnownGood& operator=(const LastKnownGood&) = delete;
  ~LastKnownGood() override { std::filesystem::remove_all(folder); }

  static config_version make(const std::string& value) {
    const auto content = std::make_shared<const config_content>(config_content{{"key", value}});
    const auto text = format_config(*content);
    return {
        77, {.generation = 3, .uuid = "u", .parts = 2, .bytes = text.size(), .checksum = checksum_of(text)}, content};
  }
  [[nodiscard]] std::string bytes() const {
    std::ifstream from(file, std::ios::binary);
    return {std::istreambuf_iterator<char>(from), {}};
  }
  [[nodiscard]] errc verdict() const {
    const auto read = read_last_known_good(file, store);
    return read.has_value() ? errc::ok : read.error().code();
  }
  static void put(const std::string& where, const std::string& what) {
    std::ofstream(where, std::ios::binary | std::ios::trunc) << what;
  }
};

TEST_F(LastKnownGood, what_is_written_is_read_and_nobody_elses_to_read) {
  EXPECT_FALSE(read_last_known_good(file, store).value());
  ASSERT_TRUE(write_last_known_good(file, store, version));
  const auto read = read_last_known_good(file, store).value().value();
  EXPECT_TRUE(read.same_as(version.czxid, version.entry));
  EXPECT_EQ(*read.content, *version.content);
  EXPECT_EQ(std::filesystem::status(file).permissions(),
            std::filesystem::perms::owner_read | std::filesystem::perms::owner_write);
  EXPECT_FALSE(std::filesystem::exists(file + ".new"));
}

TEST_F(LastKnownGood, damage_of_any_byte_and_any_cut_are_refused) {
  ASSERT_TRUE(write_last_known_good(file, store, version));
  const auto whole = bytes();
  for (std::size_t at = 0; at < whole.size(); ++at) {
    auto damaged = whole;
    damaged[at] = static_cast<char>(damaged[at] ^ 1);
    put(file, damaged);
    const bool looks_foreign = at < std::string_view("zkr-config-file ").size();
    EXPECT_EQ(verdict(), looks_foreign ? errc::invalid_argument : errc::data_inconsistency) << "byte " << at;
    put(file, whole.substr(0, at));
    EXPECT_EQ(verdict(), errc::data_inconsistency) << "cut at " << at;
  }
  put(file, whole + "x");
  EXPECT_EQ(verdict(), errc::data_inconsistency);
  EXPECT_THAT(read_last_known_good(file, store).error().message(), HasSubstr(file + ": the file is damaged"));
}

// What a power cut between the steps of a replacement leaves: some of the new file beside the former one, or the new one.
TEST_F(LastKnownGood, a_file_that_is_half_written_is_never_read_and_does_not_stand_in_the_way) {
  ASSERT_TRUE(write_last_known_good(file, store, version));
  const auto whole = bytes();
  for (std::size_t at = 0; at <= whole.size(); ++at) {
    put(file + ".new", whole.substr(0, at));
    EXPECT_EQ(read_last_known_good(file, store).value().value().content->at("key"), "value");
  }
  ASSERT_TRUE(write_last_known_good(file, store, make("next")));
  EXPECT_EQ(read_last_known_good(file, store).value().value().content->at("key"), "next");
}

TEST_F(LastKnownGood, the_former_file_is_replaced_and_never_written_to) {
  ASSERT_TRUE(write_last_known_good(file, store, version));
  const auto whole = bytes();
  std::ifstream former(file, std::ios::binary);
  ASSERT_TRUE(write_last_known_good(file, store, make("next")));
  EXPECT_EQ(std::string(std::istreambuf_iterator<char>(former), {}), whole);
}

TEST_F(LastKnownGood, a_file_of_another_store_is_replaced_without_being_used) {
  ASSERT_TRUE(write_last_known_good(file, "/staging", version));
  EXPECT_THAT(read_last_known_good(file, store).error().message(), HasSubstr("belongs to the store /staging"));
  ASSERT_TRUE(write_last_known_good(file, store, make("next")));
  EXPECT_EQ(read_last_known_good(file, store).value().value().content->at("key"), "next");
}

TEST_F(LastKnownGood, a_file_of_another_program_is_neither_used_nor_replaced) {
  put(file, "limit=10\n");
  EXPECT_EQ(verdict(), errc::invalid_argument);
  EXPECT_EQ(write_last_known_good(file, store, version).error().code(), errc::invalid_argument);
  EXPECT_EQ(bytes(), "limit=10\n");
}

TEST_F(LastKnownGood, a_file_of_version_1_is_used_and_then_names_its_store) {
  const auto line = "zkr-config-file 1 77 " + to_text(version.entry);
  put(file, line + ' ' + hexadecimal(checksum_of(line)) + "\nkey=value\n");
  EXPECT_TRUE(read_last_known_good(file, store).value().value().same_as(77, version.entry));
  ASSERT_TRUE(write_last_known_good(file, store, version));
  EXPECT_THAT(bytes(), HasSubstr(store));
}

TEST_F(LastKnownGood, what_cannot_be_written_or_read_is_named) {
  const auto nowhere = file + "/x";
  EXPECT_EQ(write_last_known_good(file + "-none/x", store, version).error().code(), errc::io_error);
  put(file, "");
  EXPECT_THAT(read_last_known_good(nowhere, store).error().message(), HasSubstr(nowhere));
}

}  // namespace
}  // namespace zkr::recipes::testing
