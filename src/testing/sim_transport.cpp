#include "testing/sim_transport.hpp"

#include <cerrno>
#include <system_error>
#include <utility>

#include "testing/sim_narrow_link.hpp"
#include "transport/native_session.hpp"
#include "transport/session_transport.hpp"
#include "wire/writer.hpp"

namespace zkr::testing {
namespace {

/// A connection over the simulated network, which carries whole frames.
class sim_stream final : public wire::stream, public sim_peer, public std::enable_shared_from_this<sim_stream> {
 public:
  sim_stream(sim_network& network, scheduler& clock) : network_(network), clock_(clock) {}

  void connect(const std::shared_ptr<sim_host>& from, std::size_t server) {
    link_ = network_.open(from, server, weak_from_this());
  }

  void when_readable(handler then) override {
    readable_ = std::move(then);
    if (received_.empty() && !over_) return;
    clock_.post([weak = weak_from_this()] {
      if (const auto self = weak.lock()) call(self->readable_);
    });
  }
  void when_writable(handler then) override { writable_ = std::move(then); }

  progress read(char* into, std::size_t size) override {
    const auto bytes = received_.copy(into, size);
    received_.erase(0, bytes);
    return {bytes, over_ && bytes == 0};
  }
  progress write(std::string_view bytes) override {
    if (bytes.size() == 4) over_ = true;  // The simulated servers have only one four-letter command.
    if (over_) received_.clear();         // A closed socket answers with a reset, and drops what it has not delivered.
    if (bytes == "conf")
      received_ = "\ntickTime=" + std::to_string(network_.tick_time() / std::chrono::milliseconds(1));
    auto rest = bytes;
    for (auto next = wire::split_frame(rest, bytes.size()); next.status == wire::frame_status::complete;
         next = wire::split_frame(rest, bytes.size())) {
      network_.send(link_, std::string(next.frame));
      rest.remove_prefix(next.consumed);
    }
    return {bytes.size(), false};
  }
  void close() override {
    network_.close(link_);
    readable_ = nullptr;
    writable_ = nullptr;
  }

  [[nodiscard]] wire::ending why_over() const override {
    return was_open_ ? stream::why_over() : wire::ending_of(ECONNREFUSED);
  }

  void on_open() override {
    was_open_ = true;
    call(writable_);
  }
  void on_frame(std::string_view frame) override {
    wire::writer(received_).int32(static_cast<std::int32_t>(frame.size()));
    received_.append(frame);
    call(readable_);
  }
  void on_close() override {
    over_ = true;
    call(writable_);
    call(readable_);
  }

 private:
  static void call(handler& waiting) {
    if (auto then = std::exchange(waiting, {})) then();
  }

  sim_network& network_;
  scheduler& clock_;
  sim_network::link link_ = 0;
  std::string received_;
  bool was_open_ = false;
  bool over_ = false;
  handler readable_;
  handler writable_;
};

/// All simulated servers share one address, and use consecutive ports from this one.
constexpr std::size_t first_port = transport::default_port;

std::string hosts_of(const std::vector<std::size_t>& servers) {
  std::string all;
  for (const auto one : servers) {
    all.append(all.empty() ? "" : ",").append("127.0.0.1:").append(std::to_string(first_port + one));
  }
  return all;
}

class sim_transport final : public transport::session_transport<transport::native_session> {
 public:
  using session_transport::session_transport;
  result<void> set_servers(const std::string&) override { return {}; }  // the simulation chooses the servers
};

}  // namespace

std::unique_ptr<transport::transport> make_sim_transport(transport::transport_options options,
                                                         transport::sink& reports_to, scheduler& clock,
                                                         sim_network& network, std::shared_ptr<sim_host> host,
                                                         const std::vector<std::size_t>& servers,
                                                         std::mt19937_64& random, bool load_balancer) {
  options.hosts = load_balancer ? hosts_of({0}) : hosts_of(servers);
  auto* const names = load_balancer ? nullptr : network.names();
  if (names != nullptr) options.hosts = sim_names::host_list(servers);
  const auto connect = [names, &network, &clock, &random, host = std::move(host), servers,
                        load_balancer](const transport::server_address& to) {
    auto made = std::make_shared<sim_stream>(network, clock);
    const auto addressed = names != nullptr ? names->route(*host, to.ip) : to.port - first_port;
    made->connect(host, load_balancer ? servers[random() % servers.size()] : addressed);
    return with_bandwidth(made, clock, {host, &host->bytes_per_second});
  };
  const auto look_up = [names](const auto& wanted, const transport::resolver&, auto report) {
    names->look_up(wanted, std::move(report));
    return true;
  };
  return std::make_unique<sim_transport>(std::make_shared<transport::native_session>(
      options, reports_to,
      transport::surroundings{.clock = clock,
                              .connect = connect,
                              .names = {.find = transport::look_up, .arrange = [](auto&) {}},
                              .random = [&random] { return static_cast<std::uint32_t>(random()); },
                              .start_lookups = look_up}));
}

}  // namespace zkr::testing
