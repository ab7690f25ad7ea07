#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

namespace zkr::detail {

/// Builds the error text for a write whose connection was lost. A server closes the connection without a reply if a request
/// exceeds its jute.maxbuffer, and some servers do so if they lack the request's type. A network fault looks the same, so
/// the text names these causes only as possibilities.
class loss_advice {
 public:
  void connected() noexcept { largest_sent_ = 0; }
  void sent(std::size_t bytes) noexcept { largest_sent_ = std::max(largest_sent_, bytes); }
  void answered(std::size_t bytes) noexcept { accepted_ = std::max(accepted_, bytes); }

  /// Returns the detail of the error, which may be empty.
  /// @param doubtful_type  The name of the request's type if the server may lack it, and otherwise empty.
  [[nodiscard]] std::string explain(std::size_t bytes, std::string_view doubtful_type) const {
    const std::string lost = "the connection was lost; if that happens every time, the request ";
    if (bytes > accepted_) {
      return lost + "of about " + std::to_string(bytes) +
             " bytes exceeds the server's jute.maxbuffer; raise that limit, or write less and set max_request_bytes to "
             "it";
    }
    if (doubtful_type.empty() || largest_sent_ > accepted_) return {};  // Another request may have been too large.
    auto text = lost + std::string(doubtful_type) + " is unsupported by this server";
    if (bytes > small_bytes) text += ", or its " + std::to_string(bytes) + " bytes exceed the server's jute.maxbuffer";
    return text;
  }

 private:
  /// The error text never calls a request of up to this size too large, because jute.maxbuffer is hardly ever that low.
  static constexpr std::size_t small_bytes = 4096;

  std::size_t largest_sent_ = 0;  // on this connection
  // The largest request size that servers are known to accept. It starts at the smallest supported jute.maxbuffer.
  std::size_t accepted_ = std::size_t{256} << 10U;
};

}  // namespace zkr::detail
