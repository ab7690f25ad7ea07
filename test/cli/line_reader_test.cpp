#include "cli/files/line_reader.hpp"

#include <gtest/gtest.h>
#include <sys/mman.h>
#include <unistd.h>

#include <array>
#include <string>
#include <thread>
#include <vector>

#include "cli/files/input_file.hpp"
#include "cli/files/json_text.hpp"

namespace zkr::cli::line_reader_test {

using namespace std::string_literals;
using lines = std::vector<std::string>;

/// A regular file or a pipe with the given content.
class source {
 public:
  explicit source(std::string bytes, bool is_pipe = false) {
    if (!is_pipe) {
      file_ = detail::descriptor(::memfd_create("test", 0));
      EXPECT_EQ(::write(file_.get(), bytes.data(), bytes.size()), static_cast<ssize_t>(bytes.size()));
      return;
    }
    std::array<int, 2> ends{};
    EXPECT_EQ(::pipe(ends.data()), 0);
    file_ = detail::descriptor(ends[0]);
    writer_ = std::jthread([bytes = std::move(bytes), to = detail::descriptor(ends[1])] {
      EXPECT_EQ(::write(to.get(), bytes.data(), bytes.size()), static_cast<ssize_t>(bytes.size()));
    });
  }
  [[nodiscard]] std::string name() const { return "/dev/fd/" + std::to_string(file_.get()); }

 private:
  detail::descriptor file_;
  std::jthread writer_;
};

/// The message of the first error, or "" if the whole file can be read.
std::string first_error(const std::string& bytes, std::size_t limit = max_line_bytes) {
  const source file(bytes);
  auto reader = line_reader::open(file.name(), limit);
  if (!reader) return reader.error().detail();
  for (;;) {
    const auto line = reader->next();
    if (!line.has_value()) return line.error().detail();
    if (!*line) return {};
  }
}

void expect_lines(const std::string& bytes, bool is_pipe, const lines& expected) {
  const source file(bytes, is_pipe);
  auto reader = line_reader::open(file.name()).value();
  std::vector<line_reader::position> starts;
  for (const std::string& line : expected) {
    starts.push_back(reader.tell());
    ASSERT_EQ(reader.next().value(), line);
    if (starts.size() != 3) continue;
    const auto here = reader.tell();  // go back while a pipe still has unread input
    reader.seek(starts.front());
    ASSERT_EQ(reader.next().value(), expected.front());
    reader.seek(here);
  }
  EXPECT_FALSE(reader.next().value());
  for (std::size_t i = starts.size(); i-- > 0;) {
    reader.seek(starts[i]);
    EXPECT_EQ(reader.tell().line, i + 1);
    ASSERT_EQ(reader.next().value(), expected[i]);
  }
}

TEST(line_reader, every_line_ending_gives_the_same_lines) {
  // Without a byte order mark, the first byte of the first line ending is the last byte of the first read.
  const lines expected{std::string(4095, 'a'), "\xC3\xA9\xE9", "", std::string(20000, 'b'), "z"};
  std::string whole;
  for (const auto& line : expected) whole += line + "\n";
  for (const char* mark : {"", "\xEF\xBB\xBF"}) {
    for (const std::string& ending : {"\n"s, "\r\n"s, "\r"s}) {
      std::string text = mark;
      for (const auto& line : expected) text += line + ending;
      EXPECT_EQ(read_text(source(text).name()).value(), whole);
      expect_lines(text, true, expected);
      expect_lines(text.substr(0, text.size() - ending.size()), false, expected);
    }
  }
}

TEST(line_reader, joined_files_lose_their_byte_order_marks) {
  const std::string joined = "\xEF\xBB\xBFx\r\n\xEF\xBB\xBFy\r\n";
  expect_lines(joined, false, {"x", "y"});
  EXPECT_EQ(read_text(source(joined).name()).value(), "x\ny\n");
  EXPECT_EQ(read_bytes(source(joined).name()).value(), joined);
}

TEST(line_reader, errors_name_the_cause) {
  const auto has = [](const std::string& text, const char* part) { return text.find(part) != std::string::npos; };
  EXPECT_EQ(first_error(""), "");
  EXPECT_EQ(first_error("12345\n", 5), "");
  EXPECT_PRED2(has, first_error("1\n123456\n", 5), "line 2: the line is longer than the limit");
  EXPECT_PRED2(has, first_error("abc\nd\0"s), "line 2: the file contains a NUL byte");
  EXPECT_PRED2(has, first_error("\xFF\xFEx\0\n\0"s), "must be UTF-8 text");
  EXPECT_PRED2(has, line_reader::open("/").value().next().error().detail(), "cannot read /: Is a directory");
  EXPECT_PRED2(has, read_text("/dev/zero").error().detail(), "larger than the limit of 16 MiB");
}

TEST(parse_json, agrees_with_the_library_on_valid_documents) {
  for (const char* text : {"1", "[]", R"({"a":[1,-2,3.5,[{},null],{"b":true}],"c":"\u00e9"})"}) {
    EXPECT_EQ(parse_json(text).value(), nlohmann::json::parse(text));
  }
  EXPECT_TRUE(parse_json(std::string(max_json_depth, '[') + std::string(max_json_depth, ']')));
}

TEST(parse_json, errors_name_the_cause_and_quote_no_value) {
  const auto problem = [](const std::string& text) { return parse_json(text).error().detail(); };
  EXPECT_EQ(problem(std::string(400000, '[')), "the JSON is nested deeper than the limit of 200 levels");
  EXPECT_EQ(problem(R"({"a":1,"a":2})"), "the key 'a' appears more than once in a JSON object");
  EXPECT_EQ(problem("{\n\"a\":1,\n}"), "line 3: invalid JSON at column 1: unexpected '}'; expected string literal");
  EXPECT_EQ(problem(R"({"a":"secret)"),
            "invalid JSON at column 13: the document is incomplete; it may have been truncated");
  EXPECT_EQ(problem(R"({"a":"secret\x"})"),
            "invalid JSON at column 14: invalid string: forbidden character after backslash");
  EXPECT_EQ(problem("{}\0x"s), "invalid JSON at column 3: unexpected NUL byte");
}

}  // namespace zkr::cli::line_reader_test
