#pragma once

#include <sys/types.h>

#include <filesystem>
#include <string>
#include <vector>

#include "zkrecipes/result.hpp"

namespace zkr::testing {

/// The jars of one release of Apache ZooKeeper. They run on the `java` that is on the PATH.
class apache_installation {
 public:
  /// @param where  "system" for Debian's package, the directory of an unpacked binary release, or a classpath. If it is
  ///               empty, the variable ZKRECIPES_ZOOKEEPER applies, or else "system".
  /// @par Errors   io_error: the jars do not exist.
  [[nodiscard]] static result<apache_installation> find(std::string where = {});

  /// Passing this name to find() returns the same installation, whatever the working directory is.
  [[nodiscard]] const std::string& name() const noexcept { return name_; }
  /// Runs Java to get the version, such as "3.9.4".
  [[nodiscard]] result<std::string> version() const;

  /// Starts a server in the background, in a session of its own, and appends its output to `log`.
  /// @param flags  Options for Java.
  /// @param space  The network namespace to start it in, or empty for that of this process.
  [[nodiscard]] result<pid_t> start(const std::string& main_class, const std::filesystem::path& configuration,
                                    const std::vector<std::string>& flags, const std::filesystem::path& log,
                                    const std::string& space = {}) const;

 private:
  apache_installation(std::string name, std::string classpath)
      : name_(std::move(name)), classpath_(std::move(classpath)) {}

  std::string name_;
  std::string classpath_;
};

/// Whether Java can run the installation that `apache_installation::find` returns by default.
[[nodiscard]] bool apache_installed();

}  // namespace zkr::testing
