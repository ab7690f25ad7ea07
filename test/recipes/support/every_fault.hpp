#pragma once

#include <gtest/gtest.h>

#include <cstdlib>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

// Every fault between every two steps of a story, then every pair of them. A story has a machine in a machine_world, and
//   bool advance();   a little of what comes next; false where nothing does
//   void run_out();   goes on to its end, and checks it
namespace zkr::recipes::testing {

/// All pairs of faults and all seeds, for which there is no time in a run of all tests.
inline const bool exhaustive = std::getenv("ZKR_TEST_EXHAUSTIVE") != nullptr;

/// A new story, begun.
template <typename Story>
using beginning = std::function<std::unique_ptr<Story>()>;

/// What may strike it, by name.
template <typename Story>
using faults = std::vector<std::pair<std::string, std::function<void(Story&)>>>;

/// How many steps it has without any fault, where it ends well.
template <typename Story>
int length_of(const beginning<Story>& begin) {
  auto in = begin();
  int steps = 0;
  while (in->advance()) ++steps;
  in->run_out();
  return steps;
}

template <typename Story>
void advance(Story& in, int steps) {
  for (int i = 0; i < steps; ++i) in.advance();
}

template <typename Story>
void with_every_fault(const beginning<Story>& begin, const faults<Story>& all) {
  const int steps = length_of(begin);
  for (const auto& [name, strike] : all) {
    for (int at = 0; at <= steps; ++at) {
      auto in = begin();
      advance(*in, at);
      strike(*in);
      in->run_out();
      if (::testing::Test::HasFailure()) FAIL() << "with \"" << name << "\" at step " << at;
    }
  }
}

/// Each of `first` at every step, and each of `second` up to five steps later. Of all these, every `stride`-th, or all where
/// `exhaustive`.
template <typename Story>
void with_every_pair(const beginning<Story>& begin, const faults<Story>& first, const faults<Story>& second,
                     int stride) {
  const int steps = length_of(begin);
  int pair = 0;
  for (const auto& [name, strike] : first) {
    for (int at = 0; at <= steps; ++at) {
      for (const auto& [second_name, strike_again] : second) {
        for (int later = 0; later < 6; ++later) {
          if (++pair % stride != 0 && !exhaustive) continue;
          auto in = begin();
          advance(*in, at);
          strike(*in);
          advance(*in, later);
          strike_again(*in);
          in->run_out();
          if (::testing::Test::HasFailure()) {
            FAIL() << "with \"" << name << "\" at step " << at << " and \"" << second_name << "\" " << later
                   << " later";
          }
        }
      }
    }
  }
}

}  // namespace zkr::recipes::testing
