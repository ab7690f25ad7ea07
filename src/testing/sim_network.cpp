#include "testing/sim_network.hpp"

#include <algorithm>
#include <utility>

#include "wire/frame.hpp"
#include "wire/writer.hpp"

namespace zkr::testing {
namespace {

std::string host_name_of(std::size_t server) { return "zk" + std::to_string(server); }

}  // namespace

sim_names::sim_names(sim_world& world, std::size_t servers, std::function<void()> has_output)
    : world_(world), other_ensemble_(world, std::move(has_output)), closed_port_(world, [] {}) {
  // The other ensemble has different session IDs and a higher zxid. With a lower zxid, it would turn our clients away.
  constexpr std::int64_t other_server_id = 77;
  const auto own_id = std::exchange(world.rules.first_server_id, other_server_id);
  other_ensemble_.restart_empty();
  world.rules.first_server_id = own_id;
  other_ensemble_.serving().begin_epoch(std::int64_t{1000} << 32U);
  closed_port_.kill();
  while (addresses_.size() < servers) addresses_.push_back(new_address());
  publish();
}

std::string sim_names::new_address() { return "127.0.1." + std::to_string(++addresses_used_); }

std::string sim_names::host_list(const std::vector<std::size_t>& servers) {
  std::string all;
  for (const auto one : servers) all.append(all.empty() ? "" : ",").append(host_name_of(one));
  return all;
}

void sim_names::look_up(const std::vector<transport::server_name>& servers,
                        std::function<void(const transport::lookup_progress&)> report) {
  transport::lookup_answers answers;
  for (std::size_t i = 0; i < records_.size(); ++i) {
    const auto name = host_name_of(i);
    if (first_failing && i >= *first_failing) {
      answers.emplace(name, error(errc::io_error, "connect", {}, name + ": the name server has failed"));
    } else {
      answers.emplace(name, std::vector{records_[i]});
    }
  }
  auto progress = transport::progress_of(servers, answers, {.arrange = [](auto&) {}});
  world_.clock.schedule(world_.clock.now() + 2 * world_.latency() + delay,
                        [report = std::move(report), progress = std::move(progress)] { report(progress); });
}

// A server's former address leads to the other ensemble, or to a closed port if the host `from` has never had a session. A
// client without an earlier session could not tell that it has reached the wrong ensemble.
std::size_t sim_names::route(const sim_host& from, const std::string& ip) const {
  const auto found = std::find(addresses_.begin(), addresses_.end(), ip);
  if (found != addresses_.end()) return static_cast<std::size_t>(found - addresses_.begin());
  return addresses_.size() + (from.knows_ensemble ? 0 : 1);
}

void sim_names::move(std::size_t server) { addresses_.at(server) = new_address(); }

bool sim_names::is_foreign(std::int64_t session) const {
  return other_ensemble_.serving().sessions().find(session) != nullptr;
}

namespace {

/// Counts one request. Returns true, and disarms the fault, if the fault applies to this request.
bool is_due(std::optional<std::size_t>& after) {
  if (!after || (*after)-- != 0) return false;
  after.reset();
  return true;
}

/// Counts one request. Returns true if the server throttles it.
bool is_throttled(sim_host& from, wire::opcode type) {
  if (from.to_throttle == 0 || !can_be_throttled(type)) return false;
  const bool is_its_turn = from.throttle_after == 0;
  --(is_its_turn ? from.to_throttle : from.throttle_after);
  return is_its_turn;
}

/// Returns a SASL request with an invalid token.
std::string without_proof(std::string_view request) {
  std::string frame;
  wire::writer to(frame);
  to.int32(header_of(request).xid);
  to.int32(static_cast<std::int32_t>(wire::opcode::sasl));
  to.string("wrong");
  return frame;
}

/// The bytes of the xid, which matches a reply to its request.
std::string_view xid_of(std::string_view frame) { return frame.substr(0, sizeof(std::int32_t)); }

}  // namespace

time_point sim_network::arrival(const std::deque<message>& behind) {
  const auto at = world_.clock.now() + world_.latency();
  return behind.empty() ? at : std::max(at, behind.back().due);
}

sim_network::link sim_network::open(const std::shared_ptr<sim_host>& from, std::size_t server,
                                    std::weak_ptr<sim_peer> to) {
  const auto on = ++last_link_;
  ++from->connections;
  if (!from->detours.empty()) {
    server = from->detours.front();
    from->detours.erase(from->detours.begin());
  }
  links_[on] = {.host = from, .peer = std::move(to), .server = server};
  post(on, &connection::to_server, {});  // the first frame is empty, and stands for the connection request
  return on;
}

void sim_network::send(link on, std::string frame) {
  if (links_.contains(on)) post(on, &connection::to_server, {.frame = std::move(frame)});
}

void sim_network::close(link on) {
  const auto found = links_.find(on);
  if (found == links_.end()) return;
  found->second.closed_by_client = true;
  post(on, &connection::to_server, {.close = true});
}

void sim_network::post(link on, direction way, message what) {
  auto& queue = links_.at(on).*way;
  what.due = arrival(queue);
  if (!what.frame.empty() && queue.empty() && !links_.at(on).greeted) what.due += links_.at(on).host->handshake_delay;
  queue.push_back(std::move(what));
  world_.clock.schedule(queue.back().due, [this, on, way] { arrive(on, way); });
}

bool sim_network::held_back(const connection& on, direction way) const {
  const bool to_server = way == &connection::to_server;
  const bool waits = to_server ? servers_[on.server].server->paused() : on.host->paused;
  if (on.host->cut || waits) return true;
  if (on.host->cuts.size() <= on.server) return false;
  const auto& cut = on.host->cuts[on.server];
  return to_server ? cut.to_server : cut.to_client;
}

// Delivers all due messages in one direction of a link. Each message has its own timer, but several can be due at once
// after a partition.
void sim_network::arrive(link on, direction way) {
  for (;;) {
    const auto found = links_.find(on);
    if (found == links_.end()) return;
    auto& to = found->second;
    if ((to.*way).empty() || (to.*way).front().due > world_.clock.now() || held_back(to, way)) return;
    const auto what = std::move((to.*way).front());
    (to.*way).pop_front();
    if (way == &connection::to_server) {
      at_server(on, to, what);
    } else {
      at_client(on, to, what);
    }
  }
}

void sim_network::accept(link on, connection& way) {
  auto& at = servers_[way.server];
  const bool refused = way.server < way.host->cuts.size() && way.host->cuts[way.server].refused;
  if (!at.server->running() || refused) return post(on, &connection::to_client, {.close = true});
  way.at_server = at.server->serving().open({}, world_.instant_now());
  at.links[way.at_server] = on;
  post(on, &connection::to_client, {});
}

void sim_network::at_server(link on, connection& way, const message& what) {
  auto& at = servers_[way.server];
  if (what.close) {
    const auto server = way.server;
    if (way.at_server != 0) {
      at.links.erase(way.at_server);
      at.server->forget(way.at_server);
    }
    links_.erase(on);
    return collect(server);
  }
  if (way.at_server == 0) {
    if (what.frame.empty()) accept(on, way);
    return;  // any other frame was sent to a connection that the server has already closed
  }
  bool breaks = false;
  for (const auto& weak : way.host->taps) {
    if (const auto tap = weak.lock()) breaks = (*tap)(way.server, what.frame, !way.greeted) || breaks;
  }
  if (std::exchange(way.greeted, true)) {
    deliver_request(way, what.frame);
  } else {
    at.server->receive(way.at_server, what.frame, errc::ok);
  }
  if (breaks) at.server->serving().close(way.at_server);
  collect(way.server);
}

void sim_network::deliver_request(connection& way, const std::string& frame) {
  auto& server = *servers_[way.server].server;
  auto& from = *way.host;
  const auto type = header_of(frame).type;
  const auto login = type == wire::opcode::sasl ? from.logins : login_failure::none;
  if (login == login_failure::interrupted || is_due(from.lose_request_after)) {
    return server.serving().close(way.at_server);
  }
  if (is_due(from.lose_reply_after)) way.lost_xid = xid_of(frame);
  if (login == login_failure::rejected) return server.receive(way.at_server, without_proof(frame), errc::ok);
  server.receive(way.at_server, frame, is_throttled(from, type) ? from.rejection : errc::ok);
}

void sim_network::at_client(link on, connection& way, const message& what) {
  const auto peer = way.peer.lock();
  const bool silent = way.closed_by_client || way.host->dead || !peer;
  if (what.close) links_.erase(on);
  if (silent) return;
  if (what.close) {
    peer->on_close();
  } else if (what.frame.empty()) {
    peer->on_open();
  } else if (way.host->deaf || way.has_gap) {
    way.has_gap = true;
  } else {
    peer->on_frame(what.frame);
  }
}

void sim_network::collect(std::size_t server) {
  auto& [from, links] = servers_[server];
  auto& speaker = from->serving();
  std::vector<backend::connection_id> ready;
  speaker.take_ready(ready);
  for (const auto id : ready) {
    const auto known = links.find(id);
    if (known == links.end()) continue;
    const auto on = known->second;
    auto& way = links_.at(on);
    auto& output = speaker.output(id);
    std::string_view rest = output;
    // A server may send longer frames than it accepts.
    for (auto next = wire::split_frame(rest, output.size()); next.status == wire::frame_status::complete;
         next = wire::split_frame(rest, output.size())) {
      if (way.lost_xid && xid_of(next.frame) == *way.lost_xid) {
        speaker.close(id);
        break;
      }
      post(on, &connection::to_client, {.frame = std::string(next.frame)});
      rest.remove_prefix(next.consumed);
    }
    output.clear();
    if (speaker.is_closing(id)) {
      links.erase(known);
      from->forget(id);
      way.at_server = 0;
      post(on, &connection::to_client, {.close = true});
    }
  }
}

void sim_network::drop(const sim_host& whose) {
  for (auto& [on, way] : links_) {
    if (way.host.get() == &whose && way.at_server != 0) servers_[way.server].server->serving().close(way.at_server);
  }
  for (std::size_t i = 0; i < servers_.size(); ++i) collect(i);
}

void sim_network::arrive_all(const std::vector<link>& which) {
  for (const auto on : which) {
    arrive(on, &connection::to_server);
    arrive(on, &connection::to_client);
  }
}

void sim_network::healed(const sim_host& whose) {
  std::vector<link> all;
  for (const auto& [on, way] : links_) {
    if (way.host.get() == &whose) all.push_back(on);
  }
  arrive_all(all);
}

void sim_network::resumed(std::size_t server) {
  std::vector<link> all;
  for (const auto& [on, way] : links_) {
    if (way.server == server) all.push_back(on);
  }
  arrive_all(all);
}

void sim_network::expire(const sim_host& whose) {
  std::vector<std::pair<std::size_t, backend::session_id>> sessions;
  for (const auto& [on, way] : links_) {
    if (way.host.get() != &whose || way.at_server == 0) continue;
    const auto& at_server = servers_[way.server].server->serving().connections().at(way.at_server);
    if (at_server.session != nullptr) sessions.emplace_back(way.server, at_server.last_session);
  }
  for (const auto& [server, one] : sessions) {
    servers_[server].server->expire(one);
    collect(server);
  }
}

std::optional<std::size_t> sim_network::server_of(const sim_host& whom) const {
  for (auto at = links_.rbegin(); at != links_.rend(); ++at) {
    const auto& way = at->second;
    if (way.host.get() == &whom && way.at_server != 0 && !way.closed_by_client) return way.server;
  }
  return std::nullopt;
}

void sim_network::forget_all(std::size_t server) {
  servers_[server].links.clear();
  for (auto& [on, way] : links_) {
    if (way.server != server) continue;
    way.at_server = 0;
    way.to_server.clear();
    if (!way.closed_by_client) post(on, &connection::to_client, {.close = true});
  }
}

}  // namespace zkr::testing
