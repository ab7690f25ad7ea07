#pragma once

#include "client/core/client_core.hpp"
#include "client/lease/grant_state.hpp"
#include "zkrecipes/client.hpp"

namespace zkr {

namespace detail {
inline const std::shared_ptr<client_core> no_core;
}  // namespace detail

/// Gives the library access to the core of a public handle.
class recipe_access {
 public:
  /// Returns null if the handle was moved from, and in a forked child, which must not use its parent's clients.
  [[nodiscard]] static const std::shared_ptr<detail::client_core>& core(const operations& of) noexcept {
    return !of.core_ || of.core_->forked() ? detail::no_core : of.core_;
  }
  /// The chroot never changes, so a forked child may read it too.
  [[nodiscard]] static std::string chroot(const operations& of) { return of.core_ ? of.core_->chroot() : ""; }
  [[nodiscard]] static executor* handlers(const operations& of) noexcept { return of.handlers_; }
  [[nodiscard]] static std::uint64_t generation(const operations& of) noexcept { return of.generation_; }
};

class client_access {
 public:
  [[nodiscard]] static client make(std::shared_ptr<detail::client_core> core) {
    return client(operations(std::move(core), nullptr, 0));
  }
  [[nodiscard]] static const session_ticket::password& secret(const session_ticket& of) noexcept { return of.secret_; }
  /// Returns the shortest timeout that the session has had, or duration::max() if the ticket does not tell.
  [[nodiscard]] static duration timeout(const session_ticket& of) noexcept { return of.timeout_; }
  /// Returns the ticket of the current session, even if the client has `close_on_crash`.
  [[nodiscard]] static result<session_ticket> ticket(const detail::client_core& of) {
    const auto session = of.read(&detail::session_manager::identity);
    if (!session) return session.error();
    return session_ticket(session->id, session->password, session->timeout);
  }
  /// Whether the session's lease, on which all locks and leaderships depend, is valid now (docs/design/leases.md). The result is
  /// also false once the client's clock has reached `limit`.
  [[nodiscard]] static bool lease_in_force(const client& of, time_point limit = no_deadline) {
    const auto& core = recipe_access::core(of);
    return core && std::min(lease_end(of), limit) > core->runtime().clock().now();
  }
  /// When the lease of the current session ends, by the client's clock; time_point::min() without a session.
  [[nodiscard]] static time_point lease_end(const client& of) {
    const auto& core = recipe_access::core(of);
    if (!core) return time_point::min();
    const auto session = core->session();
    const bool known = session.state == session_state::connected || session.state == session_state::suspended;
    return known ? core->lease_of(session.generation)->valid_until.load() : time_point::min();
  }
  /// client::connect with the given transport. Simulations and tests pass their own.
  [[nodiscard]] static result<client> connect(client_options options, const transport::factory& make_transport,
                                              const call_options& wait = {}, const detail::crash_guard& guard = {},
                                              std::int32_t chroot_permissions = 0, std::string* last_attempt = nullptr);
  /// client::connect with a companion that the caller has started. If it is null, `close_on_crash` applies.
  /// @param chroot_permissions See client_core::start().
  /// @param last_attempt If it is not null, and no server has answered, it receives why the last attempt has failed.
  [[nodiscard]] static result<client> connect_with_companion(client_options options, const call_options& wait,
                                                             std::shared_ptr<detail::companion> companion,
                                                             std::int32_t chroot_permissions = 0,
                                                             std::string* last_attempt = nullptr);
};

}  // namespace zkr
