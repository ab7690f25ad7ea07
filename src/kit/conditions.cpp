#include "zkrecipes/recipes/kit/conditions.hpp"

#include <utility>

#include "zkrecipes/path.hpp"

namespace zkr::recipes {
namespace {

constexpr std::int32_t version_before_any = any_version - 1;
constexpr std::string_view guard_prefix = "_guard_";

}  // namespace

// These functions make a write conditional on an exact version. A znode's version can wrap around to -1, which a request
// would treat as "any version". To require -1, the transaction therefore writes the znode and then checks for version 0.

std::size_t set_at(transaction& writes, std::string path, std::string data, std::int32_t version) {
  const auto first = writes.operations().size();
  if (version == version_before_any) {
    writes.set(path, {}, version);
    writes.set(std::move(path), std::move(data));
    return first + 1;
  }
  if (version == any_version) {
    writes.set(path, std::move(data));
    writes.check(std::move(path), 0);
  } else {
    writes.set(std::move(path), std::move(data), version);
  }
  return first;
}

std::int32_t version_after(std::int32_t version) noexcept {
  return version == version_before_any ? 0 : static_cast<std::int32_t>(static_cast<std::uint32_t>(version) + 1U);
}

void remove_at(transaction& writes, std::string path, std::int32_t version) {
  if (version == any_version) writes.set(path, {});
  writes.remove(std::move(path), version == any_version ? 0 : version);
}

operation set_at(std::string path, std::string data, std::int32_t version) {
  if (version != any_version) return set_data{std::move(path), std::move(data), version};
  commit both;
  set_at(both.writes, std::move(path), std::move(data), version);
  return both;
}

stat_t stat_after_set(const reply_value& reply) {
  const auto* plain = std::get_if<stat_t>(&reply);
  return plain != nullptr ? *plain : std::get<std::vector<transaction_result>>(reply).front().stat;
}

operation remove_at(std::string path, std::int32_t version) {
  if (version != any_version) return remove_node{std::move(path), version};
  commit both;
  remove_at(both.writes, std::move(path), version);
  return both;
}

tree_guard::tree_guard(std::string_view directory, std::string_view uuid)
    : path_(join_path(directory, std::string(guard_prefix).append(uuid))) {}

bool tree_guard::is_guard_name(std::string_view name) noexcept { return name.starts_with(guard_prefix); }

create_node tree_guard::creation(acl_list acl) const {
  return {path_, {}, {.mode = create_mode::ephemeral, .acl = std::move(acl)}};
}

transaction tree_guard::begin() const {
  transaction writes;
  writes.check(path_);
  return writes;
}

bool tree_guard::is_gone(const error& why) const noexcept { return why.code() == errc::no_node && why.path() == path_; }

}  // namespace zkr::recipes
