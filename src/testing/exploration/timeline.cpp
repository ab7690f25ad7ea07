#include <fmt/format.h>

#include "testing/exploration/words.hpp"

namespace zkr::testing {

std::string name_of(std::size_t contender) {
  return contender == history_entry::nobody ? std::string() : std::string(1, static_cast<char>('a' + contender));
}

std::string in_seconds(duration time) { return fmt::format("{:.6f}", std::chrono::duration<double>(time).count()); }

namespace {

std::string server_name(std::size_t which) {
  if (which == step::leader) return "the leader";
  if (which == step::home) return "the holder's server";
  return fmt::format("server {}", which);
}

}  // namespace

std::string describe(const step& one) {
  const auto span = fmt::format("{:.3f} s", std::chrono::duration<double>(one.span).count());
  switch (one.kind) {
    case step_kind::acquire: return one.span > duration::zero() ? "acquire within " + span : "acquire";
    case step_kind::withdraw: return "withdraw the acquisition";
    case step_kind::release: return "release";
    case step_kind::write: return "write only while holding the lock";
    case step_kind::cancel_watch: return "one subscription will cancel the other";
    case step_kind::close: return "close the client; start a new one after " + span;
    case step_kind::cut: return "no network for " + span;
    case step_kind::drop: return "connections close";
    case step_kind::lose_request: return fmt::format("lose a request after {} others", one.count);
    case step_kind::lose_reply: return fmt::format("lose a reply after {} others", one.count);
    case step_kind::crash: {
      auto restart = "process killed; a new one starts after " + span;
      if (one.offset == duration::zero()) return restart;
      return fmt::format("{}, and resumes a session that has a timeout of {} s", restart, in_seconds(one.offset));
    }
    case step_kind::pause: return "process paused for " + span;
    case step_kind::strand: return "can reach only the leader for " + span;
    case step_kind::kill_server: return fmt::format("{} is killed for {}", server_name(one.whom), span);
    case step_kind::stall_server: return fmt::format("{} is paused for {}", server_name(one.whom), span);
    case step_kind::cut_servers: {
      const auto other = one.count == 0 ? "the leader" : fmt::format("the server {} places after it", one.count);
      return fmt::format("{} and {} are partitioned from each other for {}", server_name(one.whom), other, span);
    }
    case step_kind::isolate_server:
      return fmt::format("{} is partitioned from the other servers for {}", server_name(one.whom), span);
    case step_kind::lag_server: return fmt::format("{} lags by {} ms for {}", server_name(one.whom), one.count, span);
    case step_kind::expire: return "the server expires its sessions";
    case step_kind::wipe: return "the server loses all its data";
    case step_kind::delete_tree:
      return one.count == 0 ? "an operator deletes the tree" : "an operator deletes and recreates the tree";
    case step_kind::restore: return "the servers take a snapshot, and return to it after " + span;
    case step_kind::fail_login:
      return fmt::format("logins are {} for {}", one.count == 0 ? "interrupted" : "rejected", span);
    case step_kind::drop_replies: return "no replies for " + span;
    case step_kind::throttle: return fmt::format("throttle a request after {} others", one.count);
    case step_kind::age_versions: return fmt::format("versions jump to {} writes before -1", one.count);
    case step_kind::rewrite: return "rewrite the znode of the grant";
    case step_kind::quota: return fmt::format("a hard quota has room for {} more znodes for {}", one.count, span);
    case step_kind::load:
      return one.count == 0 ? "load a cache" : one.count == 1 ? "read a whole tree" : "write a lot of data";
    case step_kind::slow_handshakes:
      return fmt::format("reconnect, while handshakes take {} s for {}", in_seconds(one.offset), span);
    case step_kind::dns_outage:
      return fmt::format("reconnect, while lookups take {} s and fail from server {} on for {}", in_seconds(one.offset),
                         one.count, span);
    case step_kind::move_server:
      return fmt::format("reconnect, after another ensemble has got the address of server {}; DNS is stale for {}",
                         one.count, span);
    case step_kind::stall_follower: {
      constexpr std::array ways = {"cannot send to the leader", "does not hear the leader", "has a stalled link",
                                   "is paused"};
      return fmt::format("its server {} for {}", ways.at(one.count % ways.size()), span);
    }
    case step_kind::hold_write:
      return fmt::format("hold a write after {} others in a stalled server, within {}", one.count, span);
    case step_kind::host_clock: return fmt::format("the wall clock steps by {} s for {}", in_seconds(one.offset), span);
    case step_kind::server_clock:
      return fmt::format("the wall clock of {} steps by {} s for {}", server_name(one.whom), in_seconds(one.offset),
                         span);
  }
  return {};
}

bool shared(const history_entry& began) { return began.value == static_cast<std::int64_t>(grant_mode::shared); }

std::string describe(const history_entry& one, const exploration_schedule& of) {
  using kind = history_entry::kind;
  const auto step_of = [&] { return of.steps.at(static_cast<std::size_t>(one.number)); };
  const auto code = [&] { return to_string(static_cast<errc>(one.value)); };
  switch (one.what) {
    case kind::step: return "* " + (one.word.empty() ? describe(step_of()) : std::string(one.word));
    case kind::over: return fmt::format("* over: {}", to_string(step_of().kind));
    case kind::calm: return "* no more faults";
    case kind::session: return fmt::format("session {}", to_string(static_cast<session_state>(one.number)));
    case kind::began: return fmt::format("{}acquisition {} begins", shared(one) ? "shared " : "", one.number);
    case kind::acquired: return fmt::format("acquisition {} succeeds, token {}", one.number, one.value);
    case kind::refused: return fmt::format("acquisition {} fails: {}", one.number, code());
    case kind::released: return fmt::format("releases, token {}", one.value);
    case kind::ended: return fmt::format("no longer holds, token {}", one.value);
    case kind::wrote: return fmt::format("write {} sent, token {}", one.number, one.value);
    case kind::write_done: return fmt::format("write {}: {}", one.number, code());
    case kind::observed: return one.value == 0 ? "sees no holder" : fmt::format("sees a holder, token {}", one.value);
    case kind::overlap: return fmt::format("{} holders at the same time", one.number);
    case kind::violated: return "VIOLATED";
    case kind::asked: return fmt::format("{} {} begins", one.word, one.number);
    case kind::answered: return fmt::format("{} {}: {}", one.word, one.number, code());
  }
  return {};
}

std::string timeline(const exploration_run& of) {
  std::string text = fmt::format(
      "seed {}, {} the assumptions, {} contenders, {} server{}, session timeout {} s\n", of.schedule.world.seed,
      of.schedule.where == regime::inside ? "inside" : "outside", of.schedule.contenders, of.schedule.world.servers,
      of.schedule.world.servers == 1 ? "" : "s", std::chrono::duration<double>(of.schedule.session_timeout).count());
  if (const auto profile = of.schedule.world.compatibility; profile != server_compatibility::apache_3_8) {
    text += fmt::format("the servers have the profile {}\n", to_string(profile));
  }
  for (std::size_t i = 0; i < of.schedule.clock_rates.size(); ++i) {
    text += fmt::format("{}'s clock goes {:.4f} times as fast\n", name_of(i), of.schedule.clock_rates[i]);
  }
  if (const auto id = of.schedule.world.first_server_id; id != 1) text += fmt::format("server 0 has myid {}\n", id);
  if (const auto first = of.schedule.world.first_sequence; first != 0) {
    text += fmt::format("sequence counters start at {}\n", first);
  }
  if (const auto bandwidth = of.schedule.world.bytes_per_second; bandwidth != 0) {
    text += fmt::format("a connection carries {} bytes per second, and a message takes up to {} s\n", bandwidth,
                        in_seconds(of.schedule.world.most_latency));
  }
  if (const auto& world = of.schedule.world; world.observers != 0) {
    text += fmt::format("the servers from {} on observe {}\n", world.servers - world.observers,
                        world.observer_masters ? "a follower" : "the leader");
  }
  if (of.schedule.world.load_balancer) text += "the contenders connect through a load balancer\n";
  if (!of.schedule.world.super_user.empty()) text += "the contenders are super users\n";
  for (std::size_t i = 0; i < of.schedule.longest_sessions.size(); ++i) {
    text += fmt::format("server {} has maxSessionTimeout {} s\n", i, in_seconds(of.schedule.longest_sessions[i]));
  }
  for (const auto& one : of.history) {
    text += fmt::format("{:>12} s  {:1}  {}", in_seconds(one.at), name_of(one.whom), describe(one, of.schedule));
    if (one.what == history_entry::kind::violated && of.violated) {
      text += fmt::format(": {}: {}", of.violated->invariant, of.violated->text);
    }
    text += '\n';
  }
  return text;
}

}  // namespace zkr::testing
