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

/// What libzookeeper watches for one session. After a reconnect it registers all of that in one packet, and a server closes the
/// connection over one of 1 MiB, again and again (ZOOKEEPER-706). So it has to forget what is too much for that while there is
/// no connection, and reads register those again. Not synchronised.
class c_watches {
 public:
  /// @param most_bytes  of paths in the packet, with `overhead` for each.
  c_watches(std::size_t most_bytes, std::size_t overhead) : most_bytes_(most_bytes), overhead_(overhead) {}

  /// A read that leaves a watch was answered; `exists` leaves it also where there is no node.
  /// @return what the watch before it has missed, where that was forgotten.
  std::optional<wire::event_type> answered(const watched_node& at, bool exists, errc code, const wire::reply& body);
  void fired(wire::event_type type, std::string_view path);
  /// Nobody wants it any more, and the server is told so.
  void unwanted(const watched_node& at);
  /// That has reached the server.
  void removed(const watched_node& at);

  /// What the library has to forget now that the connection is lost.
  [[nodiscard]] std::vector<watched_node> to_forget();
  /// The library ignores the reply to its packet, which a server may have throttled. So reads confirm every watch.
  void doubt_all();
  /// What is to be registered by a read, one after the other; each connection begins anew.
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
    std::int64_t seen = absent;  ///< The transaction that last changed what is watched.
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
