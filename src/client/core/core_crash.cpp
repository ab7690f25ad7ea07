#include "client/core/access.hpp"
#include "client/core/core_section.hpp"
#include "client/crash/companion.hpp"
#include "client/crash/session_record.hpp"

// The client core's part in closing the session of a dead process. See docs/design/companion.md.
namespace zkr::detail {

result<void> client_core::start_guarded(crash_guard guard) {
  guard_ = std::move(guard);
  if (guard_.companion) guard_.companion->set_servers(servers());
  const auto predecessor = guard_.record ? guard_.record->predecessor() : std::nullopt;
  if (!predecessor) return start();
  {
    section held(*this);
    const session_identity recorded{predecessor->id(), client_access::secret(*predecessor)};
    machine_.earlier().emplace(recorded, earlier_session::aim::close);
    // The time of the predecessor's death is unknown, so the whole delay applies.
    if (options_.close_on_crash_delay > duration::zero()) {
      if (machine_.begin()) announce(held, errc::ok);
      go_on(options_.close_on_crash_delay);
      return {};
    }
  }
  return start();
}

// Runs before the client uses the connection, so that no znode can belong to a session that has not been recorded. It does
// not hold the core's lock while it writes to the disk.
void client_core::record_session(const session_link& from, const transport::session_event& connected) {
  if (!guard_.companion && !guard_.record) return;
  {
    const std::scoped_lock lock(mutex_);
    // A probe replaces the earlier session in the record. Otherwise a process that is restarted again and again could keep
    // that session alive.
    if (&from != link_.get() || (machine_.earlier() && !machine_.earlier()->probing())) return;
  }
  if (guard_.companion && !guard_.companion->set_session(connected)) {
    log(log_level::warning,
        "close_on_crash: the companion process does not respond; after a crash, the session ends with its timeout");
  }
  if (guard_.record && !guard_.record->write(connected.session_id, connected.password)) {
    log(log_level::warning, "session_file: " + options_.session_file +
                                ": cannot be written; after a crash, the next client cannot close this session");
  }
}

}  // namespace zkr::detail
