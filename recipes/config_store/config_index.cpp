#include "recipes/config_store/config_index.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "client/session/uuid_layout.hpp"
#include "core/ascii.hpp"
#include "core/shell_word.hpp"
#include "recipes/common/znode_use.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::recipes {
namespace {

namespace uuid_layout = zkr::detail::uuid_layout;

constexpr std::string_view index_magic = "zkr-config 1";
constexpr std::string_view publisher_prefix = "publisher-";
constexpr std::string_view part_prefix = "data-";

error inconsistent(const config_entry& of, const char* how) {
  return error(errc::data_inconsistency, "config_store", {},
               "generation " + std::to_string(of.generation) + ": " + how);
}

}  // namespace

const config_entry* config_index::find(std::uint64_t generation) const noexcept {
  const auto found = std::find_if(entries.begin(), entries.end(),
                                  [&](const config_entry& one) { return one.generation == generation; });
  return found == entries.end() ? nullptr : &*found;
}

const config_entry* config_index::find_publication(std::string_view uuid) const noexcept {
  const auto found =
      std::find_if(entries.begin(), entries.end(), [&](const config_entry& one) { return one.uuid == uuid; });
  return found == entries.end() ? nullptr : &*found;
}

std::string hexadecimal(std::uint64_t number) { return fmt::format("{:016x}", number); }

std::optional<std::uint64_t> parse_hexadecimal(std::string_view text) {
  return zkr::detail::parse_number<std::uint64_t>(text, 16);
}

std::string to_text(const config_entry& one) {
  return std::to_string(one.generation) + ' ' + one.uuid + ' ' + std::to_string(one.parts) + ' ' +
         std::to_string(one.bytes) + ' ' + hexadecimal(one.checksum) + ' ' + std::to_string(one.published_ms);
}

std::optional<config_entry> parse_entry(std::string_view line) {
  const auto words = zkr::detail::split(line, " ");
  using zkr::detail::parse_into;
  config_entry one;
  if (words.size() != 6 || words[1].empty() || !parse_into(words[0], one.generation) ||
      !parse_into(words[2], one.parts) || !parse_into(words[3], one.bytes) || !parse_into(words[4], one.checksum, 16) ||
      !parse_into(words[5], one.published_ms)) {
    return std::nullopt;
  }
  if (one.generation == 0 || one.parts == 0 || one.parts > config_limits::most_parts) return std::nullopt;
  one.uuid = words[1];
  return one;
}

std::string to_text(const config_index& all) {
  std::string text(index_magic);
  text.push_back('\n');
  for (const auto& one : all.entries) text.append(to_text(one)).push_back('\n');
  return text;
}

std::optional<config_index> parse_index(std::string_view data) {
  config_index all;
  if (data.empty()) return all;
  auto lines = zkr::detail::split(data, "\n");
  if (lines.front() != index_magic || !lines.back().empty()) return std::nullopt;
  lines.pop_back();
  for (std::size_t i = 1; i < lines.size(); ++i) {
    auto one = parse_entry(lines[i]);
    if (!one || (!all.entries.empty() && one->generation >= all.entries.back().generation)) return std::nullopt;
    all.entries.push_back(*std::move(one));
  }
  if (all.entries.empty()) return std::nullopt;
  return all;
}

std::optional<config_index> intact_index(const node& index) {
  const bool was_used = index.stat.version != 0 || index.stat.num_children != 0;
  return index.data.empty() && was_used ? std::nullopt : parse_index(index.data);
}

config_index with_next(const config_index& seen, std::int64_t seen_mtime_ms, config_entry next, std::size_t keep) {
  config_index all{{std::move(next)}};
  for (const auto& one : seen.entries) {
    if (all.entries.size() >= keep) break;
    all.entries.push_back(one);
    if (one.published_ms == 0) all.entries.back().published_ms = seen_mtime_ms;
  }
  return all;
}

std::string numbered_uuid(std::string uuid, std::uint64_t generation) {
  const auto digits = fmt::format("{:012x}", generation);
  if (uuid.size() != uuid_layout::length || digits.size() != uuid_layout::number.size) return uuid;
  uuid[uuid_layout::flags.at] = 'e';
  uuid.replace(uuid_layout::number.at, digits.size(), digits);
  return uuid;
}

