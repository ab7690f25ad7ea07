#include "zkrecipes/testing/simulation.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "client/core/client_core.hpp"
#include "client/holder_names.hpp"
#include "testing/sim_ensemble.hpp"
#include "testing/sim_leader.hpp"
#include "testing/sim_process.hpp"
#include "testing/sim_standalone_server.hpp"

namespace zkr::testing {
namespace {

sim_host& host_of(simulation::process& one) { return static_cast<sim_process&>(one).host(); }

}  // namespace

class simulation::world {
 public:
  explicit world(const simulation_options& options)
      : base{.random = std::mt19937_64(options.seed),
             .rules = {options.tick_time, options.least_latency, options.most_latency, options.compatibility,
                       options.first_server_id, options.first_sequence, options.mixed_versions, options.load_balancer,
                       options.users, options.super_user, options.min_session_timeout, options.max_session_timeout,
                       options.bytes_per_second, options.max_multi_read_ops}},
        late_cancels(options.late_cancels),
        network(base) {
    if (options.servers == 1) {
      lone = std::make_unique<sim_standalone_server>(base, [this] { network.collect(0); });
      network.add(*lone);
      return;
    }
    ensemble = std::make_unique<sim_ensemble>(
        base, sim_ensemble::settings{options.servers, options.sync_limit, options.observers, options.observer_masters},
        [this](std::size_t of) { network.collect(of); });
    for (std::size_t i = 0; i < options.servers; ++i) network.add(ensemble->member(i));
  }

  [[nodiscard]] const sim_server& server(std::size_t which) const {
    return ensemble == nullptr ? static_cast<const sim_server&>(*lone) : ensemble->member(which);
  }
  /// The processor of the most up-to-date server.
  [[nodiscard]] const backend::processor& most_up_to_date() const {
    return ensemble == nullptr ? std::as_const(*lone).serving() : ensemble->most_up_to_date().serving();
  }

