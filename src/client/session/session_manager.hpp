#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/calls/effects.hpp"
#include "client/session/session_machine.hpp"
#include "zkrecipes/client_options.hpp"

namespace zkr::detail {

/// How long the client waits before it retries one of the requests that precede the use of a session.
inline constexpr duration pause_after_throttled_start = std::chrono::milliseconds(100);

/// The effects that only the session_manager needs. They act on the transport and on the core's other components.
class session_effects : public effects {
 public:
  using credentials = std::vector<auth_entry>;

  /// Sends the credentials and closes the transport, which closes its session if it is connected. If `then` is not empty, the
  /// core calls it with its lock held when the transport has ended.
  virtual void close_transport(credentials first, task then) = 0;
  /// Sends the credentials, checks whether the chroot exists, and passes the result to session_manager::on_chroot_checked().
  virtual void check_chroot(credentials first) = 0;
  /// Creates the chroot in another session, and passes the result to session_manager::on_chroot_created().
  virtual void create_chroot() = 0;

  /// @param is_first Whether this client has not used the session before.
  virtual void session_connected(const transport::session_event& event, bool is_first) = 0;
  virtual void session_suspended() = 0;
  /// @param why What the session's calls fail with.
  /// @param calls_go_on Whether the calls that are not bound to this session wait for the next one.
  virtual void session_ended(const error& why, bool calls_go_on) = 0;
  /// Reports the current state to the observer and to the session_listeners.
  virtual void announce_session() = 0;
};

/// The part of the core that manages the sequence of sessions. Before the client uses a session, this part closes or
/// resumes an earlier_session, has a missing chroot created, and sends the credentials. The core opens a transport at
/// each core_timer::reopen.
class session_manager {
 public:
  /// The reasons that connect() can give for a failure.
  struct start_problems {
    std::optional<error> fatal =
        {};  ///< Why a client with start_mode::wait has closed itself before its first connection.
    std::optional<error> chroot = {};  ///< Why the client could not create the chroot.
    std::string last_attempt = {};  ///< Why the last attempt to connect has failed, unless a later one has succeeded.
  };

  session_manager(session_effects& out, const client_options& options);

  /// The client resumes the session of another process, instead of asking for a new one.
  void resume_first(const session_identity& saved);
  /// The client first closes the session of a dead process. Returns true if the core must wait for core_timer::reopen.
  [[nodiscard]] bool close_first(const session_identity& recorded);
  /// Returns the options of the next transport.
  [[nodiscard]] transport::transport_options plan_transport();
  /// Returns the options of a transport that resumes the current session only to close it.
  [[nodiscard]] transport::transport_options plan_close() const;
  void on_transport_made(const transport::transport_options& planned, const transport::capabilities& its_capabilities);
  /// Returns true if connect() is still waiting, in which case the core closes the client.
  [[nodiscard]] bool on_open_failed(const error& why);
  void on_attempt_failed(std::string_view why) { problems_.last_attempt = why; }
  void on_event(const transport::session_event& event);
  void on_chroot_checked(errc code);
  void on_chroot_created(const result<void>& outcome);
  void on_attempt_timer();
  void on_request_sent() noexcept { machine_.request_sent(); }
  void on_reply(const transport::reply_info& reply) noexcept;
  void on_watch_event() noexcept {
    if (events_ == event_state::covered) events_ = event_state::uncovered;
  }
  /// Ends the current session, and plans the next one. `cause` is `session_lost` only if a server has said so.
  void end(errc cause, const std::string& detail = {});
  void close();

  void set_servers(std::string servers) { servers_ = std::move(servers); }
  /// Saves the server addresses that a transport has resolved, for the next transport.
  void remember(std::vector<transport::server_address> addresses) {
    if (!addresses.empty()) addresses_ = std::move(addresses);
  }
  void add_auth(const auth_entry& entry) { auth_.push_back(entry); }
  void remove_auth(const auth_entry& entry);
  void adopt() noexcept { is_adopted_ = true; }

