#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace zkr::wire {

/// The default of jute.maxbuffer (0xfffff): the longest frame that servers and clients accept, excluding
/// the length prefix.
inline constexpr std::size_t max_frame_bytes = 1'048'575;
inline constexpr std::size_t frame_length_bytes = 4;

enum class frame_status {
  complete,
  need_more,
  bad_length,  ///< Negative or over the limit. The rest of the stream cannot be parsed.
};

struct frame_split {
  frame_status status = frame_status::need_more;
  std::string_view frame;    ///< The payload, if the frame is complete.
  std::size_t consumed = 0;  ///< The frame's size in the input, including the length prefix.
  std::size_t wanted = 0;    ///< For need_more: the size of the whole frame, or 4 while that is unknown.
};

/// Looks for one frame at the start of the received bytes.
[[nodiscard]] frame_split split_frame(std::string_view received, std::size_t limit = max_frame_bytes) noexcept;

}  // namespace zkr::wire
