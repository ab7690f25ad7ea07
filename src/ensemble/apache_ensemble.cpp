#include "zkrecipes/testing/apache_ensemble.hpp"

#include <arpa/inet.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <netinet/in.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cstddef>
#include <filesystem>
#include <set>
#include <string>
#include <thread>
#include <utility>

#include "ensemble/ensemble_member.hpp"
#include "zkrecipes/result.hpp"

namespace zkr::testing {

/// A private network for an ensemble. It has one namespace for each member, and one for a router between the members
/// and this process. The router can drop packets silently, in one direction or both, like a failing network.
///
///   198.18.N.I          member I, from 1 (RFC 2544 reserves 198.18.0.0/15 for network tests)
///   198.18.N.(100 + I)  the member's *gate*: a second address for clients, which can be cut separately
///   198.18.N.253        the router
///   198.18.N.254        this process
class ensemble_network {
 public:
  /// Whether this process can create such a network. That needs root or similar privileges, and Debian's package
  /// iproute2.
  [[nodiscard]] static bool possible();
  /// @par Errors  io_error.
  [[nodiscard]] static result<ensemble_network> make(std::size_t members);

  ensemble_network(ensemble_network&& other) noexcept;
  ensemble_network& operator=(ensemble_network&& other) = delete;
  ~ensemble_network();

  /// In these functions, `member` counts from 0.
  [[nodiscard]] std::string address(std::size_t member) const { return host(member + 1); }
  [[nodiscard]] std::string gate(std::size_t member) const { return host(member + 101); }
  [[nodiscard]] std::string outside() const { return host(254); }
  /// The name of a member's namespace, for `ip netns exec`.
  [[nodiscard]] std::string space(std::size_t member) const;

  /// Drops the packets from one address to another, until heal().
  result<void> cut(const std::string& from, const std::string& to);
  result<void> heal();

 private:
  ensemble_network(std::string name, int number, std::size_t members)
      : name_(std::move(name)), number_(number), members_(members) {}
  [[nodiscard]] std::string host(std::size_t last) const;
  [[nodiscard]] std::string set_up() const;

