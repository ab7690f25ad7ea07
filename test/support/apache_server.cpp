#include "support/apache_server.hpp"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <fstream>
#include <optional>
#include <stdexcept>

#include "ensemble/ensemble_member.hpp"
#include "support/eventually.hpp"

namespace zkr::testing {

std::uint16_t free_port() {
  const int fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);  // It stays open until the process exits.
  const int on = 1;
  ::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof address;
  auto* const raw = reinterpret_cast<sockaddr*>(&address);
  if (::bind(fd, raw, size) != 0 || ::getsockname(fd, raw, &size) != 0) throw std::runtime_error("no free port");
  return ntohs(address.sin_port);
}

namespace {

std::optional<std::uint16_t> port_in(const std::vector<std::string>& settings) {
  constexpr std::string_view key = "clientPort=";
  for (const auto& one : settings) {
    if (one.starts_with(key)) return static_cast<std::uint16_t>(std::stoi(one.substr(key.size())));
  }
  return std::nullopt;
}

}  // namespace

bool apache_server::installed() { return apache_installed(); }

apache_server::apache_server(std::chrono::milliseconds tick_time, const std::vector<std::string>& properties,
                             const std::vector<std::string>& settings)
    : port_(port_in(settings).value_or(free_port())) {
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
