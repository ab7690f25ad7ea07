#include "client/session/recipe_znodes.hpp"

#include <algorithm>
#include <utility>

#include "client/session/uuid_layout.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::detail {

void recipe_znodes::mark(std::string& uuid) {
  using uuid_layout::client_mark;
  if (mark_.empty()) mark_ = uuid.substr(client_mark.at, client_mark.size);
  uuid.replace(client_mark.at, client_mark.size, mark_);
}

bool recipe_znodes::is_marked(std::string_view path) const noexcept {
  return !mark_.empty() && node_name(path).find(mark_) != std::string_view::npos;
}

recipe_znodes::record& recipe_znodes::use(std::string_view key) {
  auto found = records_.find(key);
  if (found == records_.end()) {
    if (records_.size() == most_records) {
      std::vector<std::uint64_t> uses;
      uses.reserve(records_.size());
      for (const auto& entry : records_) uses.push_back(entry.second.used);
      const auto middle = uses.begin() + most_records / 2;
      std::nth_element(uses.begin(), middle, uses.end());
      std::erase_if(records_, [&](const auto& entry) { return entry.second.used < *middle; });
      has_forgotten_ = true;
    }
    found = records_.emplace(key, record{}).first;
  }
  found->second.used = ++uses_;
  return found->second;
}

void recipe_znodes::created(std::string_view path, std::int64_t zxid) {
  if (!is_marked(path)) use(path).created_after = zxid;
}

void recipe_znodes::sequential_create_lost(std::string_view prefix) {
  created(prefix, 0);
  use(prefix.substr(0, prefix.rfind('/') + 1)).was_deleted = true;
}

void recipe_znodes::seen(std::string_view path, std::int64_t czxid) {
  const auto found = records_.find(path);
  if (found == records_.end() || czxid <= found->second.newest_czxid) return;
  if (std::exchange(found->second.newest_czxid, czxid) == 0) return;
  found->second.was_deleted = true;
  found->second.created_after = std::max(found->second.created_after, czxid - 1);
}

void recipe_znodes::disown(std::string_view path) {
  if (const auto found = records_.find(path); found != records_.end()) records_.erase(found);
}

void recipe_znodes::deleted(std::string_view path) {
  if (is_marked(path)) {
    use(path.substr(0, path.rfind('/') + 1)).was_deleted = true;
  } else if (records_.contains(path)) {
    use(path).was_deleted = true;
  }
}

void recipe_znodes::session_over() {
  records_.clear();
  has_forgotten_ = false;
}

bool recipe_znodes::is_of_a_recipe(std::string_view path) const {
  return !path.ends_with('/') && (is_marked(path) || records_.contains(path));
}

bool recipe_znodes::may_return(std::string_view path) const {
  const auto found = records_.find(path);
  if (found != records_.end()) return found->second.was_deleted;
  constexpr std::size_t sequence_digits = 10;
  const auto prefix = path.substr(0, path.size() - std::min(sequence_digits, path.size()));
  const bool is_numbered = path.find_first_not_of("0123456789", prefix.size()) == std::string_view::npos;
  return is_marked(path) || (is_numbered && is_of_a_recipe(prefix));
}

bool recipe_znodes::is_superseded(std::string_view path, std::int64_t czxid) const {
  const auto found = records_.find(path);
  return found != records_.end() && czxid <= found->second.created_after;
}

std::vector<ephemeral_query> recipe_znodes::places() const {
  using kind = ephemeral_query::kind;
  std::vector<ephemeral_query> all;
  for (const auto& [key, one] : records_) {
    if (!one.was_deleted) continue;
    if (key.ends_with('/')) {
      all.push_back({kind::children, key.substr(0, std::max<std::size_t>(key.size() - 1, 1))});
    } else {
      all.push_back({kind::exists, key});
    }
  }
  return all;
}

}  // namespace zkr::detail
