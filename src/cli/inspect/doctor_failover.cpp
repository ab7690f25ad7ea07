#include <algorithm>
#include <cmath>

#include "cli/inspect/diagnosis.hpp"

// `zkr doctor` applies the rules of "Choosing a session timeout" in the manual.
namespace zkr::cli {
namespace {

/// The 90th percentile, in ms, of a transaction that changes nothing. Like a lease renewal, it is synced to the logs even if it fails.
result<double> measure_write(const check_context& context, const known_server& server) {
  auto session = client::connect(probe_options(context.with, server, context.timeout), {.timeout = context.timeout});
  if (!session) return session.error();
  std::vector<double> times;
  for (const auto end = deadline_after(boot_clock::now(), context.timeout);
       times.empty() || (times.size() < 50 && boot_clock::now() < end);) {
    const auto began = boot_clock::now();
    const auto done = session->commit(transaction().check("/", -1), {.timeout = context.timeout});
    if (!done && done.error().code() != errc::no_auth) return done.error();
    times.push_back(std::chrono::duration<double, std::milli>(boot_clock::now() - began).count());
  }
  std::sort(times.begin(), times.end());
  return times[times.size() * 9 / 10];
}

}  // namespace

// docs/design/leases.md derives the two factors.
void examine_leader_outage(const check_context& context, diagnosis& found) {
  const auto ms = [](duration span) { return std::chrono::duration<double, std::milli>(span).count(); };
  constexpr double longest_election = 1000;
  double tick = 0;
  double outage = 0;
  double least = 0;
  double most = ms(duration::max());
  for (const auto& one : context.servers) {
    const auto own_tick = value_of(one.configuration, "tickTime");
    const auto sync_limit = value_of(one.configuration, "syncLimit");
    if (!own_tick || !sync_limit || one.state.status.role == testing::member_role::standalone) continue;
    tick = std::max(tick, *own_tick);
    outage = std::max(outage, *sync_limit * *own_tick + std::max(*own_tick, longest_election));
    least = std::max(least, shortest_timeout(one).ms);
    most = std::min(most, value_of(one.configuration, "maxSessionTimeout").value_or(most));
  }
  const auto options = make_client_options(context.with);
  const double in_use = std::min(ms(options.session_timeout), most);
  const double with_tick_time = outage * 16 / 5;
  const bool renews_often = options.tick_time && ms(*options.tick_time) <= in_use / 4;
  if (in_use >= (renews_often ? with_tick_time : outage * 5)) return;
  const double seconds = std::ceil(std::max(with_tick_time, least) / 1000);
  auto advice = fmt::format("to keep them, use the client options session_timeout={}s and tick_time={}", seconds,
                            std::fmod(tick, 1000) == 0 ? fmt::format("{}s", tick / 1000) : fmt::format("{}ms", tick));
  if (seconds * 1000 > most) advice += fmt::format(", and set maxSessionTimeout={} in zoo.cfg", seconds * 1000);
  found.warn("--session-timeout",
             fmt::format("if the ZooKeeper leader stalls, writes stop for up to {} s, and clients with a session "
                         "timeout of {} s may lose their locks and leaderships",
                         outage / 1000, in_use / 1000),
             std::move(advice));
}

failover_estimate estimate_failover(const check_context& context, diagnosis& found) {
  double tick = 0;
  double silence = 0;
  timeout_bound by_settings;
  double write = 0;
  for (const auto& one : context.servers) {
    if (!one.state.serves()) continue;
    const auto setting = [&one](std::string_view name) { return value_of(one.configuration, name).value_or(0); };
    const auto measured = measure_write(context, one.server);
    if (!measured || setting("tickTime") == 0) {
      found.skip(fmt::format("the failover time: {}: {}", one.server.name,
                             measured ? "conf does not report tickTime" : measured.error().message()));
      return {};
    }
    write = std::max(write, *measured);
    tick = std::max(tick, setting("tickTime"));
    silence = std::max(silence, setting("tickTime") * setting("syncLimit"));
    by_settings = std::max(by_settings, shortest_timeout(one));
    if (const auto copy = setting("tickTime") * setting("initLimit"); copy > 0 && copy < 10'000) {
      found.warn(one.server.name, fmt::format("a follower has only {} ms to copy the leader's data", copy),
                 fmt::format("set initLimit={} in zoo.cfg", std::ceil(20'000 / setting("tickTime"))));
    }
  }
  if (tick == 0) return {};
  const auto [session, limit] = std::max<timeout_bound>({by_settings,
                                                         {std::ceil(25 * write), "the write latency"},
                                                         {450, "the time that a client needs to change servers"}});
  // examine_sessions() has reported a timeout that does not suit the servers' settings.
  const double in_use =
      std::chrono::duration<double, std::milli>(make_client_options(context.with).session_timeout).count();
  if (in_use < session && in_use >= by_settings.ms) {
    found.add(
        "--session-timeout",
        fmt::format("a session timeout of {} ms is too short for {}, so holders can lose their locks", in_use, limit),
        fmt::format("request at least {}ms with --session-timeout", session));
  }
  constexpr double election = 500;
  failover_estimate made{
      fmt::format("failover: a write takes {:.1f} ms; the shortest suitable session timeout is {} ms, limited by {}\n"
                  "failover: with that timeout, a failed host is replaced in about {} ms",
                  write, session, limit, session + tick / 2),
      {{"write_ms", write},
       {"session_timeout_ms", session},
       {"limited_by", limit},
       {"failover_ms", session + tick / 2}}};
  if (silence > 0) {
    made.json["with_server_election_ms"] = silence + election + session;
    made.text += fmt::format(", or {} ms if it also ran the ZooKeeper leader", silence + election + session);
  }
  made.text += '\n';
  return made;
}

}  // namespace zkr::cli
