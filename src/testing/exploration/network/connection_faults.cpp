#include "testing/exploration/network/connection_faults.hpp"

#include <algorithm>
#include <utility>

#include "testing/exploration/words.hpp"
#include "testing/sim_process.hpp"

namespace zkr::testing {
namespace {

sim_host& machine_of(participant& one) { return static_cast<sim_process&>(one.process()).host(); }

/// Such a client may know only one address, and so cannot tell that another ensemble has taken it over.
bool starts_client_in_dns_outage(const exploration_schedule& schedule) {
  return std::ranges::any_of(schedule.steps, [&](const step& outage) {
    return outage.kind == step_kind::dns_outage && std::ranges::any_of(schedule.steps, [&](const step& one) {
             const auto starts = one.at + one.span;
             return one.kind == step_kind::close && starts >= outage.at && starts <= outage.at + outage.span;
           });
  });
}

}  // namespace

connection_faults::connection_faults(const exploration_schedule& schedule, simulation& world, recorder& into)
    : schedule_(schedule), world_(world), into_(into) {
  for (const auto& one : schedule.steps) {
    if (handles(one.kind) && names_ == nullptr)
      names_ = &static_cast<sim_process&>(world.add_process()).network().use_names();
    if (one.kind == step_kind::slow_handshakes) slowest_handshake_ = std::max(slowest_handshake_, one.offset);
  }
}

bool connection_faults::start(std::size_t place, participant& whom) {
  const auto& one = schedule_.steps[place];
  const auto servers = world_.server_count();
  if (one.kind == step_kind::slow_handshakes) {
    machine_of(whom).handshake_delay = one.offset;
  } else if (one.kind == step_kind::dns_outage) {
    names_->first_failing = one.count;
    names_->delay = one.offset;
    if (one.count == 1 && servers > 1) whom.process().refuse(0, true);
  } else {
    if (servers < 3 || starts_client_in_dns_outage(schedule_)) return false;
    names_->move(one.count % servers);
  }
  check(victims_.emplace(place, victim{&whom}).first->second);
  world_.drop_connections(whom.process());
  return true;
}

void connection_faults::finish(std::size_t place) {
  const auto kind = schedule_.steps[place].kind;
  auto& whom = *victims_.at(place).whom;
  if (kind == step_kind::slow_handshakes) {
    machine_of(whom).handshake_delay = {};
  } else if (kind == step_kind::dns_outage) {
    names_->first_failing.reset();
    names_->delay = {};
    whom.process().refuse(0, false);
  } else {
    names_->publish();
  }
}

void connection_faults::look() {
  for (auto& entry : victims_) check(entry.second);
}

void connection_faults::check(victim& one) {
  auto& whom = *one.whom;
  auto& host = machine_of(whom);
  const auto session = whom.client().session();
  const auto broken = [&](const char* rule, const std::string& how) {
    into_.judge().broken(rule, name_of(whom.number()) + how);
  };
  if (session.state == session_state::closed || session.generation <= 1) host.knows_ensemble = false;
  if (session.state != session_state::closed && session.id != 0) host.knows_ensemble = true;
  if (names_->is_foreign(session.id)) broken("one ensemble", " uses a session of another ensemble");

  const bool is_judged = session.state == session_state::suspended && whom.able() &&
                         !into_.faults.explain_loss(whom.number(), into_.elapsed());
  if (!std::exchange(one.is_judged, is_judged) || !is_judged) {
    one.since = into_.elapsed();
    one.connections = host.connections;
  }
  // T/3 allows for a short cut and one backoff. A single address may be a load balancer, so it gets more attempts.
  const auto longest = 2 * slowest_handshake_ + schedule_.session_timeout / 3;
  const std::size_t further = world_.server_count() == 1 ? 10 : world_.server_count() + 2;
  if (into_.elapsed() > one.since + longest)
    broken("reconnects are bounded", " needed more than " + in_seconds(longest) + " s");
  if (host.connections > one.connections + further) {
    broken("reconnects are bounded", " made more than " + std::to_string(further) + " further attempts");
  }
}

}  // namespace zkr::testing
