#pragma once

// How bench_delay counts the traffic of ZooKeeper's protocol.
//
// Round trips are counted by causality, and not by the clock. Each request has a depth, which is one more than the
// greatest depth that its connection has received. A reply has the depth of its request, and a watch event has that of
// the deepest write so far. The greatest depth is the length of the longest chain of dependent round trips.
#include <algorithm>
#include <array>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

namespace zkr::bench {

/// The totals of all connections, without pings.
struct traffic {
  std::int64_t requests = 0;
  std::int64_t writes = 0;
  std::int64_t bytes = 0;
  std::int64_t start_depth = 0;
  std::int64_t write_depth = 0;
  std::int64_t depth = 0;

  void reset() { *this = {.start_depth = depth, .write_depth = depth, .depth = depth}; }
};

/// Finds the frames in one direction of a connection.
class frame_scanner {
 public:
  /// Calls `found(is_handshake, xid, opcode)` for each frame whose header ends in `bytes`. Only requests have an opcode.
  template <typename Found>
  void scan(std::string_view bytes, Found found) {
    while (!bytes.empty()) {
      const auto part = bytes.substr(0, body_left_ > 0 ? body_left_ : header_bytes - header_.size());
      bytes.remove_prefix(part.size());
      if (body_left_ > 0) {
        body_left_ -= part.size();
      } else if (header_.append(part).size() == header_bytes) {
        body_left_ = std::max(field(0), 8U) - 8;
        found(frames_++ == 0, static_cast<std::int32_t>(field(4)), static_cast<std::int32_t>(field(8)));
        header_.clear();
      }
    }
  }

 private:
  static constexpr std::size_t header_bytes = 12;

  [[nodiscard]] std::uint32_t field(std::size_t at) const {
    std::uint32_t value = 0;
    for (const char byte : header_.substr(at, 4)) value = value << 8U | static_cast<unsigned char>(byte);
    return value;
  }

  std::string header_;
  std::size_t body_left_ = 0;
  std::size_t frames_ = 0;
};

/// Adds the traffic of one connection to the totals.
class connection_meter {
 public:
  void from_client(std::string_view bytes, traffic& all) {
    all.bytes += std::ssize(bytes);
    requests_.scan(bytes, [&](bool is_handshake, std::int32_t xid, std::int32_t opcode) {
      if (!is_handshake && xid == ping_xid) {
        all.bytes -= ping_bytes;
        return;
      }
      const auto depth = std::max(received_depth_, all.start_depth) + 1;
      all.depth = std::max(all.depth, depth);
      unanswered_.push_back(depth);
      if (is_handshake) return;
      ++all.requests;
      if (std::ranges::find(write_opcodes, opcode) == write_opcodes.end()) return;
      ++all.writes;
      all.write_depth = std::max(all.write_depth, depth);
    });
  }

  /// Returns the depth of `bytes`. Pass it to delivered() when the client gets them.
  std::int64_t from_server(std::string_view bytes, traffic& all) {
    all.bytes += std::ssize(bytes);
    std::int64_t depth = 0;
    replies_.scan(bytes, [&](bool is_handshake, std::int32_t xid, std::int32_t) {
      if (!is_handshake && xid == ping_xid) {
        all.bytes -= ping_reply_bytes;
      } else if (!is_handshake && xid == event_xid) {
        depth = std::max(depth, all.write_depth);
      } else if (!unanswered_.empty()) {
        depth = std::max(depth, unanswered_.front());
        unanswered_.pop_front();
      }
    });
    return depth;
  }

  void delivered(std::int64_t depth) { received_depth_ = std::max(received_depth_, depth); }

 private:
  static constexpr std::int32_t event_xid = -1;
  static constexpr std::int32_t ping_xid = -2;
  static constexpr std::int64_t ping_bytes = 12;
  static constexpr std::int64_t ping_reply_bytes = 20;
  // create, delete, setData, setACL, multi, create2, createContainer, createTTL and closeSession
  static constexpr std::array write_opcodes{1, 2, 5, 7, 14, 15, 19, 21, -11};

  frame_scanner requests_;
  frame_scanner replies_;
  std::deque<std::int64_t> unanswered_;
  std::int64_t received_depth_ = 0;
};

}  // namespace zkr::bench
