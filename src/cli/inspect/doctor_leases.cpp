#include <fmt/format.h>
#include <fmt/ranges.h>

#include <chrono>
#include <set>

#include "cli/inspect/diagnosis.hpp"

// Checks the assumptions of a lease that can be verified from a server's settings. docs/design/leases.md lists all
// assumptions.
namespace zkr::cli {

void examine_lease_premises(const check_context& context, diagnosis& found) {
  const auto client = make_client_options(context.with);
  const auto ms = [](duration span) { return std::chrono::duration<double, std::milli>(span).count(); };
  std::set<double> ticks;
  std::set<double> negotiated;
  bool uses_tls = false;
  for (const auto& one : context.servers) {
    const auto setting = [&one](std::string_view name) { return value_of(one.configuration, name); };
    if (one.state.status.role == testing::member_role::follower && value_of(one.figures, "zk_synced_observers") > 0) {
      found.warn(
          one.server.name, "has observers behind it (observerMasterPort); a lock is unsafe for their clients",
          "remove observerMasterPort from the observers' zoo.cfg, or leave these observers out of the connection "
          "strings of programs that use locks or elections");
    }
    // No four-letter command shows sslQuorum or closeSocketAsync. Assume that servers with TLS for clients also use TLS
    // between themselves.
    const bool replicates = one.state.serves() && one.state.status.role != testing::member_role::standalone;
    const bool is_apache = one.state.status.version.starts_with("3.");
    if (replicates && is_apache && (one.server.tls != nullptr || setting("secureClientPort") > 0)) uses_tls = true;
    const auto tick = setting("tickTime");
    if (!tick || one.state.status.role == testing::member_role::standalone) continue;
    ticks.insert(*tick);
    if (const auto most = setting("maxSessionTimeout")) negotiated.insert(std::min(*most, ms(client.session_timeout)));
    if (const auto least = setting("minSessionTimeout"); least && *least < 2 * *tick) {
      found.warn(one.server.name,
                 fmt::format("allows sessions of {} ms, which is less than twice its tickTime of {} ms; a lock is "
                             "unsafe with such a session",
                             *least, *tick),
                 "remove minSessionTimeout from zoo.cfg, and lower tickTime if you need short sessions");
    }
    if (client.tick_time && ms(*client.tick_time) < *tick) {
      found.add(one.server.name, "its tickTime is longer than the client option tick_time says, so locks are unsafe",
                fmt::format("use tick_time={}ms, or remove that option", *tick));
    }
  }
  if (uses_tls) {
    found.warn(
        "ensemble",
        "if the servers use TLS with each other (sslQuorum), one stalled follower can block the leader and give a "
        "lock two holders, unless they have two settings that they do not report",
        "make sure that every zoo.cfg has leader.closeSocketAsync=true and learner.closeSocketAsync=true; zkr "
        "ensemble start sets both");
  }
  if (ticks.size() > 1) {
    found.add(
        "ensemble",
        fmt::format("the servers differ in tickTime ({} ms), so clients cannot tell which session timeouts are safe",
                    fmt::join(ticks, " and ")),
        "set the same tickTime on all servers");
  }
  if (negotiated.size() > 1) {
    found.warn(
        "ensemble",
        "the servers differ in maxSessionTimeout, so a reconnect can shorten a session without its client knowing",
        "set the same maxSessionTimeout on all servers");
  }
}

}  // namespace zkr::cli
