#include "sweep/faults.hpp"

namespace zkr::sweep {
namespace {

/// How long a slow reconnect takes. The other parties finish their work in that time, and the session survives it.
constexpr duration outage = 1200ms;

void lose_request(scene& world, std::size_t passing) { world.lose_request(passing); }
void lose_reply(scene& world, std::size_t passing) { world.sim.lose_next_reply(world.victim().process, passing); }

void refuse_connections(scene& world, bool on) {
  world.note("a", on ? "cannot connect" : "can connect again");
  for (std::size_t i = 0; i < world.sim.server_count(); ++i) world.victim().process.refuse(i, on);
}

void await_expiry(scene& world) {
  const auto session = world.victim().client.session().id;
  world.require(check::recovery, "a's session expires", [&] { return !world.sim.has_session(session); });
}

void reconnect_slowly(scene& world) {
  refuse_connections(world, true);
  world.pass(outage);
  refuse_connections(world, false);
}

/// The session expires by its timeout, because leases rely on that. After a fast reconnect, the server reports the
/// expiry. Before a slow one, the client gives the session up.
std::function<void(scene&)> expire(duration further) {
  return [further](scene& world) {
    refuse_connections(world, true);
    await_expiry(world);
    world.pass(further);
    refuse_connections(world, false);
  };
}

/// The request is held up between the follower and the leader, and the client loses its connection meanwhile. The
/// request reaches the leader before a slow reconnect, and after a fast one to another server.
std::function<void(scene&)> delay(bool slow) {
  return [slow](scene& world) {
    auto& process = world.victim().process;
    const auto follower = process.server();
    if (!follower) return;  // The request has closed the session.
    world.sim.cut_servers(*follower, *world.sim.leader(), testing::cut_way::there);
    world.sim.drop_connections(process);
    process.refuse(*follower, true);
    if (slow) refuse_connections(world, true);
    world.pass(outage / 2);
    world.note("server", "passes the delayed requests on");
    world.sim.heal_servers();
    world.pass(outage / 2);
    refuse_connections(world, false);
  };
}

/// A companion closes the session of the dead process at once.
void kill_and_close(scene& world) {
  world.sim.expire_sessions(world.victim().process);
  world.victim().kill();
}

void kill_and_expire(scene& world) {
  world.victim().kill();
  await_expiry(world);
}

}  // namespace

const std::vector<fault>& all_faults() {
  const std::vector<errc> lease = {errc::ownership_lost};
  const std::vector<errc> session = {errc::ownership_lost, errc::session_lost};
  static const std::vector<fault> all = {
      {"lost-request-fast", lose_request},
      {"lost-request-slow", lose_request, reconnect_slowly, lease},
      {"lost-reply-fast", lose_reply},
      {"lost-reply-slow", lose_reply, reconnect_slowly, lease},
      {"late-fast", {}, delay(false), lease, 3},
      {"late-slow", {}, delay(true), lease, 3},
      {"expiry-before-fast", lose_request, expire(0s), session},
      {"expiry-before-slow", lose_request, expire(scene::session_timeout / 2), session},
      {"expiry-after-fast", lose_reply, expire(0s), session},
      {"expiry-after-slow", lose_reply, expire(scene::session_timeout / 2), session},
      {"kill-fast", {}, kill_and_close},
      {"kill-slow", {}, kill_and_expire},
  };
  return all;
}

}  // namespace zkr::sweep
