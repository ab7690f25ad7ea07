#include "testing/sim_standalone_server.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace zkr::testing {
namespace {

void copy_subtree(const backend::database& from, const backend::node& top, backend::database& into) {
  into.restore_node(top.path, backend::node(top), from.acl_of(top));
  for (const auto* child = top.first_child; child != nullptr; child = child->next_sibling) {
    copy_subtree(from, *child, into);
  }
}

/// A database with the same znodes, and without sessions.
backend::database znodes_of(const backend::database& from) {
  backend::database copy(from.last_zxid());
  copy_subtree(from, from.nodes().root(), copy);
  return copy;
}

}  // namespace

sim_standalone_server::sim_standalone_server(sim_world& world, std::function<void()> has_output)
    : world_(world), has_output_(std::move(has_output)) {
  restart_empty();
}

void sim_standalone_server::restart_empty() {
  server_ = std::make_unique<backend::processor>(world_.server_options(), world_.instant_now());
  arm_tick();
}

void sim_standalone_server::receive(backend::connection_id from, const std::string& frame, errc rejection) {
  if (rejection == errc::ok) {
    server_->receive(from, frame, world_.instant_of(0));
  } else if (const auto* const session = server_->connections().at(from).session) {
    server_->touch(session->id, session->timeout, world_.instant_of(0));
    reject_request(*server_, from, header_of(frame).xid, rejection);
  }
  arm_tick();
}

void sim_standalone_server::forget(backend::connection_id which) { server_->disconnect(which); }

void sim_standalone_server::expire(backend::session_id which) {
  server_->expire(which, world_.instant_of(0));
  arm_tick();
}

void sim_standalone_server::kill() {
  running_ = paused_ = false;
  std::vector<backend::connection_id> open;
  for (const auto& [id, one] : server_->connections()) open.push_back(id);
  std::sort(open.begin(), open.end());  // a hash table's order depends on the standard library
  for (const auto one : open) server_->close(one);
  arm_tick();
}

void sim_standalone_server::start() {
  running_ = true;
  for (const auto& [id, timeout] : server_->state().sessions()) {
    server_->touch(id, std::chrono::milliseconds(timeout), world_.instant_of(0));
  }
  arm_tick();
}

void sim_standalone_server::resume() {
  paused_ = false;
  arm_tick();
}

std::size_t sim_standalone_server::take_snapshot() {
  const auto& state = server_->state();
  snapshots_.push_back({znodes_of(state), {state.sessions().begin(), state.sessions().end()}});
  return snapshots_.size() - 1;
}

void sim_standalone_server::restore_snapshot(std::size_t which) {
  const auto& saved = snapshots_.at(which);
  const auto epoch = (std::max(server_->state().last_zxid(), saved.znodes.last_zxid()) >> 32U) + 1;
  server_->restore(znodes_of(saved.znodes), world_.instant_now());
  for (const auto& [id, timeout] : saved.sessions) {
    server_->replay({{.session = id}, backend::create_session_record{timeout}}, {}, 0, world_.instant_of(0));
  }
  server_->begin_epoch(epoch << 32U);
}

bool sim_standalone_server::set_version(std::string_view path, std::int32_t version) {
  const auto change = version_change(*server_, path, version, world_.instant_of(0));
  if (!change || !running_ || paused_) return false;
  server_->replay(*change, {}, 0, world_.instant_of(0));
  has_output_();
  return true;
}

void sim_standalone_server::arm_tick() {
  if (tick_ != 0) world_.clock.cancel(std::exchange(tick_, 0));
  const auto at = server_->next_tick();
  if (!at || !running_ || paused_) return;
  tick_ = world_.clock.schedule(*at, [this] {
    tick_ = 0;
    if (paused_) return;
    server_->tick(world_.instant_of(0));
    arm_tick();
    has_output_();
  });
}

}  // namespace zkr::testing
