#pragma once

#include <cstdint>
#include <map>

#include "zkrecipes/server.hpp"

namespace zkr::testing {

/// What the server was asked for while something happened, by operation.
class asked_meanwhile {
 public:
  explicit asked_meanwhile(server& of) : of_(of), before_(of.statistics()) {}
  [[nodiscard]] std::int64_t operator()(int code) const { return of(of_.statistics(), code) - of(before_, code); }
  [[nodiscard]] std::int64_t cycle_requests() const {
    std::int64_t all = 0;
    for (const int code : {create, create2, container, remove, exists, read, list}) all += (*this)(code);
    return all;
  }
  /// Events that were sent. The server answers each request with one packet, so this is certain when nothing is under way.
  [[nodiscard]] std::int64_t events() const {
    const auto now = of_.statistics();
    const auto unasked = [](const server_statistics& all) {
      return static_cast<std::int64_t>(all.packets_sent) - static_cast<std::int64_t>(all.packets_received);
    };
    return unasked(now) - unasked(before_);
  }
  static constexpr int create = 1, remove = 2, exists = 3, read = 4, list = 12, create2 = 15, container = 19;

 private:
  static std::int64_t of(const server_statistics& all, int code) {
    const auto found = all.requests.find(code);
    return found == all.requests.end() ? 0 : static_cast<std::int64_t>(found->second);
  }
  server& of_;
  const server_statistics before_;
};

}  // namespace zkr::testing
