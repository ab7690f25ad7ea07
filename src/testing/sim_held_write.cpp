#include "testing/sim_held_write.hpp"

#include <algorithm>
#include <utility>

namespace zkr::testing {
namespace {

bool changes_znodes(std::string_view request) {
  wire::reader body(request);
  const auto type = wire::read_request_header(body).type;
  if (type != wire::opcode::multi) return wire::is_transaction(type);
  wire::multi_request asked;
  wire::read(body, asked);
  return std::any_of(asked.operations.begin(), asked.operations.end(),
                     [](const auto& one) { return !std::holds_alternative<wire::check_request>(one); });
}

}  // namespace

sim_ensemble& ensemble_of(simulation::process& one) {
  auto& first = dynamic_cast<sim_member&>(static_cast<sim_process&>(one).network().server(0));
  return dynamic_cast<sim_ensemble&>(first.ensemble());
}

void move_to_server(simulation::process& one, std::size_t server) {
  if (one.server() == server) return;
  auto& process = static_cast<sim_process&>(one);
  process.host().detours = {server};
  process.network().drop(process.host());
}

held_write::held_write(simulation::process& of, held_write_options options)
    : process_(static_cast<sim_process&>(of)),
      ensemble_(ensemble_of(of)),
      options_(std::move(options)),
      tap_(std::make_shared<sim_host::tap>(std::bind_front(&held_write::on_frame, this))) {
  process_.host().taps.push_back(tap_);
}

bool held_write::on_frame(std::size_t server, std::string_view frame, bool is_handshake) {
  if (holds_ && server == stalled_) return options_.steered;
  if (is_handshake || !changes_znodes(frame)) return false;
  if (holds_) {
    if (options_.release_after && (*options_.release_after)-- == 0) release();
    return false;
  }
  const bool forwards = ensemble_.member(server).current_role() == sim_member::role::following;
  if (!forwards || frame.find(options_.containing) == std::string_view::npos || options_.skip-- != 0) return false;
  hold(server);
  return options_.steered;
}

void held_write::hold(std::size_t server) {
  holds_ = true;
  stalled_ = server;
  followed_ = ensemble_.member(server).followed();
  ensemble_.wires().stall(stalled_, followed_);
  if (!options_.steered) return;
  // The leader applies the held write only if the stalled server owns the session. A handshake makes a server the owner, so
  // the client is routed first to the stalled server, and then to a healthy server. If the stalled server is an observer
  // that syncs from a follower, the client is routed to that follower. The leader counts those two servers as one owner.
  process_.host().detours =
      ensemble_.has_master(server) ? std::vector{followed_} : std::vector{server, healthy_server()};
}

// Returns the server at which the client continues, preferably a follower. Unlike the leader, a follower can hold back
// another write, and answers reads even while the stalled server owns the session.
std::size_t held_write::healthy_server() const {
  for (std::size_t i = 0; i < ensemble_.size(); ++i) {
    if (i != followed_ && ensemble_.votes(i) && ensemble_.member(i).serves() && ensemble_.wires().joined(i, followed_))
      return i;
  }
  return followed_;
}

void held_write::release() {
  tap_.reset();
  if (!std::exchange(holds_, false)) return;
  ensemble_.occupy_leader(std::chrono::microseconds(1));
  ensemble_.wires().end_stall(stalled_, followed_);
}

}  // namespace zkr::testing
