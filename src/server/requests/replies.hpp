#pragma once

#include "server/requests/processor.hpp"

namespace zkr::backend {

/// Writes a reply straight into its connection's output. The constructor writes the header, and the destructor fills in
/// the frame length. The reply carries the last zxid, which for a write is the write's own.
class processor::reply_frame {
 public:
  reply_frame(processor& server, const call& of, errc code = errc::ok)
      : reply_frame(server, of, of.header.xid, code, of.from.sees->state.last_zxid()) {}
  reply_frame(processor& server, const call& of, std::int32_t xid, errc code, std::int64_t zxid)
      : server_(server), to_(of.from), body_(of.from.output), start_(body_.begin_frame()) {
    wire::write(body_, wire::reply_header{xid, zxid, code});
    to_.last_zxid = zxid;
    to_.last_response_ms = of.at.wall_ms;
  }
  reply_frame(const reply_frame&) = delete;
  reply_frame& operator=(const reply_frame&) = delete;
  ~reply_frame() {
    body_.end_frame(start_);
    ++to_.sent;
    ++server_.statistics_.sent;
    server_.make_ready(to_);
  }

  [[nodiscard]] wire::writer& body() noexcept { return body_; }

 private:
  processor& server_;
  connection& to_;
  wire::writer body_;
  std::size_t start_;
};

/// Appends watch events to the outputs of the watching connections.
///
/// A client gets an event only if it may read the znode, or the parent for a change of children (CVE-2024-23944). A
/// one-shot watch is consumed even if its event is withheld.
class processor::event_sender final : public change_sink {
 public:
  event_sender(processor& server, member_view& seen, std::int64_t zxid) : server_(server), seen_(seen), zxid_(zxid) {}

  void created(std::string_view path, acl_id acl, std::string_view parent, acl_id parent_acl) override;
  void removed(std::string_view path, acl_id acl, std::string_view parent, acl_id parent_acl) override;
  void data_changed(std::string_view path, acl_id acl) override;

 private:
  void tell(const watch_table::receivers& who, wire::event_type type, std::string_view path, acl_id acl);
  void tell_roots(wire::event_type type, std::string_view path);

  processor& server_;
  member_view& seen_;
  std::int64_t zxid_;
};

}  // namespace zkr::backend
