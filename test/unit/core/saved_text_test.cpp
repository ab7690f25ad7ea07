#include "core/saved_text.hpp"

#include <gtest/gtest.h>

namespace zkr::detail {
namespace {

using namespace std::string_literals;

TEST(saved_text, is_the_same_however_an_editor_saved_it) {
  const std::string text = "a=\xC3\xA9\xE2\x82\xAC\xF0\x9F\x98\x80\r\n";  // of one, two, three and four bytes
  for (const std::string& saved : {text, "\xEF\xBB\xBF" + text}) {
    EXPECT_EQ(decode_saved(saved).value(), "a=\xC3\xA9\xE2\x82\xAC\xF0\x9F\x98\x80\n");
  }
  EXPECT_EQ(decode_saved("").value(), "");
}

TEST(saved_text, latin1_stays_as_it_is) { EXPECT_EQ(decode_saved("\xE9\r").value(), "\xE9\n"); }

TEST(saved_text, a_nul_byte_is_rejected) {
  for (const std::string& saved : {"\xFF\xFEx\0"s, "\0x"s, "a=1\n\0"s}) {
    EXPECT_EQ(decode_saved(saved).error().detail(), nul_byte_message);
  }
}

}  // namespace
}  // namespace zkr::detail
