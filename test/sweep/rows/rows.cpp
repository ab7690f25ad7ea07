#include "sweep/rows/rows.hpp"

#include "kit/lock_break.hpp"

namespace zkr::sweep {

table all_rows() {
  table all;
  for (const auto part : {client_rows, lock_rows, reservation_rows, election_rows, value_rows, registration_rows,
                          cache_rows, queue_rows, job_rows, partition_rows}) {
    const auto more = part();
    all.insert(all.end(), more.begin(), more.end());
  }
  return all;
}

operation named(std::string name, operation what) {
  what.name = std::move(name);
  return what;
}

operation accepting(operation what) {
  what.is_stored = &party::has_had_effect;
  return what;
}

operation set_znode(const std::string& path) {
  return {.name = "operations.set",
          .prepare = [path](party& p) { p.world.ensure(path, "old"); },
          .start = [path](party& p) { p.client.async_set(path, p.token(), any_version, p.done<stat_t>(), p.wait); },
          .applied = [path](party& p) { return p.world.data(path) == p.token(); },
          // A follower can apply this write and the rival's in one event.
          .achieved =
              [path](party& p) {
                const auto found = p.world.sim.find(path);
                return p.world.data(path) == p.token() || (p.index != 2 && found && found->stat.version == 2);
              },
          .errors = {errc::connection_loss, errc::no_node}};
}

operation create_znode(const std::string& path) {
  return {.name = "operations.create",
          .prepare = [path](party& p) { p.world.erase(path); },
          .start = [path](party& p) { p.client.async_create(path, p.token(), {}, p.done<created>(), p.wait); },
          .applied = [path](party& p) { return p.world.data(path) == p.token(); },
          .errors = {errc::connection_loss, errc::node_exists, errc::no_node}};
}

void aim_at(party& p, party& holder) {
  const auto& held = *holder.holdings.front().what;
  p.target = held.path();
  p.number = held.fencing_token();
}

bool target_is_gone(party& p) {
  const auto found = p.world.sim.find(p.target);
  return !found || found->stat.czxid > p.number;
}

void aim_at_holder(party& p, const operation& acquire) {
  if (p.world.holder(lock_path) == nullptr) p.world.who("x").run(acquire);
  aim_at(p, *p.world.holder(lock_path));
}

operation release(const std::string& variant, const operation& acquire) {
  return {.name = "grant.release/" + variant,
          .prepare =
              [acquire](party& p) {
                p.run(acquire);
                aim_at(p, p);
                p.keep(p.holdings.front().what);
              },
          .start = [](party& p) { p.get<grant*>()->async_release(p.done()); },
          .achieved = target_is_gone,
          .errors = {errc::ownership_lost}};
}

namespace {

bool is_still_held(scene& world, std::int64_t token) {
  for (const auto& one : world.parties()) {
    for (const auto& held : one.holdings) {
      if (held.what->fencing_token() == token && held.what->held()) return true;
    }
  }
  return false;
}

void start_break(party& p, const std::string& epoch_path) {
  auto& world = p.world;
  detail::break_request request{.path = p.target, .epoch_path = epoch_path, .lease = scene::session_timeout};
  // With --lease, the deletion of the znode is safe only because of this.
  request.on_asked = [&world, token = p.number] {
    world.always("a holder loses its grant within one session timeout after a break has asked it",
                 [&world, token, due = world.sim.now() + scene::session_timeout] {
                   return world.sim.now() <= due || !is_still_held(world, token);
                 });
  };
  request.stop = p.wait.stop;
  detail::async_break(p.client, std::move(request), p.done<detail::break_result>());
}

}  // namespace

operation break_lock(const std::string& variant, const operation& acquire, const std::string& epoch_path) {
  return {.name = "zkr.break/" + variant,
          .prepare = [acquire](party& p) { aim_at_holder(p, acquire); },
          .start = [epoch_path](party& p) { start_break(p, epoch_path); },
          .achieved = [](party& p) { return target_is_gone(p) && !is_still_held(p.world, p.number); }};
}

std::function<void(std::string)> reports(party& p, std::function<std::string()> truth) {
  auto last = std::make_shared<std::optional<std::string>>();
  p.eventually("the last report shows the server's state",
               [last, truth = std::move(truth)] { return *last == truth(); });
  return [&p, last](std::string seen) {
    p.world.note(p.name, "sees \"" + seen + "\"");
    if (!std::exchange(*last, std::move(seen))) p.succeed();
  };
}

}  // namespace zkr::sweep
