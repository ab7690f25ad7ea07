#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <deque>
#include <fstream>

#include "beliefs/link_relay.hpp"
#include "ensemble/ensemble_member.hpp"
#include "server/raw_client.hpp"
#include "support/eventually.hpp"

namespace zkr::testing::beliefs {
namespace {

using namespace std::chrono_literals;

class socket_channel final : public channel {
 public:
  explicit socket_channel(std::uint16_t port) : socket_(port) {}

  void send(std::string_view frame) override { socket_.send(frame); }
  std::optional<std::string> receive(duration limit) override {
    if (socket_.is_quiet(std::chrono::ceil<std::chrono::milliseconds>(limit))) return std::nullopt;
    return socket_.receive_frame();
  }

 private:
  raw_client socket_;
};

class apache_servers final : public servers {
 public:
  explicit apache_servers(bool local_sessions) : has_local_sessions(local_sessions) {
    if (::mkdtemp(folder_.data()) == nullptr) throw std::runtime_error("cannot create " + folder_);
    configure();
    members_ = open_ensemble(folder_).value();
    for (const auto& one : members_) one.start(installation_).value();
    await_all();
  }
  ~apache_servers() override {
    for (const auto& one : members_) one.signal(SIGKILL);
    for (const auto& one : members_) (void)one.stop(10s);
    std::error_code ignored;
    std::filesystem::remove_all(folder_, ignored);
  }

  std::unique_ptr<channel> connect(role to) override {
    return std::make_unique<socket_channel>(members_[number_of(to)].port());
  }
  void stall(role of, direction way) override {
    for (auto& one : links_.at(number_of(of))) one.stall(way);
  }
  void await_forwarded(role by, std::string_view bytes) override {
    const auto holds = [bytes](link_relay& one) { return one.holds(bytes); };
    EXPECT_TRUE(eventually([&] { return std::ranges::any_of(links_.at(number_of(by)), holds); }));
  }
  void end_stalls(direction way) override {
    for (auto& of_server : links_) {
      for (auto& one : of_server) one.end_stall(way);
    }
  }
  void restart_leader() override {
    const auto& killed = members_[leader_];
    killed.signal(SIGKILL);
    killed.stop(10s).value();
    resume();
    killed.start(installation_).value();
    await_all();
  }
  [[nodiscard]] time_point now() const override { return boot_clock::now(); }
  void idle(duration span) override { std::this_thread::sleep_for(span); }

  const bool has_local_sessions;

 private:
  /// Each server's zoo.cfg names a relay as the quorum port of each other server. One relay for all of them could connect it to a
  /// leader that it has not voted for, and the third voter would then never find a majority for that leader.
  void configure() {
    const auto first = free_ports(16);
    const auto port = [first](std::size_t kind, std::size_t server) {
      return static_cast<std::uint16_t>(first + 4 * kind + server);
    };
    enum : std::size_t { clients, quorum, election, observers };
    ensemble_plan plan{.members = {},
                       .tick_time = tick,
                       .init_limit = 20s / tick,
                       .sync_limit = very_long / tick,
                       .longest_session = very_long};
    for (std::size_t i = 0; i <= observer_number; ++i) {
      plan.members.push_back({"127.0.0.1", port(clients, i), port(quorum, i), port(election, i)});
    }
    write_ensemble(folder_, plan).value();
    for (std::size_t i = 0; i <= observer_number; ++i) {
      const bool votes = i != observer_number;
      const auto relay_to = [this, i](std::vector<std::uint16_t> targets) {
        return links_.at(i).emplace_back(std::move(targets)).port();
      };
      std::ofstream config(fmt::format("{}/member-{}/zoo.cfg", folder_, i + 1), std::ios::app);
      config << fmt::format(
          "forceSync=no\nobserverMasterPort={}\n",
          votes ? port(observers, i) : relay_to({port(observers, 0), port(observers, 1), port(observers, 2)}));
      if (has_local_sessions) config << "localSessionsEnabled=true\nlocalSessionsUpgradingEnabled=true\n";
      for (std::size_t other = 0; other <= observer_number; ++other) {
        config << fmt::format("server.{}=127.0.0.1:{}:{}:{}\n", other + 1,
                              votes && other != i ? relay_to({port(quorum, other)}) : port(quorum, other),
                              port(election, other), other == observer_number ? "observer" : "participant");
      }
    }
  }

  void await_all() {
    const auto all_serve = [this] {
      std::this_thread::sleep_for(50ms);  // Each query starts a thread in each server.
      std::vector<member_status> statuses(members_.size());
      std::transform(members_.begin(), members_.end(), statuses.begin(), std::mem_fn(&ensemble_member::status));
      const auto quorum = judge(statuses);
      leader_ = quorum.leader.value_or(0);
      return quorum.complete(members_.size());
    };
    EXPECT_TRUE(eventually(all_serve, very_long));
  }
  [[nodiscard]] std::size_t number_of(role which) const {
    return number_in(which, leader_, links_.back().front().target());
  }

  const apache_installation installation_ = apache_installation::find().value();
  std::string folder_ = std::filesystem::temp_directory_path() / "zkr-beliefs-XXXXXX";
  std::array<std::deque<link_relay>, observer_number + 1> links_;  ///< By the server that follows.
  std::vector<ensemble_member> members_;
  std::size_t leader_ = 0;
};

}  // namespace

servers& servers_under_test() {
  static std::optional<apache_servers> all;
  const std::string_view suite = ::testing::UnitTest::GetInstance()->current_test_suite()->name();
  const bool local_sessions = suite == "local_sessions";
  if (!all || all->has_local_sessions != local_sessions) all.emplace(local_sessions);
  return *all;
}

}  // namespace zkr::testing::beliefs
