#include "server/faults/fault_gate.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

#include "server/faults/fault_rules.hpp"
#include "wire/big_endian.hpp"
#include "wire/codec.hpp"

namespace zkr::backend {
namespace {

fault_point point_of(wire::opcode type) noexcept {
  using wire::opcode;
  switch (type) {
    case opcode::create:
    case opcode::create2:
    case opcode::create_container:
    case opcode::create_ttl: return fault_point::create;
    case opcode::remove: return fault_point::remove;
    case opcode::exists: return fault_point::exists;
    case opcode::get_data: return fault_point::get;
    case opcode::set_data: return fault_point::set;
    case opcode::get_acl: return fault_point::get_acl;
    case opcode::set_acl: return fault_point::set_acl;
    case opcode::get_children:
    case opcode::get_children2: return fault_point::children;
    case opcode::sync: return fault_point::sync;
    case opcode::multi: return fault_point::multi;
    case opcode::multi_read: return fault_point::multi_read;
    case opcode::ping: return fault_point::ping;
    case opcode::auth: return fault_point::auth;
    case opcode::set_watches:
    case opcode::set_watches2: return fault_point::set_watches;
    case opcode::add_watch: return fault_point::add_watch;
    case opcode::check_watches:
    case opcode::remove_watches: return fault_point::remove_watches;
    case opcode::close_session: return fault_point::close_session;
    default: return fault_point::any_request;
  }
}

struct path_collector {
  std::vector<std::string_view>& into;

  void operator()(const wire::multi_request& of) const { all(of.operations); }
  void operator()(const wire::multi_read_request& of) const { all(of.operations); }
  void operator()(const wire::set_watches_request& of) const {
    for (const auto* list : {&of.data, &of.exist, &of.child, &of.persistent, &of.recursive}) {
      into.insert(into.end(), list->begin(), list->end());
    }
  }
  template <typename Request>
  void operator()(const Request& of) const {
    if constexpr (requires { of.path; }) into.push_back(of.path);
  }

