#include "core/base64.hpp"

#include <gtest/gtest.h>

namespace zkr::detail {
namespace {

TEST(base64, pads_every_length) {
  EXPECT_EQ(to_base64({}), "");
  EXPECT_EQ(to_base64("f"), "Zg==");
  EXPECT_EQ(to_base64("fo"), "Zm8=");
  EXPECT_EQ(to_base64("foo"), "Zm9v");
  EXPECT_EQ(to_base64("\xFB\xFF"), "+/8=");
}

TEST(base64, decodes_what_it_encodes) {
  std::string bytes;
  for (int byte = 0; byte <= 256; ++byte) {
    EXPECT_EQ(from_base64(to_base64(bytes)), bytes);
    bytes += static_cast<char>(byte);
  }
}

TEST(base64, ignores_white_space) { EXPECT_EQ(from_base64(" Zm9v\r\n\tZg= =\n"), "foof"); }

TEST(base64, rejects_invalid_text) {
  for (const char* text : {"Z", "Zg", "Zg=", "Zm9*", "Zg==Zg==", "Zh==", "Zm9=", "Zm9v=", "A===", "====", "Zm9\xC3"})
    EXPECT_FALSE(from_base64(text)) << text;
}

}  // namespace
}  // namespace zkr::detail
