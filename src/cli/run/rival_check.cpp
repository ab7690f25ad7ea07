#include "cli/run/rival_check.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "cli/status/recognition.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::cli {
namespace {

class rival_search {
 public:
  rival_search(operations on, const contender_options& own, call_options wait)
      : on_(std::move(on)), own_(own), wait_(std::move(wait)) {}

  result<void> run(holder_place place) {
    auto patterns = own_.patterns_beside(others_than(recipes::lease_pattern));
    if (!own_.own_pattern.empty()) patterns.push_back(own_.own_pattern);
    for (const auto& child : children_of(own_.path)) {
      const auto has = [&child](const std::string& pattern) { return has_pattern(child, pattern); };
      if (std::any_of(patterns.begin(), patterns.end(), has)) continue;
      if (const auto pattern = stranger_pattern(child); pattern && is_live(child, *pattern))
        reject(child, place == holder_place::queue ? stranger_advice(*pattern) : "give the semaphore another path");
    }
    return found_;
  }

 private:
  std::vector<std::string> children_of(const std::string& directory) {
    auto listed = on_.children(directory, {}, wait_);
    if (!listed) {
      if (listed.error().code() != errc::no_node) found_ = listed.error();
      return {};
    }
    for (auto& name : listed->names) name = join_path(directory, name);
    return std::move(listed->names);
  }

  /// Whether the znode at `path` is ephemeral or unreadable, and so may be a live contender. `family` is the pattern of its name.
  /// Only 16 znodes of each family are read, because an application may keep thousands of persistent znodes in the lock's path.
  bool is_live(const std::string& path, const std::string& family) {
    constexpr int most_reads = 16;
    if (!found_ || reads_[family] == most_reads) return false;
    const auto stat = on_.exists(path, {}, wait_);
    if (stat) {
      ++reads_[family];
      return stat->ephemeral_owner != 0;
    }
    if (stat.error().code() == errc::no_auth) return true;
    if (stat.error().code() != errc::no_node) found_ = stat.error();
    return false;
  }

  void reject(const std::string& rival, std::string_view advice) {
    found_ = error::with_detail(errc::invalid_state,
                                fmt::format("the owner of {} may hold it at the same time; {}", rival, advice));
  }

  operations on_;
  const contender_options& own_;
  call_options wait_;
  std::map<std::string, int> reads_;
  result<void> found_;
};

}  // namespace

result<void> check_for_rivals(operations on, const contender_options& own, holder_place place,
                              const call_options& wait) {
  return place == holder_place::claim ? result<void>() : rival_search(std::move(on), own, wait).run(place);
}

}  // namespace zkr::cli
