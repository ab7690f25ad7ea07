#pragma once

#include <vector>

#include "beliefs/servers.hpp"
#include "support/eventually.hpp"
#include "wire/codec.hpp"

namespace zkr::testing::beliefs {

/// One connection of a session. It sends only what it is told to, and never pings.
class wire_session {
 public:
  struct resumption {
    duration timeout = very_long;
    std::int64_t last_zxid = 0;
    bool awaits_reply = true;
  };

  /// Starts a session.
  explicit wire_session(role at, duration timeout = very_long);
  /// Resumes a session, and leaves its earlier connection open.
  wire_session(role at, const wire_session& earlier, const resumption& how);
  wire_session(role at, const wire_session& earlier) : wire_session(at, earlier, resumption{}) {}

  /// Whether the server has confirmed the session.
  [[nodiscard]] bool accepted() const noexcept { return accepted_; }
  [[nodiscard]] std::int64_t id() const noexcept { return session_->id; }

  void send(const wire::request& request);
  /// Returns the code of the next reply, or that of a transaction's failed operation. Without a reply, it returns
  /// `connection_loss` or `timed_out`.
  errc receive(duration limit = patience());
  errc call(const wire::request& request);
  /// Returns true if the next frame is a watch event. No reply may be outstanding.
  bool await_event();
  /// Returns the metadata of a znode as the connected server has it, or zeros.
  stat_t stat(std::string_view path);

  /// The zxid of the last reply.
  [[nodiscard]] std::int64_t zxid() const noexcept { return zxid_; }
  /// The watch events that have come before the last reply.
  [[nodiscard]] const std::vector<wire::event_type>& events() const noexcept { return events_; }
  [[nodiscard]] static duration patience() { return std::chrono::seconds(20) * time_factor(); }

 private:
  struct session {
    std::int64_t id = 0;
    std::string password = std::string(16, '\0');
    std::vector<wire::opcode> requests = {};  ///< By xid, which must not repeat in a session.
  };

  void greet(const resumption& how);

  std::unique_ptr<channel> channel_;
  std::shared_ptr<session> session_;
  bool accepted_ = false;
  std::int64_t zxid_ = 0;
  stat_t stat_;
  std::vector<wire::event_type> events_;
};

}  // namespace zkr::testing::beliefs
