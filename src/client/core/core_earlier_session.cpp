#include "client/core/core_section.hpp"
#include "client/core/session_link.hpp"

// How the client core closes or resumes an earlier session. The class earlier_session decides when it may try.
namespace zkr::detail {

// Sets up the next transport as a probe or as an attempt.
void client_core::aim_at_earlier_session(transport::transport_options& how) {
  auto& earlier = *machine_.earlier();
  earlier.begin_transport(runtime().clock().now());
  if (earlier.anonymous()) {
    how.login.reset();
    how.kerberos.reset();
  }
  if (earlier.probing()) return;
  how.session_id = earlier.identity().id;
  how.password = earlier.identity().password;
}

// A transport keeps trying until a server answers, so an attempt has to be stopped from outside.
void client_core::limit_attempt() { alarms_.set(alarm::attempt, machine_.earlier()->period_ends()); }

// Returns false if the event concerns the session that the client is going to use.
bool client_core::take_earlier_session_event(section& held, const transport::session_event& event) {
  auto& earlier = machine_.earlier();
  const bool connected = event.what == transport::session_event::kind::connected;
  if (connected && earlier->probing()) {
    earlier->allow_attempts(event.at, event.session_timeout);
  } else if (earlier->is_to_resume()) {
    earlier.reset();
    return false;
  } else if (connected) {
    if (!earlier->anonymous()) held.todo.credentials = auth_;
    earlier->close_requested();
    end_attempt(held);
    return true;
  } else {
    earlier.reset();  // it is gone, or the servers do not let this client close it
  }
  retire_link(held);
  go_on({});
  return true;
}

// Closes the transport, which closes the session if it is connected, and goes on afterwards.
void client_core::end_attempt(section& held) {
  retire_link(held);
  held.todo.retired = [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (!self) return;
    section later(*self);
    if (self->machine_.info().state == session_state::closed) return;
    auto& earlier = self->machine_.earlier();
    if (earlier && earlier->exhausted(self->runtime().clock().now())) {
      if (earlier->is_to_resume()) return self->session_over(later, errc::session_lost);
      earlier.reset();
    }
    self->go_on({});
  };
}

}  // namespace zkr::detail
