#pragma once

#include <optional>
#include <utility>

#include "client/calls/call.hpp"
#include "zkrecipes/operations.hpp"

namespace zkr::detail {

/// A call with a result of type T. `Encode` builds the request from the call, and `Decode` builds the result from the
/// reply.
template <typename T, typename Encode, typename Decode>
class typed_call : public call {
 public:
  typed_call(Encode encode, Decode decode, handler<T> done)
      : encode_(std::move(encode)), decode_(std::move(decode)), done_(std::move(done)) {}

  [[nodiscard]] wire::request encode() const override { return encode_(static_cast<const call&>(*this)); }
  void succeed(const wire::reply& body) override {
    if constexpr (std::is_void_v<T>) {
      outcome_.emplace();
    } else {
      try {
        outcome_.emplace(decode_(body));
      } catch (const std::bad_variant_access&) {  // The transport has passed a reply of the wrong type.
        outcome_.emplace(error(errc::marshalling_error, name, path));
      }
    }
  }
  void fail(error why) override { outcome_.emplace(std::move(why)); }
  void deliver() override {
    // Destroy the handler now, so that its captures do not live until the last reference to the call is gone.
    auto done = std::move(done_);
    if (done) done(*std::move(outcome_));
  }

 protected:
  const Encode encode_;
  const Decode decode_;

 private:
  handler<T> done_;
  std::optional<result<T>> outcome_;
};

}  // namespace zkr::detail
