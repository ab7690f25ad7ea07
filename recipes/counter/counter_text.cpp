#include "recipes/counter/counter_text.hpp"

#include <limits>

#include "recipes/common/integer_in.hpp"

namespace zkr::recipes {
namespace {

template <typename T>
std::string to_big_endian(T number) {
  std::string bytes(sizeof(T), '\0');
  auto rest = static_cast<std::uint64_t>(number);
  for (auto at = bytes.rbegin(); at != bytes.rend(); ++at) {
    *at = static_cast<char>(rest & 0xFFU);
    rest >>= 8U;
  }
  return bytes;
}

template <typename T>
std::optional<std::int64_t> from_big_endian(std::string_view bytes) {
  if (bytes.size() != sizeof(T)) return std::nullopt;
  std::uint64_t number = 0;
  for (const char byte : bytes) number = (number << 8U) | static_cast<unsigned char>(byte);
  return static_cast<T>(number);
}

/// Whether the bytes could be a decimal number in text form, which means that a client uses the wrong format. A binary int64
/// looks like text only if it exceeds 6 * 10^17, and fewer than one value in 10^9 does. The test would not work for an int32,
/// because a counter can reach 808,464,432, whose bytes are "0000".
bool looks_decimal(std::string_view bytes) {
  return bytes.find_first_not_of("0123456789+-. \t\r\n") == std::string_view::npos;
}

}  // namespace

std::optional<std::string> to_node_data(std::int64_t number, counter_format format) {
  switch (format) {
    case counter_format::int64: {
      auto bytes = to_big_endian(number);
      if (looks_decimal(bytes)) return std::nullopt;  // No client of this library could read it again.
      return bytes;
    }
    case counter_format::int32: {
      using limits = std::numeric_limits<std::int32_t>;
      if (number < limits::min() || number > limits::max()) return std::nullopt;
      return to_big_endian(static_cast<std::int32_t>(number));
    }
    case counter_format::text: return std::to_string(number);
  }
  return std::nullopt;
}

std::optional<std::int64_t> from_node_data(std::string_view data, counter_format format) {
  switch (format) {
    case counter_format::int64: return looks_decimal(data) ? std::nullopt : from_big_endian<std::int64_t>(data);
    case counter_format::int32: return from_big_endian<std::int32_t>(data);
    case counter_format::text: return integer_in<std::int64_t>(data);
  }
  return std::nullopt;
}

std::optional<std::int64_t> sum(std::int64_t a, std::int64_t b) noexcept {
  std::int64_t total = 0;
  if (__builtin_add_overflow(a, b, &total)) return std::nullopt;
  return total;
}

}  // namespace zkr::recipes
