#include "beliefs/wire_session.hpp"

namespace zkr::testing::beliefs {
namespace {

errc first_failure(const wire::multi_reply& transaction) {
  for (const auto& one : transaction.results) {
    const auto* const failed = std::get_if<wire::error_result>(&one);
    if (failed != nullptr && failed->code != errc::ok) return failed->code;
  }
  return errc::ok;
}

}  // namespace

wire_session::wire_session(role at, duration timeout)
    : channel_(servers_under_test().connect(at)), session_(std::make_shared<session>()) {
  greet({.timeout = timeout});
}

wire_session::wire_session(role at, const wire_session& earlier, const resumption& how)
    : channel_(servers_under_test().connect(at)), session_(earlier.session_) {
  greet(how);
}

void wire_session::greet(const resumption& how) {
  std::string frame;
  const auto timeout_ms = static_cast<std::int32_t>(how.timeout / std::chrono::milliseconds(1));
  wire::append_connect_request_frame(frame, {0, how.last_zxid, timeout_ms, session_->id, session_->password, false});
  channel_->send(frame);
  if (!how.awaits_reply) return;
  frame = channel_->receive(patience()).value_or("");
  const auto reply = wire::decode_connect_reply(frame);
  if (!reply || reply->session_id == 0) return;
  accepted_ = true;
  session_->id = reply->session_id;
  session_->password = reply->password;
}

void wire_session::send(const wire::request& request) {
  session_->requests.push_back(wire::type_of(request));
  std::string frame;
  wire::append_request_frame(frame, static_cast<std::int32_t>(session_->requests.size()), request);
  channel_->send(frame);
}

errc wire_session::receive(duration limit) {
  const auto frame = channel_->receive(limit);
  if (!frame) return errc::timed_out;
  std::string_view body = *frame;
  const auto header = wire::decode_reply_header(body);
  if (!header) return errc::connection_loss;
  if (header->xid == wire::xid_notification) {
    events_.push_back(wire::decode_event(body).value_or(wire::watcher_event{}).type);
    return receive(limit);
  }
  zxid_ = header->zxid;
  if (header->code != errc::ok || header->xid <= 0) return header->code;
  const auto reply = wire::decode_reply(body, session_->requests.at(static_cast<std::size_t>(header->xid) - 1));
  if (const auto* const found = std::get_if<wire::stat_reply>(&reply.body)) stat_ = found->stat;
  const auto* const transaction = std::get_if<wire::multi_reply>(&reply.body);
  return transaction != nullptr ? first_failure(*transaction) : reply.code;
}

errc wire_session::call(const wire::request& request) {
  send(request);
  return receive();
}

bool wire_session::await_event() {
  const auto frame = channel_->receive(patience()).value_or("");
  std::string_view body = frame;
  const auto header = wire::decode_reply_header(body);
  return header && header->xid == wire::xid_notification;
}

stat_t wire_session::stat(std::string_view path) {
  return call(wire::exists_request{path}) == errc::ok ? stat_ : stat_t{};
}

}  // namespace zkr::testing::beliefs
