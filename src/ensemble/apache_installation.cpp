#include "ensemble/apache_installation.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <signal.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <sstream>

#include "core/descriptor.hpp"
#include "ensemble/release_number.hpp"

namespace zkr::testing {
namespace {

namespace fs = std::filesystem;

constexpr const char* system_jar = "/usr/share/java/zookeeper.jar";
// The manifest of zookeeper.jar names the other jars, except those for logging and TLS.
constexpr const char* system_extras =
    ":/usr/share/java/slf4j-api.jar:/usr/share/java/slf4j-simple.jar:/usr/share/java/netty-codec.jar";

error installation_error(const std::string& where, std::string what) {
  return error(errc::io_error, "ensemble", where, std::move(what));
}

/// Returns the jars in a directory, with the server's own jar last. In a Debian build, the manifest of that jar names the
/// system's jars. Java searches those right after the server's jar, so they would override any jar listed later.
std::vector<std::string> jars_in(const fs::path& directory) {
  std::vector<std::string> jars;
  std::error_code none;
  for (fs::directory_iterator one(directory, none); !none && one != fs::end(one); one.increment(none)) {
    if (one->path().extension() == ".jar") jars.push_back(one->path().string());
  }
  std::sort(jars.begin(), jars.end());
  std::stable_partition(jars.begin(), jars.end(), [](const fs::path& jar) {
    return jar.filename() != "zookeeper.jar" && !jar.filename().string().starts_with("zookeeper-3");
  });
  return jars;
}

result<pid_t> spawn_java(std::vector<std::string> words, const detail::descriptor& output) {
  std::vector<char*> raw;
  raw.reserve(words.size() + 1);
  for (auto& one : words) raw.push_back(one.data());
  raw.push_back(nullptr);
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_adddup2(&files, output.get(), STDOUT_FILENO);
  posix_spawn_file_actions_adddup2(&files, output.get(), STDERR_FILENO);
  posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t none;
  sigemptyset(&none);
  posix_spawnattr_setsigmask(&attributes, &none);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGMASK);
  pid_t pid = -1;
  const int problem = ::posix_spawnp(&pid, raw.front(), &files, &attributes, raw.data(), environ);
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&files);
  if (problem == 0) return pid;
  return installation_error({},
                            fmt::format("cannot start java: {}; on Debian, it is in the package default-jre-headless",
                                        std::strerror(problem)));
}

}  // namespace

result<apache_installation> apache_installation::find(std::string where) {
  if (const char* const named = std::getenv("ZKRECIPES_ZOOKEEPER"); where.empty() && named != nullptr) where = named;
  std::error_code none;
  if (where.empty() || where == "system") {
    if (fs::exists(system_jar, none)) return apache_installation("system", std::string(system_jar) + system_extras);
    return installation_error({},
                              "Apache ZooKeeper is not installed; install the Debian packages zookeeper and "
                              "default-jre-headless, or name another installation in ZKRECIPES_ZOOKEEPER");
  }
  if (fs::is_directory(where, none)) {
    const auto directory = (fs::absolute(where) / "").parent_path();
    const auto jars = jars_in(directory / "lib");
    if (jars.empty())
      return installation_error(where,
                                "has no lib/*.jar; name the top directory of an unpacked "
                                "apache-zookeeper-VERSION-bin.tar.gz, a classpath, or system");
    // The directory `conf` configures the release's logging.
    return apache_installation(directory.string(), fmt::format("{}/conf:{}", directory.string(), fmt::join(jars, ":")));
  }
  std::vector<std::string> entries;
  // The entries with each wildcard expanded, because Java would list the matching jars in an arbitrary order.
  std::vector<std::string> expanded;
  bool any_exists = false;
  std::istringstream list(where);
  for (std::string entry; std::getline(list, entry, ':');) {
    if (entry.empty()) continue;
    const auto path = fs::absolute(entry);
    any_exists = any_exists || fs::exists(path.filename() == "*" ? path.parent_path() : path, none);
    entries.push_back(path.string());
    for (auto& jar : path.filename() == "*" ? jars_in(path.parent_path()) : std::vector{path.string()})
      expanded.push_back(std::move(jar));
  }
  if (!any_exists) return installation_error(where, "this installation of Apache ZooKeeper does not exist");
  return apache_installation(fmt::format("{}", fmt::join(entries, ":")), fmt::format("{}", fmt::join(expanded, ":")));
}

result<std::string> apache_installation::version() const {
  const detail::descriptor output(::memfd_create("version", MFD_CLOEXEC));
  if (!output) return installation_error(name_, std::strerror(errno));
  const auto pid =
      spawn_java({"java", "-XX:TieredStopAtLevel=1", "-cp", classpath_, "org.apache.zookeeper.Version"}, output);
  if (!pid) return pid.error();
  while (::waitpid(*pid, nullptr, 0) < 0 && errno == EINTR) continue;
  std::string printed(std::size_t{1} << 16U, '\0');
  printed.resize(
      static_cast<std::size_t>(std::max<ssize_t>(0, ::pread(output.get(), printed.data(), printed.size(), 0))));
  std::istringstream lines(printed);
  for (std::string line; std::getline(lines, line);) {
    if (parse_release(line)) return line.substr(0, line.find_first_of("-, "));
  }
  return installation_error(name_,
                            "Java cannot run Apache ZooKeeper from there: " + printed.substr(0, printed.find('\n')));
}

result<pid_t> apache_installation::start(const std::string& main_class, const fs::path& configuration,
                                         const std::vector<std::string>& flags, const fs::path& log,
                                         const std::string& space) const {
  const detail::descriptor output(::open(log.c_str(), O_CREAT | O_WRONLY | O_APPEND | O_CLOEXEC, 0600));
  if (!output) return installation_error(log.string(), std::strerror(errno));
  // The heap must be large: Apache keeps several copies of its last 500 transactions in memory, each of up to 1 MB.
  std::vector<std::string> words{"java", "-Xmx2g", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"};
  words.insert(words.end(), flags.begin(), flags.end());
  if (!space.empty()) words.insert(words.begin(), {"ip", "netns", "exec", space});
  words.insert(words.end(), {"-cp", classpath_, main_class, configuration.string()});
  return spawn_java(std::move(words), output);
}

bool apache_installed() {
  const auto found = apache_installation::find();
  return found && found->version();
}

}  // namespace zkr::testing
