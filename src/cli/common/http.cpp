#include "cli/common/http.hpp"

#include <nlohmann/json.hpp>

#include "cli/common/module.hpp"
#include "cli/common/text.hpp"

namespace zkr::cli {

// The HTTP server is in a module, so that only a process with an HTTP port loads libmicrohttpd and its TLS library.
result<std::unique_ptr<http_server>> open_http(const std::string& address, int port, const http_handler& answer,
                                               const http_gate& gate) {
  const auto found = find_in_module("zkr_http.so", "zkr_open_http");
  if (!found) return found.error();
  std::unique_ptr<http_server> made(reinterpret_cast<decltype(&zkr_open_http)>(*found)(address, port, answer, gate));
  if (made == nullptr) {
    return error(errc::io_error, "listen", {},
                 "cannot listen on " + address + " port " + std::to_string(port) +
                     "; the port is in use or not permitted, or the address is not local");
  }
  return made;
}

http_answer say(const nlohmann::json& what) {
  return {.body = what.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + "\n"};
}

http_answer refuse(int status, const std::string& why) {
  http_answer made = say({{"error", printable(why)}});
  made.status = status;
  return made;
}

}  // namespace zkr::cli