  std::string name_;  ///< The prefix of the namespaces' names. It is empty after a move.
  int number_;
  std::size_t members_;
  std::set<std::pair<std::string, std::string>> cuts_;
};

namespace {

constexpr int networks = 512;  // each with 256 addresses, in 198.18.0.0/15
constexpr std::size_t router = 253;

/// Runs a shell script, which stops at its first failure. Returns true if it has succeeded.
bool run(std::string script) {
  std::array<char*, 4> words{const_cast<char*>("sh"), const_cast<char*>("-ec"), script.data(), nullptr};
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  for (const int fd : {0, 1, 2}) posix_spawn_file_actions_addopen(&files, fd, "/dev/null", O_RDWR, 0);
  pid_t pid = -1;
  const int problem = ::posix_spawn(&pid, "/bin/sh", &files, nullptr, words.data(), environ);
  posix_spawn_file_actions_destroy(&files);
  int status = -1;
  return problem == 0 && ::waitpid(pid, &status, 0) == pid && status == 0;
}

std::string forget_space(const std::string& name) { return fmt::format("ip netns del {} || true\n", name); }

std::string unused_name() {
  static std::atomic<int> made = 0;
  return fmt::format("zkr{}-{}", ::getpid(), ++made);
}

}  // namespace

bool ensemble_network::possible() {
  static const bool can = [] {
    const auto name = unused_name();
    const bool all =
        run(fmt::format("ip netns add {0}\n"
                        "ip netns exec {0} sh -c 'echo 1 >/proc/sys/net/ipv4/ip_forward'\n"
                        "ip -n {0} rule add from 198.18.0.1 to 198.18.0.2 blackhole\n"
                        "ip -n {0} link add name one type veth peer name other\n",
                        name));
    run(forget_space(name));
    return all;
  }();
  return can;
}

std::string ensemble_network::host(std::size_t last) const {
  return fmt::format("198.{}.{}.{}", 18 + number_ / 256, number_ % 256, last);
}

std::string ensemble_network::space(std::size_t member) const { return fmt::format("{}-{}", name_, member + 1); }

std::string ensemble_network::set_up() const {
  const auto hub = name_ + "-hub";
  // Adding the routes fails if another ensemble uses the same subnet.
  std::string script = fmt::format(
      "ip netns add {0}\n"
      "ip link add {4} type veth peer name out netns {0}\n"
      "ip addr add {1}/32 dev {4}\n"
      "ip link set {4} up\n"
      "ip route add {2}/32 dev {4} src {1}\n"
      "ip route add {3}/24 via {2} src {1}\n"
      "ip netns exec {0} sh -c 'echo 1 >/proc/sys/net/ipv4/ip_forward'\n"
      "ip -n {0} link set lo up\n"
      "ip -n {0} addr add {2}/32 dev out\n"
      "ip -n {0} link set out up\n"
      "ip -n {0} route add {1}/32 dev out\n",
      hub, outside(), host(router), host(0), name_);
  for (std::size_t i = 0; i < members_; ++i) {
    script += fmt::format(
        "ip netns add {1}\n"
        "ip -n {0} link add m{2} type veth peer name eth0 netns {1}\n"
        "ip -n {0} addr add {3}/32 dev m{2}\n"
        "ip -n {0} link set m{2} up\n"
        "ip -n {1} link set lo up\n"
        "ip -n {1} addr add {4}/32 dev eth0\n"
        "ip -n {1} addr add {5}/32 dev eth0\n"
        "ip -n {1} link set eth0 up\n"
        "ip -n {1} route add {3}/32 dev eth0 src {4}\n"
        "ip -n {1} route add default via {3} src {4}\n"
        "ip -n {0} route add {4}/32 dev m{2}\n"
        "ip -n {0} route add {5}/32 dev m{2}\n",
        hub, space(i), i, host(router), address(i), gate(i));
  }
  return script;
}

result<ensemble_network> ensemble_network::make(std::size_t members) {
  // Other processes may use subnets of the same range, so a failed attempt is retried with another subnet.
  for (int tries = 0; tries < 8; ++tries) {
    const auto name = unused_name();
    ensemble_network made(name, static_cast<int>(std::hash<std::string>{}(name) % networks), members);
    if (run(made.set_up())) return made;
  }
  return error(errc::io_error, "ensemble", {}, "cannot create network namespaces for the servers");
}

ensemble_network::ensemble_network(ensemble_network&& other) noexcept
    : name_(std::exchange(other.name_, {})),
      number_(other.number_),
      members_(other.members_),
      cuts_(std::move(other.cuts_)) {}

ensemble_network::~ensemble_network() {
  if (name_.empty()) return;
  std::string script = fmt::format("ip link del {} || true\n", name_) + forget_space(name_ + "-hub");
  for (std::size_t i = 0; i < members_; ++i) script += forget_space(space(i));
  run(script);
}

result<void> ensemble_network::cut(const std::string& from, const std::string& to) {
  if (cuts_.contains({from, to})) return {};
  if (!run(fmt::format("ip -n {}-hub rule add from {} to {} blackhole", name_, from, to))) {
    return error(errc::io_error, "ensemble", {}, fmt::format("cannot block the traffic from {} to {}", from, to));
  }
  cuts_.emplace(from, to);
  return {};
}

result<void> ensemble_network::heal() {
  std::string script;
  for (const auto& [from, to] : cuts_) {
    script += fmt::format("ip -n {}-hub rule del from {} to {} blackhole\n", name_, from, to);
  }
  cuts_.clear();
  if (!run(script)) return error(errc::io_error, "ensemble", {}, "cannot remove the network partitions");
  return {};
}

namespace {

namespace fs = std::filesystem;
using namespace std::chrono_literals;

error bad(std::string what) { return error(errc::invalid_argument, "apache_ensemble", {}, std::move(what)); }

error no_links() {
  return error(errc::unsupported, "apache_ensemble", {},
               "partitions require ensemble_options::links to be ensemble_links::separate");
}

/// Returns three ports of an address that were free a moment ago, or nullopt. Apache cannot be configured with port 0.
std::optional<member_place> free_place(const std::string& address) {
  std::vector<int> sockets;
  std::vector<std::uint16_t> ports;
  for (int i = 0; i < 3; ++i) {
    const int fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0) break;
    sockets.push_back(fd);
    sockaddr_in at{};
    at.sin_family = AF_INET;
    ::inet_pton(AF_INET, address.c_str(), &at.sin_addr);
    socklen_t size = sizeof at;
    auto* const raw = reinterpret_cast<sockaddr*>(&at);
    if (::bind(fd, raw, size) != 0 || ::getsockname(fd, raw, &size) != 0) break;
    ports.push_back(ntohs(at.sin_port));
  }
  for (const int fd : sockets) ::close(fd);
  if (ports.size() < 3) return std::nullopt;
  return member_place{address, ports[0], ports[1], ports[2]};
}

}  // namespace

