#include "kit/commit_traces.hpp"

#include <algorithm>
#include <set>
#include <string_view>

#include "kit/settled_write.hpp"

namespace zkr::recipes {

std::vector<commit_trace> traces_before_marker(const transaction& writes) {
  std::vector<commit_trace> traces;
  // The operations are visited backwards, because a later one overwrites the trace of an earlier one.
  std::set<std::string_view> data_known;
  std::set<std::string_view> children_known;
  const auto add_data = [&](const std::string& path, const std::string& data) {
    if (data_known.insert(path).second) traces.push_back({path, false, data});
  };
  const auto add_child = [&](const std::string& path) {
    const auto parent = std::string_view(path).substr(0, std::max<std::size_t>(path.rfind('/'), 1));
    if (children_known.insert(parent).second) traces.push_back({std::string(parent), true});
  };
  const auto& all = writes.operations();
  for (auto one = all.rbegin(); one != all.rend(); ++one) {
    if (const auto* made = std::get_if<transaction::create_op>(&*one)) {
      is_sequential(made->options.mode) ? add_child(made->path) : add_data(made->path, made->data);
    } else if (const auto* set = std::get_if<transaction::set_op>(&*one)) {
      add_data(set->path, set->data);
    } else if (const auto* removed = std::get_if<transaction::remove_op>(&*one)) {
      data_known.insert(removed->path);
      children_known.insert(removed->path);
      add_child(removed->path);
    }
    if (one == all.rbegin()) traces.clear();
  }
  return traces;
}

}  // namespace zkr::recipes
