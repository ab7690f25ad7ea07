#pragma once

/// @file
/// A test fixture with a server that can be restarted.
///
/// See docs/client/testing.md.

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <system_error>
#include <thread>
#include <utility>

#include "zkrecipes/client.hpp"
#include "zkrecipes/server.hpp"

namespace zkr::testing {

/// A fixture that gives each test its own server. Its functions throw if they fail, which fails the test.
///
/// @tparam Test The test framework's base class, such as GoogleTest's `testing::Test`.
template <typename Test>
class server_fixture : public Test {
 public:
  /// Starts the server. Unless `options` name a data directory, the data is kept in a temporary one.
  explicit server_fixture(server_options options = {.tick_time = std::chrono::milliseconds(200)})
      : options_(std::move(options)), server_(start()) {
    options_.port = server_.port();
    options_.tls_port = server_.secure_port();
  }

  /// Returns the server, for example to inject faults.
  [[nodiscard]] zkr::server& zookeeper() noexcept { return server_; }
  /// Returns the server's address, which stays the same across restarts.
  [[nodiscard]] const std::string& hosts() const noexcept { return hosts_; }
  /// Connects a client to the server. The function sets `options.hosts`.
  [[nodiscard]] zkr::client connect(client_options options = {}) const {
    options.hosts = hosts_;
    return zkr::client::connect(std::move(options)).value();
  }
  /// Lets a client's session expire as in production: partitions the client with server::cut_off(), and waits until the
  /// server has expired the session. That takes about one session timeout. The client's locks and leaderships end before
  /// another client can acquire them, and the client then starts a new session. Until it has learned of the expiry, its
  /// calls can fail with `session_lost`.
  void expire_session(const zkr::client& whose) {
    const auto session = whose.session();
    if (!server_.cut_off(session.id))
      zkr::detail::raise(error(errc::invalid_state, "expire_session", {}, "the client has no session on this server"));
    const auto deadline = std::chrono::steady_clock::now() + session.timeout + std::chrono::minutes(1);
    for (auto live = server_.sessions(); std::binary_search(live.begin(), live.end(), session.id);
         live = server_.sessions()) {
      if (std::chrono::steady_clock::now() > deadline)
        zkr::detail::raise(error(errc::timed_out, "expire_session", {}, "the server must not be paused or stopped"));
      std::this_thread::sleep_for(std::chrono::milliseconds(5));
    }
  }
  /// Stops the server if it is running, and starts it again on the same port, with its znodes and sessions.
  void restart_server() {
    server_.stop();
    server_ = start();
  }

 private:
  struct temporary_directory {
    temporary_directory() {
      if (::mkdtemp(path.data()) != nullptr) return;
      zkr::detail::raise(error(errc::io_error, "server_fixture", path, "cannot create the directory"));
    }
    temporary_directory(const temporary_directory&) = delete;
    temporary_directory& operator=(const temporary_directory&) = delete;
    ~temporary_directory() {
      std::error_code ignored;
      std::filesystem::remove_all(path, ignored);
    }
    std::string path = (std::filesystem::temp_directory_path() / "zkr-test-XXXXXX").string();
  };

  [[nodiscard]] zkr::server start() {
    if (options_.data_dir.empty()) options_.data_dir = directory_.path;
    return zkr::server::start(options_).value();
  }

  temporary_directory directory_;
  server_options options_;
  zkr::server server_;
  const std::string hosts_ = server_.connect_string();
};

}  // namespace zkr::testing