 private:
  template <typename Operations>
  void all(const Operations& operations) const {
    for (const auto& one : operations) std::visit(*this, one);
  }
};

/// Describes a request for the fault rules. The paths point into `frame`.
fault_subject request_subject(std::string_view frame, std::int64_t session) {
  const wire::decoded_request request = wire::decode_request(frame);
  fault_subject subject{point_of(request.header.type), session};
  if (request.code == errc::ok) std::visit(path_collector{subject.paths}, request.body);
  return subject;
}

fault_subject handshake_subject(std::string_view frame) {
  const std::optional<wire::connect_request> asked = wire::decode_connect_request(frame);
  if (!asked || asked->session_id == 0) return {fault_point::new_session};
  return {fault_point::resumed_session, asked->session_id};
}

}  // namespace

std::size_t output_hold::open(std::size_t size, time_point now) {
  while (!holds_.empty() && holds_.front().second <= now) holds_.pop_front();
  return holds_.empty() ? size : std::min(size, holds_.front().first);
}

void output_hold::taken(std::size_t bytes) {
  for (auto& [from, until] : holds_) from -= std::min(from, bytes);
}

bool fault_gate::refuses_connection() {
  if (rules_ == nullptr || !rules_->active()) return false;
  const auto what = rules_->match({fault_point::connection});
  if (what) rules_->done(what->id);
  return what.has_value();
}

fault_gate::outcome fault_gate::receive(connection_id from, connection_faults& state, std::string_view frame,
                                        instant at) {
  if (!cut_off_.empty() && is_cut_off(from, frame)) state.deaf = true;
  if (state.deaf) return outcome::taken;
  if (state.held(at.now)) return outcome::held;
  if (std::exchange(state.input_held_until, std::nullopt)) return pass(from, frame, at);
  if (rules_ == nullptr || !rules_->active()) return pass(from, frame, at);
  if (server_.is_closing(from)) return outcome::closing;
  const std::optional<fault_rules::decision> what = judge(from, frame);
  if (!what) return pass(from, frame, at);
  const outcome result = carry_out(*what, from, state, frame, at);
  rules_->done(what->id);
  return result;
}

bool fault_gate::is_cut_off(connection_id from, std::string_view frame) {
  std::erase_if(cut_off_, [this](session_id one) { return server_.sessions().find(one) == nullptr; });
  return server_.connections().at(from).session == nullptr && cut_off_.contains(handshake_subject(frame).session_id);
}

std::optional<fault_rules::decision> fault_gate::judge(connection_id from, std::string_view frame) {
  const session* of = server_.connections().at(from).session;
  return rules_->match(of == nullptr ? handshake_subject(frame) : request_subject(frame, of->id));
}

fault_gate::outcome fault_gate::carry_out(const fault_rules::decision& what, connection_id from,
                                          connection_faults& state, std::string_view frame, instant at) {
  const session* of = server_.connections().at(from).session;
  const bool handshake = of == nullptr;
  const std::size_t start = server_.output(from).size();
  const time_point later = at.now + what.delay;
  switch (what.action) {
    case fault_action::drop_request: state.deaf = handshake; return outcome::taken;
    case fault_action::drop_reply: {
      const outcome result = pass(from, frame, at);
      drop_reply(start, from, handshake);
      return result;
    }
    case fault_action::delay_request: state.input_held_until = state.wake_at = later; return outcome::held;
    case fault_action::delay_reply: {
      const outcome result = pass(from, frame, at);
      state.output.add(reply_behind(start, from, handshake), later);
      state.wake_at = later;
      return result;
    }
    case fault_action::close_before: return close(from);
    case fault_action::close_after:
      pass(from, frame, at);
      drop_reply(start, from, handshake);
      return close(from);
    case fault_action::expire_session:
      // Expiry also closes the session's connection, which may be `from`. If the frame is a handshake, pass() then gives it
      // the usual reply for an expired session.
      server_.expire(handshake ? handshake_subject(frame).session_id : of->id, at);
      return pass(from, frame, at);
    case fault_action::refuse_session: refuse(from, frame, at); return outcome::closing;
    case fault_action::throttle_request: throttle(from, frame, at); return outcome::taken;
  }
  return pass(from, frame, at);
}

fault_gate::outcome fault_gate::pass(connection_id from, std::string_view frame, instant at) {
  return server_.receive(from, frame, at) ? outcome::taken : outcome::closing;
}

fault_gate::outcome fault_gate::close(connection_id which) {
  server_.close(which);
  return outcome::closing;
}

// Returns the offset of a request's reply in the connection's output, or the end of the output if there is no reply.
// `start` is the output's size before the request. Watch events that the request has caused come before the reply, and are
// skipped.
std::size_t fault_gate::reply_behind(std::size_t start, connection_id of, bool handshake) {
  const std::string& output = server_.output(of);
  std::size_t at = std::min(start, output.size());
  while (!handshake && at < output.size()) {
    if (static_cast<std::int32_t>(wire::load_big_endian<std::uint32_t>(&output[at + wire::frame_length_bytes])) !=
        wire::xid_notification) {
      break;
    }
    at += wire::frame_length_bytes + wire::load_big_endian<std::uint32_t>(&output[at]);
  }
  return at;
}

void fault_gate::drop_reply(std::size_t start, connection_id of, bool handshake) {
  std::string& output = server_.output(of);
  const std::size_t at = reply_behind(start, of, handshake);
  if (at == output.size()) return;
  output.erase(at, wire::frame_length_bytes + wire::load_big_endian<std::uint32_t>(&output[at]));
}

// Rejects a handshake by passing it on with an empty password. The processor answers a wrong password as it answers an
// expired session, but leaves the session alive.
void fault_gate::refuse(connection_id from, std::string_view handshake, instant at) {
  std::optional<wire::connect_request> asked = wire::decode_connect_request(handshake);
  if (asked) asked->password = {};
  std::string changed;
  if (asked) wire::append_connect_request_frame(changed, *asked);
  pass(from, asked ? std::string_view(changed).substr(wire::frame_length_bytes) : handshake, at);
}

// A throttled request still keeps the session alive.
void fault_gate::throttle(connection_id from, std::string_view request, instant at) {
  const session* const of = server_.connections().at(from).session;
  server_.touch(of->id, of->timeout, at);
  wire::reader body(request);
  std::string reply;
  wire::append_reply_frame(reply, {wire::read_request_header(body).xid, server_.state().last_zxid(), errc::throttled},
                           wire::empty_reply{});
  server_.answer(from, reply);
}

}  // namespace zkr::backend
