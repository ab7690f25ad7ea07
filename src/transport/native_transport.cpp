#include "transport/native_transport.hpp"

#include <random>

#include "transport/native_session.hpp"
#include "transport/session_transport.hpp"
#include "wire/tcp.hpp"
#include "wire/tls.hpp"

namespace zkr::transport {

std::unique_ptr<transport> make_native_transport(const transport_options& options, sink& reports_to, scheduler& clock) {
  return make_native_transport_with(options, reports_to, clock, {});
}

std::unique_ptr<transport> make_native_transport_with(const transport_options& options, sink& reports_to,
                                                      scheduler& clock, resolver names) {
  session_environment here{
      .clock = clock, .connect = {}, .names = std::move(names), .random = [] { return std::random_device()(); }};
  auto* const loop = dynamic_cast<detail::event_loop*>(&clock);
  const auto make_tls = wire::find_tls();
  if (loop != nullptr && (!options.tls || make_tls != nullptr)) {
    std::shared_ptr<wire::tls_wrapper> tls;
    if (options.tls) tls = make_tls({.is = wire::tls_setup::role::client, .files = *options.tls}, clock);
    here.connect = [loop, tls](const server_address& to) {
      auto plain = wire::connect_tcp(*loop, {to.ip, to.port});
      return tls ? tls->wrap(std::move(plain), to.name) : plain;
    };
  }
  return std::make_unique<session_transport<native_session>>(
      std::make_shared<native_session>(options, reports_to, std::move(here)));
}

}  // namespace zkr::transport
