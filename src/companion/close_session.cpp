#include "companion/close_session.hpp"

#include <algorithm>
#include <thread>

#include "zkrecipes/client.hpp"

namespace zkr::companion {

using namespace std::chrono_literals;

bool close_session(const detail::companion_instructions& instructions) {
  auto options = instructions.options;
  options.close_on_crash_delay = {};
  options.resume.emplace(instructions.session_id, instructions.password);
  options.on_session_loss = session_loss::stay_closed;
  options.transport = client_transport::native;
  options.runtime = runtime::create();
  const auto deadline = boot_clock::now() + options.session_timeout;

  // The client's own server comes first, because another server may be one that does not respond.
  bool own_server = !instructions.server.empty();
  for (duration pause = 50ms; boot_clock::now() < deadline; pause = std::min<duration>(2 * pause, 2s)) {
    options.hosts = own_server ? instructions.server : instructions.options.hosts;
    const auto left = deadline - boot_clock::now();
    auto resumed = client::connect(options, {.timeout = own_server ? std::min<duration>(left / 4, 1s) : left});
    if (resumed) {
      // ClickHouse Keeper cannot resume a session, and opens a new one instead.
      if (resumed->session().id != instructions.session_id) return false;
      resumed->close();  // its reply may be lost, so the next round checks the result
    } else if (resumed.error().code() == errc::session_lost) {
      return true;
    } else if (std::exchange(own_server, false)) {
      continue;
    } else if (resumed.error().code() == errc::auth_failed) {
      // The client may have died before it learned that credentials were bad. Few servers need any to close a session.
      options.auth = options.auth.empty() ? instructions.options.auth : std::vector<auth_entry>();
    }
    std::this_thread::sleep_for(pause);
  }
  return false;
}

}  // namespace zkr::companion
