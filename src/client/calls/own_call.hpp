#pragma once

#include <memory>
#include <string>
#include <vector>

#include "client/calls/effects.hpp"

namespace zkr::detail {

/// A request that a component of the client core sends for itself. By default it is urgent, and so overtakes the queued calls.
class own_call final : public call {
 public:
  using encoder = unique_function<wire::request(const call& self)>;
  /// The core calls the receiver with the core's lock held.
  using receiver = unique_function<void(own_call& answered)>;

  own_call(std::string_view operation, std::string znode, encoder make_request, receiver then = {});

  [[nodiscard]] wire::request encode() const override { return make_request_(*this); }
  void succeed(const wire::reply& body) override;
  void fail(error why) override { found_ = std::move(why); }
  void deliver() override { then_(*this); }

  [[nodiscard]] errc code() const noexcept { return found_ ? errc::ok : found_.error().code(); }
  /// The data and the stat, as far as the reply has them.
  [[nodiscard]] const result<node>& found() const noexcept { return found_; }
  /// Returns null if the request has failed.
  [[nodiscard]] const stat_t* stat() const noexcept { return found_ ? &found_->stat : nullptr; }
  /// The children of a listing, or the paths of `get_ephemerals`.
  [[nodiscard]] const std::vector<std::string>& names() const noexcept { return names_; }

  /// Handles the failure of a request that the client needs: retries a throttled request, and reports a rejected one to the
  /// observer. Returns true if the server has rejected it.
  bool retry_or_report(effects& out);

 private:
  mutable encoder make_request_;
  receiver then_;
  result<node> found_ = node{};
  std::vector<std::string> names_;
};

/// Returns a request for the stat of a znode. `by` is `exists` or `get_children2`.
[[nodiscard]] std::shared_ptr<own_call> make_stat_call(std::string path, wire::opcode by, own_call::receiver then);

}  // namespace zkr::detail