  sim_world base;
  const int late_cancels;
  sim_network network;
  std::unique_ptr<sim_standalone_server> lone;  // set if there is one server
  std::unique_ptr<sim_ensemble> ensemble;       // set if there are several
  std::vector<std::unique_ptr<sim_process>> processes;
};

// NOLINTNEXTLINE(performance-unnecessary-value-param): the signature is part of the released interface
simulation::simulation(simulation_options options) : world_(std::make_unique<world>(options)) {}
simulation::~simulation() {
  // Resuming the processes moves their waiting work and handlers to the clock's queue, which is cleared below.
  for (const auto& one : world_->processes) {
    one->block_handlers(false);
    one->resume();
  }
  // Free the pending work and handlers while the network still exists. Their destructors may use the network, and may queue
  // further work and handlers.
  const auto end_clients = [this] {
    bool has_freed = false;
    for (const auto& known : detail::weak_list(world_->base.clients)) {
      if (const auto core = known.lock()) has_freed |= core->end_with_simulation();
    }
    return has_freed;
  };
  (void)end_clients();
  do {
    world_->base.clock.drop_all();
  } while (end_clients());
}

simulation::process& simulation::add_process() {
  auto& in = *world_;
  in.processes.push_back(std::make_unique<sim_process>(in.base, in.network, server_count(), in.late_cancels));
  return *world_->processes.back();
}

time_point simulation::now() const noexcept { return world_->base.clock.now(); }

void simulation::run_for(duration span) { world_->base.clock.run_for(span); }

bool simulation::run_until(const std::function<bool()>& condition, duration limit) {
  const auto end = deadline_after(now(), limit);
  while (!condition()) {
    if (world_->base.clock.run_one(end)) continue;
    if (end != no_deadline) world_->base.clock.run_until(end);  // no event is due in the remaining time
    return false;
  }
  return true;
}

// ---- wall clocks ----------------------------------------------------------------------------------------------------

std::chrono::sys_time<std::chrono::milliseconds> simulation::wall_time() const noexcept {
  return std::chrono::sys_time<std::chrono::milliseconds>(
      std::chrono::milliseconds(world_->base.instant_now().wall_ms));
}

void simulation::step_clock(process& whom, duration by) { host_of(whom).wall_offset += by; }

void simulation::step_server_clock(std::size_t server, duration by) { world_->base.wall_offsets[server] += by; }

// ---- servers --------------------------------------------------------------------------------------------------------

std::size_t simulation::server_count() const noexcept {
  return world_->ensemble == nullptr ? 1 : world_->ensemble->size();
}

void simulation::kill_server(std::size_t server) {
  if (world_->ensemble != nullptr) {
    world_->ensemble->member(server).kill();
  } else {
    world_->lone->kill();
    world_->network.collect(server);
  }
  world_->network.resumed(server);  // messages that waited during a pause now reach a dead server
}

void simulation::start_server(std::size_t server) {
  if (world_->ensemble != nullptr) return world_->ensemble->member(server).start();
  world_->lone->start();
}

void simulation::pause_server(std::size_t server) {
  if (world_->ensemble != nullptr) return world_->ensemble->member(server).pause();
  world_->lone->pause();
}

void simulation::resume_server(std::size_t server) {
  if (world_->ensemble != nullptr) {
    world_->ensemble->member(server).resume();
  } else {
    world_->lone->resume();
  }
  world_->network.resumed(server);
}

std::size_t simulation::take_snapshot() {
  return world_->ensemble == nullptr ? world_->lone->take_snapshot() : world_->ensemble->take_snapshot();
}

void simulation::restore_snapshot(std::size_t snapshot) {
  std::vector<std::size_t> running;
  for (std::size_t i = 0; i < server_count(); ++i) {
    if (world_->server(i).running()) running.push_back(i);
    kill_server(i);
  }
  if (world_->ensemble != nullptr) {
    world_->ensemble->restore_snapshot(snapshot);
  } else {
    world_->lone->restore_snapshot(snapshot);
  }
  for (const auto one : running) start_server(one);
}

std::optional<std::size_t> simulation::leader() const {
  return world_->ensemble == nullptr ? std::size_t{0} : world_->ensemble->leader();
}

bool simulation::serves(std::size_t server) const {
  return world_->ensemble == nullptr ? world_->lone->running() : world_->ensemble->member(server).serves();
}

void simulation::cut_servers(std::size_t one, std::size_t other, cut_way lost) {
  if (world_->ensemble == nullptr) return;
  if (lost != cut_way::back) world_->ensemble->wires().cut(one, other);
  if (lost != cut_way::there) world_->ensemble->wires().cut(other, one);
}

void simulation::isolate_server(std::size_t server) {
  for (std::size_t other = 0; other < server_count(); ++other) {
    if (other != server) cut_servers(server, other);
  }
}

void simulation::heal_servers() {
  if (world_->ensemble != nullptr) world_->ensemble->wires().heal();
}

void simulation::lag_server(std::size_t server, duration by) {
  if (world_->ensemble != nullptr) world_->ensemble->member(server).lag(by);
}

void simulation::throttle_server(std::size_t server, bool on) {
  if (world_->ensemble != nullptr) world_->ensemble->member(server).throttle(on);
}

void simulation::limit_sessions(std::size_t server, duration longest) {
  if (world_->ensemble != nullptr) world_->ensemble->member(server).limit_sessions(longest);
}

// ---- requests -------------------------------------------------------------------------------------------------------

void simulation::lose_next_reply(process& whom, std::size_t skip) { host_of(whom).lose_reply_after = skip; }
void simulation::lose_next_request(process& whom, std::size_t skip) { host_of(whom).lose_request_after = skip; }
void simulation::throttle_requests(process& whom, std::size_t count, std::size_t skip) {
  host_of(whom).throttle_after = skip;
  host_of(whom).to_throttle = count;
}
void simulation::drop_replies(process& whom, bool on) { host_of(whom).deaf = on; }
void simulation::block_handlers(process& whom, bool on) { static_cast<sim_process&>(whom).block_handlers(on); }
void simulation::fail_logins(process& whom, login_failure how) { host_of(whom).logins = how; }
void simulation::drop_connections(process& whom) { world_->network.drop(host_of(whom)); }
void simulation::expire_sessions(process& whom) { world_->network.expire(host_of(whom)); }
void simulation::restart_server_empty() {
  if (world_->lone == nullptr) return;
  world_->lone->restart_empty();
  world_->network.forget_all(0);
}

std::size_t simulation::expirations() const {
  if (world_->ensemble != nullptr) return world_->ensemble->expirations();
  return world_->lone->serving().statistics().expired_sessions;
}

bool simulation::has_session(std::int64_t id) const { return world_->most_up_to_date().sessions().find(id) != nullptr; }

std::optional<duration> simulation::shortened_timeout(std::int64_t session) const {
  const auto found = world_->base.shortened_sessions.find(session);
  return found == world_->base.shortened_sessions.end() ? std::nullopt : std::optional(found->second);
}

std::vector<std::string> simulation::watches() const {
  std::vector<std::string> all;
  const auto count = [&all](const sim_server& at) {
    const auto& watched = at.serving().watched();
    for (const auto* table : {&watched.data(), &watched.children()}) {
      for (const auto& [path, who] : table->listing()) all.insert(all.end(), who.size(), std::string(path));
    }
  };
  if (world_->lone != nullptr) count(*world_->lone);
  for (std::size_t i = 0; world_->ensemble != nullptr && i < server_count(); ++i) count(world_->ensemble->member(i));
  return all;
}

std::size_t simulation::most_watchers(std::string_view prefix) const {
  std::map<std::string_view, std::size_t> watchers;
  const auto count = [&](const sim_server& at) {
    for (const auto& [path, who] : at.serving().watched().data().listing()) {
      // The znodes that pause an election are left out, because every candidate is meant to watch them.
      if (path.starts_with(prefix) && !detail::belongs_to_pause(path)) watchers[path] += who.size();
    }
  };
  if (world_->lone != nullptr) count(*world_->lone);
  for (std::size_t i = 0; world_->ensemble != nullptr && i < server_count(); ++i) count(world_->ensemble->member(i));
  std::size_t most = 0;
  for (const auto& [path, one] : watchers) most = std::max(most, one);
  return most;
}

bool simulation::set_next_sequence(std::string_view path, std::int32_t number) {
  return world_->lone != nullptr && world_->lone->serving().set_next_sequence(path, number);
}

bool simulation::set_version(std::string_view path, std::int32_t version) {
  if (world_->lone != nullptr) return world_->lone->set_version(path, version);
  const auto leading = leader();
  if (!leading || world_->server(*leading).paused()) return false;
  return world_->ensemble->member(*leading).leadership()->set_version(path, version);
}

std::vector<std::string> simulation::nodes(std::string_view prefix) const {
  return nodes_of(world_->ensemble == nullptr ? 0 : world_->ensemble->most_up_to_date().id(), prefix);
}

std::optional<node> simulation::find(std::string_view path) const {
  const auto* const found = world_->most_up_to_date().state().nodes().find(path);
  if (found == nullptr) return std::nullopt;
  return node{found->data, client_stat(*found)};
}

std::int64_t simulation::last_zxid() const { return world_->most_up_to_date().state().last_zxid(); }

std::vector<std::string> simulation::nodes_of(std::size_t server, std::string_view prefix) const {
  std::vector<std::string> found;
  std::vector<const backend::node*> open{&world_->server(server).serving().state().nodes().root()};
  while (!open.empty()) {
    const auto* at = open.back();
    open.pop_back();
    if (at->path.starts_with(prefix)) found.emplace_back(at->path);
    for (const auto* child = at->first_child; child != nullptr; child = child->next_sibling) open.push_back(child);
  }
  std::sort(found.begin(), found.end());
  return found;
}

}  // namespace zkr::testing