  [[nodiscard]] const session_info& info() const noexcept { return machine_.info(); }
  [[nodiscard]] bool is_closed() const noexcept { return info().state == session_state::closed; }
  /// Whether the client has a session, with or without a connection.
  [[nodiscard]] bool has_session() const noexcept {
    return info().state == session_state::connected || info().state == session_state::suspended;
  }
  /// Whether the transport has a new session that the client does not use until the chroot exists.
  [[nodiscard]] bool awaits_chroot() const noexcept { return unused_session_.has_value(); }
  /// Whether calls must wait for the write barrier after a reconnect. Until it completes, the new server may lag behind
  /// a change that a watch event has already reported.
  [[nodiscard]] bool awaits_barrier() const noexcept { return events_ == event_state::awaits_barrier; }
  /// Whether the transport's handshake carries the ID of an earlier session, instead of asking for a new session.
  [[nodiscard]] bool names_earlier_session() noexcept { return machine_.earlier() && !machine_.earlier()->probing(); }
  /// Returns the contents of the current session's ticket.
  [[nodiscard]] result<session_identity> identity() const;
  /// Whether recipes may use a resumed session.
  [[nodiscard]] bool is_adopted() const noexcept { return is_adopted_; }
  /// The highest zxid that a reply in the current session has shown.
  [[nodiscard]] std::int64_t last_zxid() const noexcept { return last_zxid_; }
  /// The current server list, without the chroot.
  [[nodiscard]] const std::string& servers() const noexcept { return servers_; }
  /// The chroot is constant, so a caller needs no lock.
  [[nodiscard]] const std::string& chroot() const noexcept { return chroot_; }
  [[nodiscard]] const std::vector<auth_entry>& auth() const noexcept { return auth_; }
  /// The capabilities of the current or the last transport.
  [[nodiscard]] const transport::capabilities& capabilities() const noexcept { return capabilities_; }
  [[nodiscard]] const start_problems& problems() const noexcept { return problems_; }

 private:
  /// Keeps reads from showing an older state than a watch event has reported. A server rejects a client that has seen a
  /// newer zxid, but watch events need not carry a zxid. An event is therefore `uncovered` until the next reply brings
  /// a zxid. If the connection ends before that reply, the next server may lag behind the event, so the client first
  /// sends a write barrier.
  enum class event_state : std::uint8_t { covered, uncovered, awaits_barrier };

  [[nodiscard]] bool reopens() const noexcept { return options_.on_session_loss == session_loss::reopen; }
  [[nodiscard]] bool uses_ticket() const noexcept { return options_.resume && info().generation == 1; }
  [[nodiscard]] transport::transport_options transport_for(duration session_timeout) const;
  [[nodiscard]] bool take_earlier_session_event(const transport::session_event& event);
  void close_instead_of_resuming(const transport::session_event& connected);
  void end_attempt(session_effects::credentials first);
  void close_transport(session_effects::credentials first = {}, effects::task then = {});
  void use_connection(transport::session_event event);
  void keep_timeout_of_ticket(transport::session_event& connected, bool is_first);
  void send_credentials();
  void send_barrier();
  void announce(errc cause);
  void reopen_after(duration pause);

  session_effects& out_;
  const client_options& options_;
  const std::string chroot_;
  std::string servers_;
  std::vector<transport::server_address> addresses_;
  std::vector<auth_entry> auth_;
  session_machine machine_;
  std::optional<transport::session_event> unused_session_;  ///< See awaits_chroot().
  transport::capabilities capabilities_;
  start_problems problems_;
  duration ticket_timeout_ = duration::max();  ///< See session_identity::timeout.
  std::int64_t last_zxid_ = 0;
  event_state events_ = event_state::covered;
  bool is_adopted_ = false;
};

}  // namespace zkr::detail
