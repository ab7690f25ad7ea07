#pragma once

#include <memory>
#include <new>
#include <utility>

#include "transport/transport.hpp"

namespace zkr::transport {

/// Owns a native_session or a c_session. Timers and callbacks share the session, which can therefore outlive its transport.
template <typename Session>
class session_transport : public transport {
 public:
  explicit session_transport(std::shared_ptr<Session> session) : session_(std::move(session)) {}
  session_transport(const session_transport&) = delete;
  session_transport& operator=(const session_transport&) = delete;
  ~session_transport() override {
    if (session_->is_own_process()) {
      session_->abandon();
    } else {
      // A forked child leaks the session on purpose. The parent shares the session's descriptors, and one of the parent's
      // threads may have held a lock at the time of the fork.
      static_cast<void>(new (std::nothrow) std::shared_ptr<Session>(std::move(session_)));
    }
  }

  [[nodiscard]] capabilities supported_features() const noexcept override { return session_->supported(); }
  result<void> open() override { return session_->open(); }
  errc submit(std::uint64_t id, const wire::request& of, watch_mode watch) override {
    return session_->submit(id, of, watch);
  }
  bool leave_server() override { return session_->leave_server(); }
  [[nodiscard]] dialer current_server() override { return session_->current_server(); }
  [[nodiscard]] std::vector<server_address> addresses() override { return session_->addresses(); }
  result<void> set_servers(const std::string& hosts) override { return session_->set_servers(hosts); }
  void close(unique_function<void()> done) override {
    const auto session = session_;  // `done` may destroy this object.
    session->close(std::move(done));
  }

 private:
  std::shared_ptr<Session> session_;
};

}  // namespace zkr::transport
