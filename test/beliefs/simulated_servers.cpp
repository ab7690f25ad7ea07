#include <gtest/gtest.h>

#include "beliefs/servers.hpp"
#include "testing/sim_held_write.hpp"
#include "wire/frame.hpp"

namespace zkr::testing::beliefs {
namespace {

using namespace std::chrono_literals;

struct inbox final : sim_peer {
  void on_open() override {}
  void on_frame(std::string_view frame) override { frames.emplace_back(frame); }
  void on_close() override { closed = true; }

  std::deque<std::string> frames;
  bool closed = false;
};

class simulated_channel final : public channel {
 public:
  simulated_channel(simulation& world, sim_network& network, std::size_t server)
      : world_(world), network_(network), link_(network.open(std::make_shared<sim_host>(), server, inbox_)) {}
  ~simulated_channel() override { network_.close(link_); }

  void send(std::string_view frame) override {
    network_.send(link_, std::string(frame.substr(wire::frame_length_bytes)));
  }
  std::optional<std::string> receive(duration limit) override {
    auto& frames = inbox_->frames;
    if (!world_.run_until([&] { return inbox_->closed || !frames.empty(); }, limit)) return std::nullopt;
    if (frames.empty()) return "";
    auto first = std::move(frames.front());
    frames.pop_front();
    return first;
  }

 private:
  simulation& world_;
  sim_network& network_;
  const std::shared_ptr<inbox> inbox_ = std::make_shared<inbox>();
  const sim_network::link link_;
};

class simulated_servers final : public servers {
 public:
  simulated_servers() { await_all(); }

  std::unique_ptr<channel> connect(role to) override {
    return std::make_unique<simulated_channel>(world_, process_.network(), number_of(to));
  }
  void stall(role of, direction way) override {
    auto from = number_of(of);
    auto to = ensemble_.member(from).followed();
    if (way == direction::from_leader) std::swap(from, to);
    ensemble_.wires().stall(from, to);
    stalls_[way].emplace_back(from, to);
  }
  void await_forwarded(role /*by*/, std::string_view /*bytes*/) override { world_.run_for(10ms); }
  void end_stalls(direction way) override {
    ensemble_.occupy_leader(1ms);
    for (const auto& [from, to] : std::exchange(stalls_[way], {})) ensemble_.wires().end_stall(from, to);
  }
  void restart_leader() override {
    const auto killed = number_of(role::leader);
    world_.kill_server(killed);
    resume();
    world_.start_server(killed);
    await_all();
  }
  [[nodiscard]] time_point now() const override { return world_.now(); }
  void idle(duration span) override { world_.run_for(span); }

 private:
  void await_all() {
    EXPECT_TRUE(
        world_.run_until([&] { return world_.serves(0) && world_.serves(1) && world_.serves(2) && world_.serves(3); }));
  }
  [[nodiscard]] std::size_t number_of(role which) const {
    return number_in(which, world_.leader().value_or(0), ensemble_.member(observer_number).followed());
  }

  simulation world_{{.servers = 4,
                     .sync_limit = very_long / tick,
                     .tick_time = tick,
                     .max_session_timeout = very_long,
                     .observers = 1,
                     .observer_masters = true}};
  sim_process& process_ = dynamic_cast<sim_process&>(world_.add_process());
  sim_ensemble& ensemble_ = ensemble_of(process_);
  std::map<direction, std::vector<std::pair<std::size_t, std::size_t>>> stalls_;
};

}  // namespace

servers& servers_under_test() {
  static simulated_servers all;
  return all;
}

}  // namespace zkr::testing::beliefs
