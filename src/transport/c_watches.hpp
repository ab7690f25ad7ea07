#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "wire/messages.hpp"

namespace zkr::transport {

/// A node's one-shot watches: those of its data and existence, or those of its children.
struct watched_node {
  std::string path;
  bool children = false;
};

/// Mirrors the watches that libzookeeper has for one session. After a reconnect, the library restores all of them in
/// one packet. If that exceeds 1 MiB, the server closes the connection every time (ZOOKEEPER-706). So the library is
/// made to forget the excess while it is disconnected, and reads set those watches again. The class is not thread-safe.
class c_watches {
 public:
  /// @param most_bytes  the limit for the paths in that packet, counting `overhead` for each path.
  c_watches(std::size_t most_bytes, std::size_t overhead) : most_bytes_(most_bytes), overhead_(overhead) {}

  /// Records the reply to a read that sets a watch. `exists` sets one even if the znode is missing.
  /// @return the event that the previous watch has missed, if that watch had to be restored by a read.
  std::optional<wire::event_type> answered(const watched_node& at, bool exists, errc code, const wire::reply& body);
  void fired(wire::event_type type, std::string_view path);
  /// Records that a removal of the watch is being sent to the server.
  void unwanted(const watched_node& at);
  /// Records that the server has confirmed that removal.
  void removed(const watched_node& at);

  /// Returns the watches that the library has to forget after a disconnect.
  [[nodiscard]] std::vector<watched_node> to_forget();
  /// Marks every watch as needing a read that sets it again. A server may have throttled the setWatches request with which
  /// the library restores the watches, and the library ignores that reply.
  void doubt_all();
  /// Rebuilds the list of the watches that reads have to restore. Call it for each new connection.
  void begin_again();
  [[nodiscard]] std::optional<watched_node> next_forgotten();
  void ask_later(watched_node at) { again_.push_back(std::move(at)); }
  [[nodiscard]] bool has_forgotten() const noexcept { return !again_.empty(); }

 private:
  static constexpr std::int64_t absent = -1;

  struct text_hash {
    using is_transparent = void;
    std::size_t operator()(std::string_view text) const noexcept { return std::hash<std::string_view>{}(text); }
  };
  struct place {
    std::int64_t seen = absent;  ///< The zxid of the last change of the watched data or children.
    bool forgotten = false;
    bool unwanted = false;
    bool doubted = false;

    [[nodiscard]] bool needs_read() const noexcept { return forgotten || (doubted && !unwanted); }
  };
  using by_path = std::unordered_map<std::string, place, text_hash, std::equal_to<>>;

  [[nodiscard]] by_path& places(bool children) noexcept { return nodes_[children ? 1 : 0]; }

  const std::size_t most_bytes_;
  const std::size_t overhead_;
  std::array<by_path, 2> nodes_;
  std::deque<watched_node> again_;
};

}  // namespace zkr::transport
