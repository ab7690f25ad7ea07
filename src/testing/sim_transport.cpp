#include "testing/sim_transport.hpp"

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <limits>
#include <memory>
#include <string>
#include <system_error>
#include <utility>

#include "transport/native_session.hpp"
#include "transport/session_transport.hpp"
#include "wire/frame.hpp"
#include "wire/stream.hpp"
#include "wire/writer.hpp"
#include "zkrecipes/scheduler.hpp"

namespace zkr::testing {
namespace {

class narrow_link final : public wire::stream, public std::enable_shared_from_this<narrow_link> {
 public:
  narrow_link(std::shared_ptr<wire::stream> wide, scheduler& clock, std::shared_ptr<const std::size_t> bytes_per_second)
      : wide_(std::move(wide)), clock_(clock), bytes_per_second_(std::move(bytes_per_second)) {}

  void when_readable(handler then) override {
    readable_ = std::move(then);
    if (!arrived_.empty()) return clock_.post(call_to(&narrow_link::report_arrival));
    wide_->when_readable(call_to(&narrow_link::receive_packet));
  }
  void when_writable(handler then) override {
    if (!has_written_) return wide_->when_writable(std::move(then));  // The caller waits for the connection.
    writable_ = std::move(then);
    if (send_buffer_.empty()) clock_.post(call_to(&narrow_link::report_room));
  }
  progress read(char* into, std::size_t size) override {
    const auto bytes = arrived_.copy(into, size);
    arrived_.erase(0, bytes);
    return {bytes, is_over_ && bytes == 0};
  }
  progress write(std::string_view bytes) override {
    if (!std::exchange(has_written_, true))
      return wide_->write(bytes);  // The first write may be a four-letter command, which is not a frame.
    bytes = bytes.substr(0, send_buffer_bytes - send_buffer_.size());
    send_buffer_.append(bytes);
    if (sending_ == 0) send_packet();
    return {bytes.size(), false};
  }
  [[nodiscard]] wire::ending end_reason() const override { return wide_->end_reason(); }
  void close() override {
    pass_on(send_buffer_.size());
    readable_ = nullptr;
    writable_ = nullptr;
    wide_->close();
  }

 private:
  static constexpr std::size_t send_buffer_bytes = std::size_t{64} << 10U;

  [[nodiscard]] handler call_to(void (narrow_link::*member)()) {
    return [weak = weak_from_this(), member] {
      if (const auto self = weak.lock()) (*self.*member)();
    };
  }
  /// Returns the size of a packet, which is up to 20 ms of traffic. Smaller packets would need too many simulation events.
  [[nodiscard]] std::size_t packet_bytes() const noexcept {
    return std::clamp<std::size_t>(*bytes_per_second_ / 50, 1, send_buffer_bytes);
  }
  void after_transfer(std::size_t bytes, void (narrow_link::*member)()) {
    const std::chrono::duration<double> takes(static_cast<double>(bytes) / static_cast<double>(*bytes_per_second_));
    clock_.schedule(clock_.now() + std::chrono::ceil<duration>(takes), call_to(member));
  }

  void receive_packet() {
    arrived_.resize(packet_bytes());
    const auto got = wide_->read(arrived_.data(), arrived_.size());
    arrived_.resize(got.bytes);
    is_over_ = got.over;
    after_transfer(got.bytes, &narrow_link::report_arrival);
  }
  void report_arrival() { std::exchange(readable_, {})(); }
  void report_room() { std::exchange(writable_, {})(); }

  void send_packet() {
    sending_ = std::min(send_buffer_.size(), packet_bytes());
    if (sending_ != 0) after_transfer(sending_, &narrow_link::on_packet_sent);
  }
  void on_packet_sent() {
    pass_on(sending_);
    send_packet();
    report_room();
  }
  /// Collects the sent bytes into frames, because the underlying network carries only whole frames.
  void pass_on(std::size_t bytes) {
    sent_.append(send_buffer_, 0, bytes);
    send_buffer_.erase(0, bytes);
    for (;;) {
      const auto next = wire::split_frame(sent_, std::numeric_limits<std::int32_t>::max());
      if (next.status != wire::frame_status::complete) return;
      (void)wide_->write(std::string_view(sent_).substr(0, next.consumed));
      sent_.erase(0, next.consumed);
    }
  }

  const std::shared_ptr<wire::stream> wide_;
  scheduler& clock_;
  const std::shared_ptr<const std::size_t> bytes_per_second_;
  std::string arrived_;
  std::string send_buffer_;
  std::size_t sending_ = 0;  ///< The size of the packet that is leaving the send buffer.
  std::string sent_;         ///< The sent bytes of a frame that is still incomplete.
  bool has_written_ = false;
  bool is_over_ = false;
  handler readable_;
  handler writable_;
};

/// Limits the connection `wide` to `*bytes_per_second` in each direction. The client then receives frames in pieces, and its
/// writes block when the send buffer is full. A limit of 0 means no limit, and `wide` itself is returned. Any other limit
/// may change later, but not to 0.
std::shared_ptr<wire::stream> with_bandwidth(std::shared_ptr<wire::stream> wide, scheduler& clock,
                                             std::shared_ptr<const std::size_t> bytes_per_second) {
  if (*bytes_per_second == 0) return wide;
  return std::make_shared<narrow_link>(std::move(wide), clock, std::move(bytes_per_second));
}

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
    // Four bytes are a four-letter command, which ends the connection. The simulated servers answer only `conf`.
    if (bytes.size() == 4) over_ = true;
    if (over_) received_.clear();  // A closed socket answers with a reset, and drops what it has not delivered.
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

  [[nodiscard]] wire::ending end_reason() const override {
    return was_open_ ? stream::end_reason() : wire::ending_of(ECONNREFUSED);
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
      transport::session_environment{.clock = clock,
                                     .connect = connect,
                                     .names = {.find = transport::look_up, .arrange = [](auto&) {}},
                                     .random = [&random] { return static_cast<std::uint32_t>(random()); },
                                     .start_lookups = look_up}));
}

}  // namespace zkr::testing