std::uint64_t generation_in(std::string_view uuid) {
  if (uuid.size() != uuid_layout::length || uuid[uuid_layout::flags.at] != 'e') return 0;
  return parse_hexadecimal(uuid.substr(uuid_layout::number.at)).value_or(0);
}

std::string publisher_node(std::string_view uuid) { return std::string(publisher_prefix).append(uuid); }

bool is_publisher_node(std::string_view name) noexcept { return name.starts_with(publisher_prefix); }

std::string part_node(std::string_view uuid, std::size_t part) {
  return std::string(part_prefix).append(uuid) + '-' + std::to_string(part);
}

std::string_view uuid_of_part(std::string_view name) {
  constexpr std::string_view form = "data-xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx-";
  const auto fits = [](char wanted, char found) {
    return wanted == 'x' ? (found >= '0' && found <= '9') || (found >= 'a' && found <= 'f') : wanted == found;
  };
  std::size_t part = 0;
  const bool is_part = std::ranges::equal(form, name.substr(0, form.size()), fits) &&
                       zkr::detail::parse_into(name.substr(form.size()), part);
  return is_part ? name.substr(part_prefix.size(), form.size() - part_prefix.size() - 1) : std::string_view();
}

std::vector<std::string> part_paths(const std::string& path, const config_entry& of) {
  std::vector<std::string> all;
  for (std::size_t i = 0; i < of.parts; ++i) all.push_back(join_path(path, part_node(of.uuid, i)));
  return all;
}

std::vector<std::string> leftovers(const std::vector<std::string>& children, const config_index& all) {
  const std::set<std::string_view> names(children.begin(), children.end());
  std::vector<std::string> left;
  for (const auto& name : children) {
    const auto uuid = uuid_of_part(name);
    if (uuid.empty() || names.count(publisher_node(uuid)) != 0) continue;
    if (all.find_publication(uuid) == nullptr) left.push_back(name);
  }
  return left;
}

bool shows_publication(const std::vector<std::string>& children) {
  int unnumbered = 0;
  return std::ranges::any_of(leftovers(children, {}), [&](const std::string& name) {
    const auto number = generation_in(uuid_of_part(name));
    return number > 1 || (number == 0 && name.ends_with("-0") && ++unnumbered > 1);
  });
}

result<config_content> assemble(const std::vector<std::string>& parts, const config_entry& of) {
  std::string text;
  for (const auto& one : parts) text += one;
  if (text.size() != of.bytes || checksum_of(text) != of.checksum)
    return inconsistent(of, "the stored content does not match its size or checksum");
  auto content = parse_config(text);
  if (!content) return inconsistent(of, "the stored content is not a valid configuration");
  return content;
}

std::optional<znode_use> config_store_use(const use_query& asked) {
  const bool is_piece = !uuid_of_part(node_name(asked.path)).empty();
  const auto root = is_piece ? parent_path(asked.path) : asked.path;
  if (asked.action == znode_action::copy) {
    const auto* const own = asked.facts.get(std::string(asked.path));
    if (!is_piece && (own == nullptr || !own->data.starts_with(index_magic))) return std::nullopt;
    return znode_use{std::string(root), "configuration store"};
  }
  // An index needs protection only from an overwrite. It has children, so the server already rejects its deletion.
  const bool may_be_index =
      asked.action == znode_action::overwrite && asked.stat.num_children > 0 && asked.stat.data_length > 0;
  if (asked.action == znode_action::merge || (!is_piece && !may_be_index) || asked.covers(root)) return std::nullopt;
  const auto* const index = asked.facts.get(std::string(root));
  if (index == nullptr || index->data.empty() || !parse_index(index->data)) return std::nullopt;
  return znode_use{
      std::string(root),
      fmt::format("holds the internal data of a configuration store, and changing it would damage the store; "
                  "use zkr config set {0} KEY=VALUE or zkr config publish {0}, or delete the whole store "
                  "first with zkr rm -r {0}",
                  zkr::detail::shell_word(root))};
}

}  // namespace zkr::recipes
