#pragma once

#include <mutex>

#include "cli/common/http.hpp"
#include "zkrecipes/client.hpp"
#include "zkrecipes/grant_slot.hpp"

namespace zkr::cli {

struct listen_address {
  std::string host;
  int port = 0;
};

/// Parses HOST:PORT or [IPV6]:PORT.
[[nodiscard]] std::optional<listen_address> parse_listen_address(std::string_view text);

/// Tells load balancers over HTTP whether this process is the leader. The HTTP threads check the leadership and the
/// client directly for each request, so a reply is correct even while the tool's main loop is blocked.
class leader_port {
 public:
  [[nodiscard]] result<void> open(const listen_address& at);
  /// `candidate` must stay valid until the next call. Null means that this process is not a candidate in the election.
  void set_candidate(const client* candidate);
  /// An empty grant means that the process does not lead.
  void set_leadership(const grant& leadership) { leadership_.set(leadership); }

 private:
  [[nodiscard]] http_answer answer(const http_request& request);

  std::mutex mutex_;  ///< Guards `candidate_`. It is never held during I/O.
  const client* candidate_ = nullptr;
  grant_slot leadership_;
  std::unique_ptr<http_server> server_;
};

}  // namespace zkr::cli
