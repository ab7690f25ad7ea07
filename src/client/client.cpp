#include "zkrecipes/client.hpp"

#include <cstdlib>

#include "client/core/access.hpp"
#include "client/dispatch/call_context.hpp"
#include "client/session/host_list.hpp"
#include "transport/c_transport.hpp"
#include "transport/native_transport.hpp"
#include "wire/sasl.hpp"
#include "wire/tls.hpp"
#include "zkrecipes/native.hpp"
#include "zkrecipes/path.hpp"

namespace zkr {
namespace {

/// What operators may choose for programs that do not say it themselves.
result<client_transport> transport_of_environment() {
  constexpr const char* variable = "ZKRECIPES_TRANSPORT";
  const char* value = std::getenv(variable);
  const std::string_view name(value != nullptr ? value : "");
  if (name.empty() || name == "native") return client_transport::native;
  if (name == "libzookeeper") return client_transport::libzookeeper;
  return error(errc::invalid_argument, "connect", {},
               std::string("environment variable ") + variable + ": must be libzookeeper or native");
}

}  // namespace

result<client> client_access::connect(client_options options, const transport::factory& make_transport,
                                      const call_options& wait) {
  const bool waits = options.start == start_mode::wait;
  if (waits && detail::no_blocking::here()) return error(errc::would_deadlock, "connect");
  detail::settle(options);
  const auto asked = options;
  auto core = detail::client_core::create(std::move(options), make_transport);
  if (!core) return core.error();
  if (waits && !(*core)->runtime().may_block()) {
    return error(errc::would_deadlock, "connect", {},
                 "start_mode::wait cannot be used in a simulation; use start_mode::background");
  }
  auto made = make(*core);
  if (auto started = (*core)->start(); !started) return started.error();
  if (!waits) return made;

  // The first request waits for the session, is answered by it, and shows whether the chroot is there.
  auto& clock = (*core)->runtime().clock();
  const auto deadline = deadline_after(clock.now(), wait.timeout.value_or(asked.operation_timeout));
  auto root = made.exists("/", {}, wait);
  if (!root && root.error().code() == errc::session_lost && asked.resume &&
      asked.on_session_loss == session_loss::reopen) {
    root = made.exists("/", {}, {.timeout = deadline - clock.now(), .stop = wait.stop});  // the saved session is over
  }
  if (root) return made;
  if (auto problem = (*core)->start_problem()) return *std::move(problem);
  auto why = root.error();
  const auto& chroot = (*core)->chroot();
  if (why.code() == errc::no_auth) return made;  // from 3.9.2 on exists needs READ: there is a root
  if (why.code() == errc::no_node && !chroot.empty()) {
    return (*core)->chroot_problem().value_or(error(errc::no_chroot, "connect", chroot));
  }
  std::string detail = why.code() == errc::auth_failed ? why.detail() : std::string();
  if (why.code() == errc::timed_out) {
    detail = "no server responded at " + asked.hosts;
    if (const auto last = (*core)->trouble(); !last.empty()) detail += "; the last attempt: " + last;
  }
  return error(why.code(), "connect", {}, std::move(detail));
}

result<client> client::connect(client_options options, call_options wait) {
  const auto chosen = options.transport ? *options.transport : transport_of_environment();
  if (!chosen) return chosen.error();
  const bool natively = *chosen == client_transport::native;
  if (!natively && (options.tls || options.login || options.kerberos)) {
    return error(errc::unsupported, "connect", {},
                 "libzookeeper does not support tls, login or kerberos; use the native transport");
  }
  if (options.tls && wire::find_tls() == nullptr) {
    return error(errc::unsupported, "connect", {}, "tls: this program is not linked with zkrecipes_tls");
  }
  if (options.kerberos && wire::find_kerberos() == nullptr) {
    return error(errc::unsupported, "connect", {}, "kerberos: this program is not linked with zkrecipes_kerberos");
  }
  return client_access::connect(std::move(options),
                                natively ? transport::make_native_transport : transport::make_c_transport, wait);
}

result<client> connect_natively(client_options options, call_options wait) {
  options.transport = client_transport::native;
  return client::connect(std::move(options), wait);
}

client& client::operator=(client&& other) noexcept {
  if (this != &other) {
    close();
    operations::operator=(std::move(other));
  }
  return *this;
}

result<void> client::set_servers(const std::string& hosts) {
  const auto& core = recipe_access::core(*this);
  if (!core) return error(errc::closed, "set_servers");
  const auto list = detail::read_hosts({.hosts = hosts});
  return core->set_servers(list && list->chroot.empty() ? list->servers : hosts);
}

result<session_ticket> client::ticket() const {
  const auto& core = recipe_access::core(*this);
  if (!core) return error(errc::closed, "ticket");
  return core->ticket();
}

void client::adopt_session() noexcept {
  if (const auto& core = recipe_access::core(*this)) core->adopt_session();
}

client::~client() { close(); }

void client::close() noexcept {
  if (const auto& core = recipe_access::core(*this)) core->close();
}

}  // namespace zkr
