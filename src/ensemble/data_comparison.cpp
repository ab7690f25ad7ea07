#include "ensemble/data_comparison.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "ensemble/release_number.hpp"

namespace zkr::testing {
namespace {

/// Removes a number and then `separator` from the start of `text`. Returns false if the text does not start with them.
bool take_number(std::string_view& text, std::int64_t& number, int base, std::string_view separator) {
  const auto [end, problem] = std::from_chars(text.data(), text.data() + text.size(), number, base);
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  if (problem != std::errc() || !text.starts_with(separator)) return false;
  text.remove_prefix(separator.size());
  return true;
}

}  // namespace

std::string data_comparison::text() const {
  if (majority.empty()) {
    return fmt::format("{} do not all have the same data after transaction {:#x}, and no majority agrees",
                       fmt::join(suspects, " and "), zxid);
  }
  return fmt::format("the data of {} differs from that of {} after transaction {:#x}", fmt::join(suspects, " and "),
                     fmt::join(majority, " and "), zxid);
}

std::map<std::int64_t, std::int64_t> read_digests(std::string_view hash) {
  std::map<std::int64_t, std::int64_t> digests;
  std::int64_t zxid = 0;
  std::int64_t digest = 0;
  while (take_number(hash, zxid, 16, ": ") && take_number(hash, digest, 10, "\n")) digests[zxid] = digest;
  return digests;
}

data_comparison compare_data(const std::vector<data_summary>& servers, std::size_t ensemble_size) {
  std::map<std::int64_t, std::size_t> coverage;
  std::pair<std::size_t, std::int64_t> best;  // the number of servers, and the zxid
  for (const auto& one : servers) {
    for (const auto& entry : one.by_zxid) best = std::max(best, std::pair(++coverage[entry.first], entry.first));
  }
  data_comparison found{.zxid = best.second};
  std::map<std::int64_t, std::vector<std::string>> by_value;
  for (const auto& one : servers) {
    const auto entry = one.by_zxid.find(found.zxid);
    if (entry != one.by_zxid.end()) by_value[entry->second].push_back(one.server);
  }
  for (const auto& [value, names] : by_value) {
    if (2 * names.size() > ensemble_size) {
      found.majority = names;
    } else if (by_value.size() > 1) {
      found.suspects.insert(found.suspects.end(), names.begin(), names.end());
    }
  }
  return found;
}

// Release 3.9.3 fixes ZOOKEEPER-4394 and ZOOKEEPER-4712, but introduces ZOOKEEPER-4925. Release 3.9.4 fixes that too.
bool can_lose_committed_writes(std::string_view version) {
  const auto release = parse_release(version);
  return release && release->front() == 3 && *release < release_number{3, 9, 4};
}

}  // namespace zkr::testing
