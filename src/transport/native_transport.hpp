#pragma once

#include <memory>

#include "transport/native_session.hpp"
#include "transport/transport.hpp"

namespace zkr::transport {

/// A session of ours as clients see it.
class native_transport : public transport {
 public:
  /// Without a session it refuses everything.
  explicit native_transport(std::shared_ptr<native_session> session) : session_(std::move(session)) {}
  ~native_transport() override;
  native_transport(const native_transport&) = delete;
  native_transport& operator=(const native_transport&) = delete;

  [[nodiscard]] capabilities what_it_can() const noexcept override;
  result<void> open() override;
  errc submit(std::uint64_t id, const wire::request& of, watch_mode watch) override;
  bool leave_server() override;
  [[nodiscard]] dialer current_server() override { return session_ ? session_->current_server() : nullptr; }
  [[nodiscard]] std::vector<server_address> addresses() override {
    return session_ && session_->is_own_process() ? session_->addresses() : std::vector<server_address>();
  }
  result<void> set_servers(const std::string& hosts) override;
  void close(unique_function<void()> done) override;

 private:
  std::shared_ptr<native_session> session_;
};

/// The protocol over sockets of our own, on the runtime's scheduler thread: no thread of its own, and none that has to wake
/// up between a request and the network, or between a reply and whoever waits for it. Simulations run the same session over
/// wires of theirs.
///
/// What it does with what the seam leaves open:
/// - Host names are resolved in the background: at first, after a lost connection, and whenever all addresses have failed.
/// - Each attempt to connect has `handshake_timeout` (2/3 of the session time-out where that is zero or less), from the
///   first packet to the answer, unless a rule of docs/design/connecting.md changes that limit.
/// - Watches and credentials are the client's to repeat.
/// - A sequential create of "/" under a chroot is an invalid_path: it would leave the chroot.
///
/// @param clock  a runtime's: a simulated one has no sockets, and open() fails.
[[nodiscard]] std::unique_ptr<transport> make_native_transport(const transport_options& options, sink& reports_to,
                                                               scheduler& clock);

/// The same with another way from names to addresses.
[[nodiscard]] std::unique_ptr<transport> make_native_transport_with(const transport_options& options, sink& reports_to,
                                                                    scheduler& clock, resolver names);

}  // namespace zkr::transport
