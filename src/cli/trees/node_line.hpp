#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/subtree.hpp"
#include "zkrecipes/create_options.hpp"
#include "zkrecipes/result.hpp"

// A znode as a line of JSON, which `zkr export` writes and `zkr import` reads.
namespace zkr::cli {

struct exported_node {
  std::string path;
  create_mode kind = create_mode::persistent;       ///< Or ephemeral, container, ttl.
  std::int64_t ttl_ms = 0;                          ///< Only for a TTL znode.
  std::optional<std::string> data = std::string();  ///< Unset if the znode has null data.
  acl_list acl = {};
  bool has_acl = true;             ///< False for a line without an ACL. `acl` is then the open ACL.
  std::int64_t next_sequence = 0;  ///< The number that the znode's next sequential child gets.
  bool starts_export = false;      ///< This is the first line of an export.
  std::uint64_t export_total = 0;  ///< In the last line of an export: its number of lines. Otherwise 0.
};

/// Returns the line, including its newline.
/// @par Errors  invalid_argument: the path or the ACL is not UTF-8, so JSON cannot hold it.
[[nodiscard]] result<std::string> to_line(const exported_node& which);
/// @par Errors  invalid_argument: says what is wrong with the line.
[[nodiscard]] result<exported_node> parse_line(std::string_view line);

/// The order of an export: parents before their children, siblings by name.
[[nodiscard]] bool comes_before(std::string_view path, std::string_view other) noexcept;
/// Whether a path is `top` or one of its descendants.
using detail::is_at_or_below;
/// Whether every server creates this znode for itself. The path must include any chroot.
[[nodiscard]] bool is_of_server(std::string_view path) noexcept;

}  // namespace zkr::cli
