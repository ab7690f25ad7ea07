#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>
#include <vector>

#include "transport/resolver.hpp"
#include "zkrecipes/clock.hpp"

namespace zkr::transport {

/// Collects the servers' replies about one session until a server resumes it. One reply proves little, because an address
/// may now belong to another ensemble. That ensemble calls our sessions expired, and creates sessions that our servers do
/// not know. See docs/design/connecting.md.
class session_vote {
 public:
  /// Makes connection attempts skip `creator` until the time `until`. No other server has confirmed the session it created.
  void avoid(const server_address& creator, time_point until) {
    avoided_ = creator;
    avoided_until_ = until;
  }
  [[nodiscard]] const std::optional<server_address>& avoided() const noexcept { return avoided_; }
  /// Records that no majority has called the session expired yet. After three rounds of attempts, the client stops avoiding
  /// the server that created the session, because a majority may never form. For example, with local sessions and one of
  /// three servers down, only one server can deny the session, and none can confirm it.
  void tied() noexcept {
    constexpr std::size_t most_rounds = 3;
    if (rounds_ >= most_rounds) avoided_until_ = time_point::min();
  }
  [[nodiscard]] bool excludes(const server_address& one, time_point now) const {
    return avoided_ && now < avoided_until_ && may_be_same_server(*avoided_, one);
  }

  /// Records that a server has called the session expired.
  void denied(const server_address& by, time_point now) {
    if (deniers_.empty()) first_denial_ = now;
    if (!is_listed(deniers_, by)) deniers_.push_back(by);
    if (by == deniers_.front()) ++rounds_;
  }
  /// Records that an attempt has failed for any reason.
  void failed(const server_address& at) {
    if (!deniers_.empty() && !is_listed(asked_, at)) asked_.push_back(at);
  }
  [[nodiscard]] const std::vector<server_address>& deniers() const noexcept { return deniers_; }
  [[nodiscard]] time_point first_denial() const noexcept { return first_denial_; }

  /// Whether most of the `current` servers have called the session expired. After the session timeout, one such reply is
  /// enough once all servers have been tried.
  [[nodiscard]] bool shows_expiry(const std::vector<server_address>& current, bool timeout_has_passed) const {
    auto votes = current;
    std::erase_if(votes,
                  [&](const auto& one) { return !is_listed(deniers_, one) || (one.withdrawn && !timeout_has_passed); });
    if (2 * count_servers(votes) > count_servers(current)) return true;
    return timeout_has_passed && !votes.empty() &&
           std::all_of(current.begin(), current.end(), [&](const auto& one) { return is_listed(asked_, one); });
  }

 private:
  std::optional<server_address> avoided_;
  time_point avoided_until_;
  std::vector<server_address> deniers_;
  std::vector<server_address> asked_;  // The servers tried since the first "session expired" reply.
  time_point first_denial_;
  std::size_t rounds_ = 0;  // How often the first server of `deniers_` has replied.
};

}  // namespace zkr::transport
