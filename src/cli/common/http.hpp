#pragma once

#include <functional>
#include <map>
#include <memory>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>

#include "zkrecipes/result.hpp"

namespace zkr::cli {

struct http_request {
  std::string method;
  std::string path;                               // decoded
  std::map<std::string, std::string> parameters;  // the query parameters; the first value of each name
  std::string authorization;                      // the Authorization header
  std::string address;                            // the client's address
  std::string body;
};

struct http_answer {
  int status = 200;
  std::string type = "application/json";
  std::string body;
  std::map<std::string, std::string> headers = {};
};

/// Called from several threads.
using http_handler = std::function<http_answer(const http_request&)>;
/// Is called before a body of more than 64 KiB is read. Returns nothing to allow that, or else the response to send.
using http_gate = std::function<std::optional<http_answer>(const http_request&)>;

/// Serves requests until it is destroyed. The destructor aborts transfers in progress. Handlers that wait must be
/// stopped before that.
/// A connection carries one request, and is closed after five seconds of silence. Beyond 128 connections, the server
/// closes new ones immediately, so that they cannot use up the file descriptors of the process. Two servers on one port
/// are an error.
///
/// @par Threads  The server runs its own threads.
class http_server {
 public:
  virtual ~http_server() = default;
  [[nodiscard]] virtual int port() const noexcept = 0;

 protected:
  http_server() = default;
  http_server(const http_server&) = default;
  http_server& operator=(const http_server&) = default;
};

/// @param port  0 selects a free port.
/// @param gate  If it is null, bodies of more than 64 KiB are rejected.
/// @par Errors  io_error: the server cannot listen on the address and port. unsupported: the module zkr_http.so, which
///              contains the server, cannot be loaded.
[[nodiscard]] result<std::unique_ptr<http_server>> open_http(const std::string& address, int port,
                                                             const http_handler& answer, const http_gate& gate = {});

[[nodiscard]] http_answer say(const nlohmann::json& what);
/// Returns an error response. `why` is untrusted text, and is escaped.
[[nodiscard]] http_answer refuse(int status, const std::string& why);

}  // namespace zkr::cli

/// The module's only entry point. The caller deletes the result, which is null if the server cannot listen.
extern "C" zkr::cli::http_server* zkr_open_http(const std::string& address, int port,
                                                const zkr::cli::http_handler& answer, const zkr::cli::http_gate& gate);