struct apache_ensemble::impl {
  apache_installation installation;
  fs::path folder;
  bool temporary = false;
  std::vector<ensemble_member> members;
  std::set<std::size_t> paused;
  std::optional<ensemble_network> network;

  result<void> cut(const std::string& one, const std::string& other, cut_way lost) {
    if (lost != cut_way::back) {
      if (auto there = network->cut(one, other); !there) return there;
    }
    return lost == cut_way::there ? result<void>() : network->cut(other, one);
  }

  explicit impl(apache_installation found) : installation(std::move(found)) {}
  impl(const impl&) = delete;
  impl& operator=(const impl&) = delete;
  ~impl() {
    for (const auto& one : members) one.signal(SIGKILL);
    for (const auto& one : members) (void)one.stop(10s);
    std::error_code ignored;
    if (temporary) fs::remove_all(folder, ignored);
  }
};

bool apache_ensemble::installed() { return apache_installed(); }
bool apache_ensemble::can_partition() { return ensemble_network::possible(); }

result<apache_ensemble> apache_ensemble::start(const ensemble_options& options) {
  if (options.members < 1 || options.members > 9) return bad("members must be between 1 and 9");
  if (options.tick_time < 1ms) return bad("tick_time must be greater than 0");
  if (options.init_limit < 1 || options.sync_limit < 1) return bad("init_limit and sync_limit must be greater than 0");
  auto installation = apache_installation::find();
  if (!installation) return std::move(installation).error();
  auto state = std::make_unique<impl>(*std::move(installation));
  state->folder = options.folder;
  if (options.folder.empty()) {
    auto pattern = (fs::temp_directory_path() / "zkr-ensemble-XXXXXX").string();
    if (::mkdtemp(pattern.data()) == nullptr)
      return error(errc::io_error, "apache_ensemble", pattern, "cannot create a temporary directory");
    state->folder = pattern;
    state->temporary = true;
  }
  ensemble_plan plan{{}, options.tick_time, options.init_limit, options.sync_limit};
  if (options.links == ensemble_links::separate) {
    auto network = ensemble_network::make(options.members);
    if (!network) return std::move(network).error();
    state->network.emplace(*std::move(network));
  }
  for (std::size_t i = 1; i <= options.members; ++i) {
    if (state->network) {
      plan.members.push_back({state->network->address(i - 1), 2181, 2888, 3888, "0.0.0.0"});
      continue;
    }
    const auto place = free_place(fmt::format("127.0.1.{}", i));
    if (!place) return error(errc::io_error, "apache_ensemble", {}, "cannot find free ports for the servers");
    plan.members.push_back(*place);
  }
  if (const auto written = write_ensemble(state->folder, plan); !written) return written.error();
  auto members = open_ensemble(state->folder);
  if (!members) return std::move(members).error();
  state->members = *std::move(members);
  if (state->network) {
    for (std::size_t i = 0; i < options.members; ++i) {
      state->members[i].move_into(state->network->space(i), state->network->address(i));
    }
  }
  for (const auto& one : state->members) {
    if (const auto started = one.start(state->installation); !started) return started.error();
  }
  apache_ensemble ensemble(std::move(state));
  if (ensemble.wait_until_serving()) return ensemble;
  ensemble.impl_->temporary = false;
  return error(errc::timed_out, "apache_ensemble", ensemble.impl_->folder.string(),
               "the ensemble did not start serving in time; see member-*/log in this directory");
}

