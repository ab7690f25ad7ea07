#include "support/apache_server.hpp"

#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <deque>
#include <fstream>
#include <mutex>
#include <stdexcept>

#include "ensemble/ensemble_member.hpp"
#include "support/eventually.hpp"
#include "support/reserved_port.hpp"

namespace zkr::testing {

std::uint16_t free_port() {
  static std::mutex guard;
  static std::deque<reserved_port> reserved;
  const std::lock_guard lock(guard);
  return reserved.emplace_back().port();
}

namespace {

std::uint16_t port_for(const std::vector<std::string>& settings) {
  constexpr std::string_view key = "clientPort=";
  for (const auto& one : settings) {
    if (one.starts_with(key)) return static_cast<std::uint16_t>(std::stoi(one.substr(key.size())));
  }
  return free_port();
}

}  // namespace

bool apache_server::installed() { return apache_installed(); }

apache_server::apache_server(std::chrono::milliseconds tick_time, const std::vector<std::string>& properties,
                             const std::vector<std::string>& settings)
    : port_(port_for(settings)) {
  auto pattern = (std::filesystem::temp_directory_path() / "zkr-apache-XXXXXX").string();
  if (::mkdtemp(pattern.data()) == nullptr) throw std::runtime_error("no temporary folder");
  folder_ = pattern;
  std::ofstream config(folder_ / "zoo.cfg");
  config << "tickTime=" << tick_time.count() << "\nclientPort=" << port_
         << "\nclientPortAddress=127.0.0.1\ndataDir=" << (folder_ / "data").string()
         << "\nadmin.enableServer=false\nmaxClientCnxns=0\n4lw.commands.whitelist=*\n"
            "forceSync=no\n";
  for (const auto& one : settings) config << one << "\n";
  config.close();
  std::vector<std::string> flags{"-Dzookeeper.extendedTypesEnabled=true", "-Dzookeeper.forceSync=no"};
  for (const auto& one : properties) flags.push_back("-D" + one);
  const auto log = folder_ / "log";
  pid_ = apache_installation::find()
             .value()
             .start("org.apache.zookeeper.server.ZooKeeperServerMain", folder_ / "zoo.cfg", flags, log)
             .value();
  const bool serves = eventually([this] { return ask_member("127.0.0.1", port_).role == member_role::standalone; },
                                 std::chrono::seconds(60));
  if (!serves) throw std::runtime_error("Apache ZooKeeper does not serve; its log: " + log.string());
}

server_compatibility apache_server::profile() const {
  const auto version = ask_member("127.0.0.1", port_, std::chrono::seconds(60)).version;
  if (version == "3.8.0") return server_compatibility::apache_3_8;
  return version.starts_with("3.8.") ? server_compatibility::apache_3_8_4 : server_compatibility::apache_3_9;
}

apache_server::~apache_server() {
  if (pid_ > 0) {
    ::kill(pid_, SIGKILL);
    ::waitpid(pid_, nullptr, 0);
  }
  std::error_code ignored;
  std::filesystem::remove_all(folder_, ignored);
}

}  // namespace zkr::testing
