#include "core/saved_text.hpp"

#include <gtest/gtest.h>

namespace zkr::detail {
namespace {

using namespace std::string_literals;

TEST(saved_text, is_the_same_however_an_editor_saved_it) {
  const std::string text = "a=\xC3\xA9\xE2\x82\xAC\xF0\x9F\x98\x80\r\n";  // of one, two, three and four bytes
  const std::string little =
      "\xFF\xFE"
      "a\0=\0\xE9\0\xAC\x20\x3D\xD8\x00\xDE\r\0\n\0"s;
  const std::string big =
      "\xFE\xFF"
      "\0a\0=\0\xE9\x20\xAC\xD8\x3D\xDE\x00\0\r\0\n"s;
  for (const std::string& saved : {text, "\xEF\xBB\xBF" + text, little, big}) {
    EXPECT_EQ(decode_saved(saved).value(), "a=\xC3\xA9\xE2\x82\xAC\xF0\x9F\x98\x80\n");
  }
  EXPECT_EQ(decode_saved("").value(), "");
}

TEST(saved_text, bytes_without_a_mark_stay_as_they_are) { EXPECT_EQ(decode_saved("\xE9\0"s).value(), "\xE9\0"s); }

TEST(saved_text, half_a_character_of_utf16_is_refused) {
  for (const std::string& saved : {"\xFF\xFE"
                                   "a"s,
                                   "\xFF\xFE\x3D\xD8"s,
                                   "\xFF\xFE\x3D\xD8"
                                   "a\0"s,
                                   "\xFF\xFE\x00\xDE"
                                   "a\0"s}) {
    EXPECT_FALSE(decode_saved(saved));
  }
}

}  // namespace
}  // namespace zkr::detail
