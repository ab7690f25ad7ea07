#pragma once

#include <map>
#include <string>
#include <vector>

#include "ensemble/ensemble_member.hpp"

namespace zkr::cli {

/// Decides which installation of Apache ZooKeeper each member of a local ensemble runs. A member's file `installation`
/// names its installation, and its file `last-version` has the version that was last started.
class member_releases {
 public:
  /// @param named  The value of --zookeeper. If it is not empty, it overrides each member's file.
  explicit member_releases(std::string named) : named_(std::move(named)) {}

  /// Checks that the member's ZooKeeper installation is usable, and changes nothing. A member without the file `installation`
  /// uses the installation of another member. With several voters, a release that can lose writes is rejected unless the user
  /// has chosen that release.
  [[nodiscard]] result<void> check(const testing::ensemble_member& one,
                                   const std::vector<testing::ensemble_member>& all);
  /// Starts the member, and writes its files `installation` and `last-version`. Warns on standard error of a downgrade, and of
  /// a release that can lose writes.
  [[nodiscard]] result<void> start(const testing::ensemble_member& one,
                                   const std::vector<testing::ensemble_member>& all);

  [[nodiscard]] static result<void> remember(const testing::ensemble_member& one,
                                             const testing::apache_installation& chosen);

 private:
  struct release {
    testing::apache_installation installation;
    std::string version;
    bool has_warned = false;
  };
  [[nodiscard]] result<release*> release_of(const testing::ensemble_member& one,
                                            const std::vector<testing::ensemble_member>& all);

  std::string named_;
  std::map<std::string, release> by_name_;
};

}  // namespace zkr::cli
