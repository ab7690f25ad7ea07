#include "cli/status/znode_reads.hpp"

#include <algorithm>

#include "cli/bulk/request_window.hpp"
#include "client/core/access.hpp"
#include "client/multi_read.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::cli {
namespace {

/// Handles a read that has failed with `why`. For no_auth with if_private::include, returns the znode without its data.
result<read_node> read_hidden(client& with, const std::string& path, const error& why, const call_options& wait,
                              if_private unreadable) {
  if (why.code() != errc::no_auth || unreadable == if_private::fail) return why;
  const auto stat = with.exists(path, {}, wait);
  if (!stat && stat.error().code() != errc::no_auth) return stat.error();
  read_node hidden{path, {}, false};
  if (stat) hidden.node.stat = *stat;
  return hidden;
}

}  // namespace

call_options operation_wait(const client& with) {
  const auto& core = recipe_access::core(with);
  return core ? call_options{.timeout = core->options().operation_timeout} : call_options{};
}

std::vector<std::string> paths_below(const std::string& path, const std::vector<std::string>& names) {
  std::vector<std::string> paths;
  paths.reserve(names.size());
  for (const auto& name : names) paths.push_back(join_path(path, name));
  std::sort(paths.begin(), paths.end());
  return paths;
}

result<std::vector<read_node>> read_nodes(client& with, const std::vector<std::string>& paths, const call_options& wait,
                                          if_private unreadable) {
  std::vector<read_node> found;
  request_window window(256);
  for (const auto& path : paths) {
    const auto take = [&](result<node> read) {
      auto one = read ? result<read_node>(read_node{path, *std::move(read)})
                      : read_hidden(with, path, read.error(), wait, unreadable);
      if (one) return found.push_back(*std::move(one));
      if (code_of(one) != errc::no_node) window.fail(one.error());
    };
    if (window.admit()) with.async_get(path, window.then<node>(take), {}, wait);
  }
  if (auto read = window.finish(); !read) return read.error();
  return found;
}

result<std::vector<read_node>> read_small_nodes(client& with, const std::vector<std::string>& paths) {
  constexpr std::size_t most_request_bytes = 16'384;
  std::vector<read_node> found;
  for (auto next = paths.begin(); next != paths.end();) {
    std::vector<std::string> batch;
    for (std::size_t bytes = 0; next != paths.end() && bytes < most_request_bytes; ++next)
      bytes += batch.emplace_back(*next).size() + 64;
    auto replies = detail::get_batch(with, batch);
    if (!replies) return std::move(replies).error();
    for (std::size_t i = 0; i < batch.size(); ++i) {
      auto& reply = (*replies)[i];
      if (reply) {
        found.push_back({std::move(batch[i]), *std::move(reply)});
      } else if (reply.error().code() != errc::no_node && reply.error().code() != errc::no_auth) {
        return std::move(reply).error();
      }
    }
  }
  return found;
}

}  // namespace zkr::cli
