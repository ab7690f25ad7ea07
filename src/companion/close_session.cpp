#include "companion/close_session.hpp"

#include <algorithm>
#include <thread>
#include <utility>

#include "client/session/close_policy.hpp"
#include "zkrecipes/client.hpp"

namespace zkr::companion {

using namespace std::chrono_literals;

bool close_session(const detail::companion_instructions& instructions, duration timeout) {
  auto options = instructions.options;
  options.close_on_crash_delay = {};
  options.resume.emplace(instructions.session_id, instructions.password, options.session_timeout);
  options.default_acl = creator_all_acl();  // Credentials require it, although this client creates nothing.
  options.on_session_loss = session_loss::stay_closed;
  options.transport = client_transport::native;
  options.runtime = runtime::create();
  auto deadline = boot_clock::now() + std::min(timeout, options.session_timeout);

  // The client's own server comes first, because another server may be one that does not respond.
  bool own_server = !instructions.server.empty();
  unsigned requests = 0;
  for (duration pause = 50ms; boot_clock::now() < deadline; pause = std::min<duration>(2 * pause, 2s)) {
    auto round = options;
    round.hosts = own_server ? instructions.server : instructions.options.hosts;
    const bool is_anonymous = detail::closes_anonymously(requests);
    if (is_anonymous) {
      round.auth.clear();
      detail::drop_login(round);
    }
    const auto left = deadline - boot_clock::now();
    auto resumed = client::connect(std::move(round), {.timeout = own_server ? std::min<duration>(left / 4, 1s) : left});
    if (resumed) {
      // ClickHouse Keeper cannot resume a session, and opens a new one instead.
      if (resumed->session().id != instructions.session_id) return false;
      // Each round renews the session, so the rounds end soon if closing has no effect.
      deadline = std::min(deadline, boot_clock::now() + detail::period_of_attempts(options.session_timeout));
      resumed->close();  // its reply may be lost, so the next round checks the result
      ++requests;
    } else if (resumed.error().code() == errc::session_lost) {
      return true;
    } else if (resumed.error().code() == errc::auth_failed && is_anonymous) {
      ++requests;
      continue;
    } else if (std::exchange(own_server, false)) {
      continue;
    } else if (resumed.error().code() == errc::auth_failed) {
      // The servers reject the credentials, so further rounds would only renew the session.
      return false;
    }
    std::this_thread::sleep_for(pause);
  }
  return false;
}

}  // namespace zkr::companion