apache_ensemble::apache_ensemble(std::unique_ptr<impl> state) noexcept : impl_(std::move(state)) {}
apache_ensemble::apache_ensemble(apache_ensemble&& other) noexcept = default;
apache_ensemble& apache_ensemble::operator=(apache_ensemble&& other) noexcept = default;
apache_ensemble::~apache_ensemble() = default;

std::size_t apache_ensemble::size() const noexcept { return impl_->members.size(); }

std::string apache_ensemble::connect_string() const {
  std::string all;
  for (std::size_t i = 0; i < size(); ++i) all.append(i == 0 ? "" : ",").append(connect_string(i));
  return all;
}

std::string apache_ensemble::connect_string(std::size_t member) const {
  const auto& one = impl_->members.at(member);
  return fmt::format("{}:{}", one.address(), one.port());
}

std::vector<member_status> apache_ensemble::status() const {
  std::vector<member_status> all;
  for (const auto& one : impl_->members) all.push_back(one.status());
  return all;
}

bool apache_ensemble::wait_until_serving(std::chrono::milliseconds within) const {
  const auto until = std::chrono::steady_clock::now() + within;
  while (true) {
    std::vector<member_status> awake;
    for (std::size_t i = 0; i < size(); ++i) {
      const auto& one = impl_->members[i];
      if (one.process() && !impl_->paused.contains(i)) awake.push_back(one.status());
    }
    if (!awake.empty() && judge(awake).complete(awake.size())) return true;
    if (std::chrono::steady_clock::now() >= until) return false;
    std::this_thread::sleep_for(50ms);
  }
}

std::optional<std::size_t> apache_ensemble::leader() const {
  std::vector<member_status> all;
  for (std::size_t i = 0; i < size(); ++i) {
    all.push_back(impl_->paused.contains(i) ? member_status() : impl_->members[i].status());
  }
  return judge(all).leader;
}

void apache_ensemble::kill(std::size_t member) {
  impl_->members.at(member).signal(SIGKILL);
  (void)impl_->members[member].stop(10s);
  impl_->paused.erase(member);
}

void apache_ensemble::pause(std::size_t member) {
  impl_->members.at(member).signal(SIGSTOP);
  impl_->paused.insert(member);
}

void apache_ensemble::resume(std::size_t member) {
  impl_->members.at(member).signal(SIGCONT);
  impl_->paused.erase(member);
}

result<void> apache_ensemble::restart(std::size_t member) {
  return impl_->members.at(member).start(impl_->installation);
}
result<void> apache_ensemble::cut(std::size_t one, std::size_t other, cut_way lost) {
  if (!impl_->network) return no_links();
  return impl_->cut(impl_->network->address(one), impl_->network->address(other), lost);
}

result<void> apache_ensemble::isolate(std::size_t member) {
  if (!impl_->network) return no_links();
  for (std::size_t other = 0; other < size(); ++other) {
    if (other == member) continue;
    if (auto done = cut(member, other); !done) return done;
  }
  return {};
}

std::string apache_ensemble::gate_string(std::size_t member) const {
  if (!impl_->network) return connect_string(member);
  return fmt::format("{}:{}", impl_->network->gate(member), impl_->members.at(member).port());
}

result<void> apache_ensemble::cut_gate(std::size_t member, cut_way lost) {
  if (!impl_->network) return no_links();
  return impl_->cut(impl_->network->outside(), impl_->network->gate(member), lost);
}

result<void> apache_ensemble::heal() {
  if (!impl_->network) return no_links();
  return impl_->network->heal();
}

}  // namespace zkr::testing
