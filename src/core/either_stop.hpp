#pragma once

#include <stop_token>

namespace zkr::detail {

/// A stop source that also fires when one of two other tokens does.
class either_stop {
 public:
  explicit either_stop(const std::stop_token& one, const std::stop_token& other = {})
      : one_(one, forward{source_}), other_(other, forward{source_}) {}

  [[nodiscard]] std::stop_token token() const noexcept { return source_.get_token(); }
  void request_stop() const noexcept { forward{source_}(); }

 private:
  struct forward {
    std::stop_source to;
    // Use a copy of the source, because one of its callbacks may destroy this object.
    void operator()() const noexcept { std::stop_source(to).request_stop(); }
  };

  std::stop_source source_;
  std::stop_callback<forward> one_;
  std::stop_callback<forward> other_;
};

}  // namespace zkr::detail
