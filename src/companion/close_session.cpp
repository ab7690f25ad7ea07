#include "companion/close_session.hpp"

#include <algorithm>
#include <thread>
#include <utility>

#include "zkrecipes/client.hpp"

namespace zkr::companion {

using namespace std::chrono_literals;

namespace {

/// Removes the credentials that are most likely to be bad. Returns false if there were none.
bool drop_credentials(client_options& options) {
  if (!std::exchange(options.auth, {}).empty()) return true;
  const bool logged_in = options.login || options.kerberos;
  options.login.reset();
  options.kerberos.reset();
  return logged_in;
}

}  // namespace

bool close_session(const detail::companion_instructions& instructions) {
  auto options = instructions.options;
  options.close_on_crash_delay = {};
  options.resume.emplace(instructions.session_id, instructions.password, options.session_timeout);
  options.default_acl = creator_all_acl();  // Credentials require it, although this client creates nothing.
  options.on_session_loss = session_loss::stay_closed;
  options.transport = client_transport::native;
  options.runtime = runtime::create();
  auto deadline = boot_clock::now() + options.session_timeout;

  // The client's own server comes first, because another server may be one that does not respond.
  bool own_server = !instructions.server.empty();
  for (duration pause = 50ms; boot_clock::now() < deadline; pause = std::min<duration>(2 * pause, 2s)) {
    options.hosts = own_server ? instructions.server : instructions.options.hosts;
    const auto left = deadline - boot_clock::now();
    auto resumed = client::connect(options, {.timeout = own_server ? std::min<duration>(left / 4, 1s) : left});
    if (resumed) {
      // ClickHouse Keeper cannot resume a session, and opens a new one instead.
      if (resumed->session().id != instructions.session_id) return false;
      // Each round renews the session, so the rounds end soon if closing has no effect.
      deadline = std::min(deadline, boot_clock::now() + options.session_timeout / 2);
      resumed->close();  // its reply may be lost, so the next round checks the result
    } else if (resumed.error().code() == errc::session_lost) {
      return true;
    } else if (std::exchange(own_server, false)) {
      continue;
    } else if (resumed.error().code() == errc::auth_failed && !drop_credentials(options)) {
      // Few servers need credentials to close a session. If these servers do, further rounds would only renew it.
      return false;
    }
    std::this_thread::sleep_for(pause);
  }
  return false;
}

}  // namespace zkr::companion
