#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "zkrecipes/server_compatibility.hpp"

namespace zkr::testing {

/// Names the instances of a test whose parameter is a server profile.
inline std::string profile_name(const ::testing::TestParamInfo<server_compatibility>& of) {
  std::string name(to_string(of.param));
  std::replace_if(
      name.begin(), name.end(), [](char one) { return one == '.' || one == '-'; }, '_');
  return name;
}

}  // namespace zkr::testing
