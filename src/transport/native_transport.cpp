#include "transport/native_transport.hpp"

#include <new>
#include <random>

#include "transport/native_session.hpp"
#include "wire/tcp.hpp"
#include "wire/tls.hpp"

namespace zkr::transport {

native_transport::~native_transport() {
  if (!session_) return;
  if (session_->is_own_process()) {
    session_->abandon();
  } else {
    // Its socket and the loop's descriptors are the parent's, too: to take one out of the other would be noticed there.
    static_cast<void>(new (std::nothrow) std::shared_ptr<native_session>(std::move(session_)));
  }
}

capabilities native_transport::what_it_can() const noexcept {
  capabilities all{.persistent_watches = true,
                   .tls = wire::find_tls() != nullptr,
                   .sasl = true,
                   .multi_read = true,
                   .exact_zxid = true,
                   .times_handshake = true,
                   .can_leave_server = true};
  if (session_) all.largest_frame_bytes = session_->largest_frame_bytes();
  return all;
}

result<void> native_transport::open() {
  if (!session_) return error(errc::unsupported, "connect", {}, "a network transport cannot run on a simulated clock");
  return session_->open();
}

errc native_transport::submit(std::uint64_t id, const wire::request& of, watch_mode watch) {
  return session_ ? session_->submit(id, of, watch) : errc::closed;
}

bool native_transport::leave_server() { return session_ && session_->leave_server(); }

result<void> native_transport::set_servers(const std::string& hosts) {
  if (!session_) return error(errc::closed, "set_servers");
  return session_->set_servers(hosts);
}

void native_transport::close(unique_function<void()> done) {
  const auto session = session_;  // `done` may destroy this object.
  session && session->is_own_process() ? session->close(std::move(done)) : done();
}

std::unique_ptr<transport> make_native_transport(const transport_options& options, sink& reports_to, scheduler& clock) {
  return make_native_transport_with(options, reports_to, clock, {});
}

std::unique_ptr<transport> make_native_transport_with(const transport_options& options, sink& reports_to,
                                                      scheduler& clock, resolver names) {
  auto* const loop = dynamic_cast<detail::event_loop*>(&clock);
  if (loop == nullptr) return std::make_unique<native_transport>(nullptr);
  std::shared_ptr<wire::tls_wrapper> tls;
  if (options.tls) {
    const auto make = wire::find_tls();
    if (make == nullptr) return std::make_unique<native_transport>(nullptr);
    tls = make({.is = wire::tls_setup::role::client, .files = *options.tls}, clock);
  }
  surroundings here{.clock = clock,
                    .connect =
                        [loop, tls](const server_address& to) {
                          auto plain = wire::connect_tcp(*loop, {to.ip, to.port});
                          return tls ? tls->wrap(std::move(plain), to.name) : plain;
                        },
                    .names = std::move(names),
                    .random = [] { return std::random_device()(); }};
  return std::make_unique<native_transport>(std::make_shared<native_session>(options, reports_to, std::move(here)));
}

}  // namespace zkr::transport
