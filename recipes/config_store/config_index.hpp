#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "recipes/common/checksum.hpp"
#include "zkrecipes/recipes/config_store.hpp"

// The format of a store's index, and the names of its children. See PROTOCOL.md.
namespace zkr::recipes {

struct config_limits {
  static constexpr std::size_t least_part_bytes = 64;
  static constexpr std::size_t most_part_bytes = 786'432;  ///< Fits into a 1 MiB frame with its path and ACL.
  static constexpr std::size_t most_bytes = std::size_t{64} << 20U;
  static constexpr std::size_t most_parts = most_bytes / least_part_bytes;
  static constexpr std::size_t least_default_history = 10;
  static constexpr std::size_t most_history = 1000;
};

/// One generation, as the index names it.
struct config_entry {
  std::uint64_t generation = 0;
  std::string uuid;  ///< Identifies its publication.
  std::size_t parts = 0;
  std::size_t bytes = 0;          ///< The total size of its parts.
  std::uint64_t checksum = 0;     ///< Covers all parts.
  std::int64_t published_ms = 0;  ///< 0 for the current generation, whose time is the index's mtime.

  friend bool operator==(const config_entry&, const config_entry&) = default;
};

/// The data of the store's znode: the retained generations, the current one first.
struct config_index {
  std::vector<config_entry> entries;

  [[nodiscard]] std::uint64_t current() const noexcept { return entries.empty() ? 0 : entries.front().generation; }
  [[nodiscard]] const config_entry* find(std::uint64_t generation) const noexcept;
  [[nodiscard]] const config_entry* find_publication(std::string_view uuid) const noexcept;
};

[[nodiscard]] std::string to_text(const config_entry& one);
[[nodiscard]] std::optional<config_entry> parse_entry(std::string_view line);
[[nodiscard]] std::string to_text(const config_index& all);
/// Returns std::nullopt if the data is not an index. Empty data is an index without generations.
[[nodiscard]] std::optional<config_index> parse_index(std::string_view data);
/// Like parse_index(), but also fails if another client may have erased the index. That is so if the data is empty although
/// the znode has been written or has children. The version alone is not enough, because copying a tree resets it.
[[nodiscard]] std::optional<config_index> intact_index(const node& index);
/// Returns the index after publishing `next`, with at most `keep` generations.
[[nodiscard]] config_index with_next(const config_index& seen, std::int64_t seen_mtime_ms, config_entry next,
                                     std::size_t keep);

[[nodiscard]] std::string hexadecimal(std::uint64_t number);
[[nodiscard]] std::optional<std::uint64_t> parse_hexadecimal(std::string_view text);

inline constexpr const char* not_a_config_store = "the znode is not a configuration store";
inline constexpr const char* no_config_key =
    "invalid key: a key must not be empty, begin with '#', begin or end with a space, or contain a control character "
    "or '='";
[[nodiscard]] bool is_config_key(std::string_view key) noexcept;

/// Stores the generation's number at the end of a random UUID, and sets the UUID's variant digit to `e` to show that. The
/// names of the generation's data znodes contain the UUID, so the number can be recovered if the index is lost.
[[nodiscard]] std::string numbered_uuid(std::string uuid, std::uint64_t generation);
/// Returns the number that numbered_uuid() has stored, or 0 for any other UUID.
[[nodiscard]] std::uint64_t generation_in(std::string_view uuid);

[[nodiscard]] std::string publisher_node(std::string_view uuid);
[[nodiscard]] bool is_publisher_node(std::string_view name) noexcept;
[[nodiscard]] std::string part_node(std::string_view uuid, std::size_t part);
/// Returns the full paths of a generation's parts.
[[nodiscard]] std::vector<std::string> part_paths(const std::string& path, const config_entry& of);
/// Returns the UUID in a name of the form data-<uuid>-<n>, or an empty string for any other name.
[[nodiscard]] std::string_view uuid_of_part(std::string_view name);
/// Returns the data znodes that belong neither to a generation in the index nor to an active publisher.
[[nodiscard]] std::vector<std::string> leftovers(const std::vector<std::string>& children, const config_index& all);
/// Whether the store's children prove that a publication has succeeded. Data znodes of generation 1 prove nothing, because a
/// failed first publication can leave them. A data znode of a later generation is proof. Releases up to 0.4.0 put no
/// generation number into the names, so for them we require data znodes of two different publications.
[[nodiscard]] bool shows_publication(const std::vector<std::string>& children);

/// Joins the parts, verifies their size and checksum, and parses the content.
[[nodiscard]] result<config_content> assemble(const std::vector<std::string>& parts, const config_entry& of);

}  // namespace zkr::recipes
