#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "zkrecipes/path.hpp"

// The paths and the data of a group's znodes. PROTOCOL.md has the table.
namespace zkr::recipes::partitions {

inline constexpr std::array<std::string_view, 9> group_children{"config", "members", "drained",     "planner", "plan",
                                                                "owners", "epochs",  "checkpoints", "routes"};
/// The data of `config` starts with this and the format's version.
inline constexpr std::string_view config_prefix = "partition_group=";

inline constexpr std::string_view group_recipe = "partition_group";

/// Partition numbers in ascending order.
using number_list = std::vector<int>;

struct group_paths {
  // The names of the child znodes that `zkr` also reads.
  static constexpr std::string_view config = "config", members = "members", drained = "drained", planner = "planner";
  static constexpr std::string_view plan = "plan", owners = "owners", epochs = "epochs";
  /// The children that outlast the members' sessions, and that have to agree with each other.
  static constexpr std::array<std::string_view, 5> stored{config, epochs, plan, "checkpoints", drained};

  std::string root;

  [[nodiscard]] std::string operator/(std::string_view name) const { return join_path(root, name); }
  [[nodiscard]] std::string of(std::string_view directory, std::string_view id) const {
    return join_path(*this / directory, id);
  }
  [[nodiscard]] std::string of(std::string_view directory, int number) const {
    return of(directory, std::to_string(number));
  }
};

struct group_config {
  int count = 0;
  int standbys = 0;
  bool paused = false;

  friend bool operator==(const group_config&, const group_config&) = default;
};

/// What the planner needs to know about a member. The planner copies these terms into the member's plan to confirm them.
struct member_terms {
  int weight = 1;
  std::string zone = {};
  std::int64_t grace_ms = 0;
  bool draining = false;

  friend bool operator==(const member_terms&, const member_terms&) = default;
};

struct member_plan {
  member_terms terms = {};
  number_list owns = {};
  number_list standby = {};

  friend bool operator==(const member_plan&, const member_plan&) = default;
};

/// The partitions of one member, by fencing token.
using route_list = std::map<std::int64_t, number_list>;

/// Counts how often a member has claimed a partition since the planner assigned the partition to that member. Operators can
/// thus spot a partition that is released again and again. The count has no effect on the protocol.
struct claim_history {
  static constexpr std::size_t most_times = 3;

  std::int64_t claims = 0;
  std::vector<std::int64_t> times_ms = {};  ///< The servers' times of the latest claims, oldest first.

  void add(std::int64_t time_ms);
};

/// Returns the value of the line `key=value`, or an empty string.
[[nodiscard]] std::string_view field_of(std::string_view data, std::string_view key);

[[nodiscard]] std::string to_text(const group_config& config);
[[nodiscard]] std::string to_text(const member_terms& terms);
[[nodiscard]] std::string to_text(const member_plan& plan);
[[nodiscard]] std::string to_text(const route_list& routes);
[[nodiscard]] std::string to_text(const claim_history& history);

/// @param path  The group's path, for the error.
[[nodiscard]] result<group_config> parse_config(std::string_view data, const std::string& path);
// These replace a damaged value by its default, so that one bad znode does not stop the group.
[[nodiscard]] member_terms parse_terms(std::string_view data);
[[nodiscard]] member_plan parse_plan(std::string_view data);
[[nodiscard]] route_list parse_routes(std::string_view data);
[[nodiscard]] claim_history parse_claim_history(std::string_view data);

[[nodiscard]] error no_group(const std::string& path);
[[nodiscard]] std::optional<error> why_not_group_path(const std::string& path);
[[nodiscard]] std::optional<error> why_not_member_id(const std::string& path, const std::string& id);
/// Returns an error if `value` is not between `least` and `most`.
[[nodiscard]] std::optional<error> why_out_of_range(const std::string& path, std::string_view name, std::int64_t value,
                                                    std::int64_t least, std::int64_t most);

}  // namespace zkr::recipes::partitions
