#pragma once

#include <map>
#include <string>
#include <vector>

#include "cli/common/connection.hpp"
#include "recipes/common/contenders/contender_names.hpp"
#include "recipes/common/znode_use.hpp"

// Finds out whether a running process relies on a znode, by matching the znodes around it against those that each
// recipe creates.
namespace zkr::cli {

using namespace recipes::contender_names;
using recipes::znode_action;

/// Returns advice on how to share a lock's queue with another client's contenders. `pattern` is the name pattern that
/// stranger_pattern() has derived from their znodes.
[[nodiscard]] std::string stranger_advice(const std::string& pattern);
/// Returns the znodes held by the zkr processes, such as `zkr lock`, that run this process as (a part of) their COMMAND.
[[nodiscard]] std::vector<std::string> enclosing_holders();

/// Checks whether a running process relies on a znode. It reads each znode and each list of children once, and changes
/// nothing.
class in_use_check {
 public:
  /// @param clock  The servers whose clock decides whether a reservation has expired. If it is null, none counts as
  /// expired.
  explicit in_use_check(operations on, const connection_settings* clock = nullptr);
  in_use_check(const in_use_check&) = delete;
  in_use_check& operator=(const in_use_check&) = delete;

  /// Fails if a running process relies on the znode; see recipes::use_query for the parameters. There is one exception: the
  /// COMMAND of `zkr lock` or a similar command may delete the whole recipe in which that zkr process is the holder.
  /// @par Errors  invalid_state: the detail says who relies on the znode, and what to do. Also the errors of requests.
  [[nodiscard]] result<void> check(znode_action action, std::string_view path, const stat_t& stat,
                                   std::string_view tree = {});
  /// Registers an ephemeral znode, so that check() need not list its parent. Register all ephemeral children of a parent, or
  /// none.
  void add_ephemeral(std::string_view path);
  /// See znode_facts::get.
  [[nodiscard]] const node* get(const std::string& path);
  /// If check() has found this znode to be an expired lock reservation, returns the znode's version at that time. Otherwise
  /// returns `any_version`. Renewing a reservation raises its version.
  [[nodiscard]] std::int32_t expired_version(const std::string& path) const;
  /// The first error of a request.
  [[nodiscard]] const result<void>& status() const noexcept { return status_; }

 private:
  const std::vector<std::string>& children(const std::string& path, recipes::name_filter filter);

  operations on_;
  recipes::znode_facts facts_;
  std::map<std::string, std::optional<node>> nodes_;
  std::map<std::string, std::vector<std::string>> ephemerals_;
  std::map<std::string, std::map<recipes::name_filter, std::vector<std::string>>> listings_;
  std::optional<std::int64_t> now_ms_;
  result<void> status_;
};

/// Like in_use_check::check(), for new data in a single znode.
[[nodiscard]] result<void> check_overwrite(operations on, const std::string& path);

}  // namespace zkr::cli
