#include <fmt/format.h>

#include <cstdint>
#include <limits>
#include <set>

#include "cli/common/stat_text.hpp"
#include "cli/inspect/diagnosis.hpp"
#include "cli/status/lock_status.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::cli {
namespace {

/// Apache's counter stops here. The recipes reject this number, because the server can hand it out more than once.
constexpr std::int32_t counter_end = std::numeric_limits<std::int32_t>::max();
constexpr std::int64_t warning_percent = 50;
/// From this percentage on, a counter is a problem that changes the exit status, so that monitoring notices it in time.
constexpr std::int64_t problem_percent = 90;

std::string counter_remedy(const tree_node& znode) {
  const std::string& path = znode.path;
  if (path == "/") {
    return "the root cannot be deleted; stop all clients that create sequential znodes in it, then restart them with "
           "another parent znode";
  }
  const std::string word = shell_word(path);
  // Advise `zkr rm` without -r. That is safe, because the server rejects the delete if a contender has joined meanwhile.
  if (znode.stat.data_length == 0) {
    return fmt::format(
        "if it is a lock or an election, reset the counter: while the znode has no children, run zkr rm {} (never with "
        "-r); this also deletes its ACL; do not reset it if a client stores its sequence numbers",
        word);
  }
  return fmt::format(
      "the znode has data, so reset the counter only if its clients need new sequence numbers and store no old ones: "
      "stop them, and while the znode has no children, run zkr export {0} -o saved.jsonl && zkr rm {0} && zkr import "
      "saved.jsonl --counters skip",
      word);
}

}  // namespace

void examine_counters(const std::vector<tree_node>& znodes, diagnosis& found) {
  // Find the counters that have wrapped around. The parent's stat then looks like that of a new znode, but the children's
  // names have negative sequence numbers.
  std::set<std::string_view> wrapped;
  for (const auto& one : znodes) {
    if (contender_number(node_name(one.path)).value_or(0) < 0) wrapped.insert(parent_path(one.path));
  }
  for (const auto& one : znodes) {
    const auto next = next_sequence_number(one.stat);
    const auto percent = next * 100 / counter_end;
    if (next == counter_end || wrapped.contains(one.path)) {
      found.add(one.path, "its sequence counter is exhausted, so locks and elections can no longer queue here",
                counter_remedy(one));
    } else if (percent >= warning_percent) {
      auto text = fmt::format("its sequence counter has used {}% of its range ({} of {})", percent, next, counter_end);
      if (percent >= problem_percent) {
        found.add(one.path, std::move(text), counter_remedy(one));
      } else {
        found.warn(one.path, std::move(text), counter_remedy(one));
      }
    }
  }
}

}  // namespace zkr::cli
