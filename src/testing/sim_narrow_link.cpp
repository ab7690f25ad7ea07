#include "testing/sim_narrow_link.hpp"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

#include "wire/frame.hpp"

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
      return wide_->write(bytes);  // It may be a four-letter command, not a frame.
    bytes = bytes.substr(0, send_buffer_bytes - send_buffer_.size());
    send_buffer_.append(bytes);
    if (sending_ == 0) send_packet();
    return {bytes.size(), false};
  }
  [[nodiscard]] wire::ending why_over() const override { return wide_->why_over(); }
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
  /// A packet takes at most 20 ms, which keeps the number of events small.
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
  /// The underlying network carries only whole frames.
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
  std::string sent_;         ///< The start of a frame.
  bool has_written_ = false;
  bool is_over_ = false;
  handler readable_;
  handler writable_;
};

}  // namespace

std::shared_ptr<wire::stream> with_bandwidth(std::shared_ptr<wire::stream> wide, scheduler& clock,
                                             std::shared_ptr<const std::size_t> bytes_per_second) {
  if (*bytes_per_second == 0) return wide;
  return std::make_shared<narrow_link>(std::move(wide), clock, std::move(bytes_per_second));
}

}  // namespace zkr::testing
