#pragma once

#include <deque>
#include <string>

#include "server/requests/member_view.hpp"

namespace zkr::backend {

/// Imitates a lagging server of an ensemble, for fault injection. It receives every transaction, but applies them
/// only in `catch_up`.
class lagging_member {
 public:
  /// Starts with a copy of the leader's state.
  lagging_member(const database& leader, const profile& behavior);
  lagging_member(const lagging_member&) = delete;
  lagging_member& operator=(const lagging_member&) = delete;

  void append(const transaction& what);
  /// Applies all appended transactions. `changes_of(zxid)` returns the sink for each transaction's changes.
  template <typename ChangesOf>
  void catch_up(ChangesOf changes_of) {
    for (; !missed_.empty(); missed_.pop_front()) {
      const transaction what = decoded(missed_.front());
      auto changes = changes_of(what.header.zxid);
      state_.apply(what, changes);
    }
  }

  [[nodiscard]] member_view& seen() noexcept { return seen_; }
  [[nodiscard]] const watches& watched() const noexcept { return watched_; }

 private:
  [[nodiscard]] static transaction decoded(const std::string& payload);

  database state_;
  watches watched_;
  member_view seen_{state_, watched_};
  std::deque<std::string> missed_;  ///< Transactions in log encoding, because a decoded one does not own its data.
};

}  // namespace zkr::backend
