#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/requests/processor.hpp"

namespace zkr::backend {

/// The version that "srvr" and "envi" report. The date has the format of older releases, because kazoo and go-zookeeper
/// cannot parse the date format of Apache 3.8.
inline constexpr std::string_view server_version = "3.8.0-zkrecipes, built on 02/25/2022 08:49 GMT";

/// The values that four-letter commands report in addition to the processor's state.
struct server_facts {
  std::string address;
  std::uint16_t port = 0;
  std::size_t max_connections_per_address = 60;
  std::int64_t started_ms = 0;    ///< Wall clock.
  std::int64_t trace_mask = 306;  ///< Apache's default. It can be set and read, but has no effect.
  std::string data_dir = {};      ///< The snapshot directory. Empty if the server stores nothing.
  std::string data_log_dir = {};
};

// Helpers that the four-letter commands and the admin commands share.

/// Returns the connections, oldest first.
[[nodiscard]] std::vector<const connection*> by_age(const processor& server);
/// Returns Apache's abbreviation for a request type, such as "CREA".
[[nodiscard]] std::string_view short_name(wire::opcode type) noexcept;
[[nodiscard]] std::vector<std::pair<std::string, std::string>> environment_of_server();
/// Returns the total size of the files in a directory, or 0 if the directory does not exist.
[[nodiscard]] std::uint64_t bytes_below(const std::string& directory);

/// True for ZooKeeper's four-letter commands. Any other four bytes at the start of a connection are a frame length.
[[nodiscard]] bool is_four_letter_word(std::string_view word) noexcept;

/// Replaces "*" with all commands except `revealing_words`, which show znode paths or session IDs.
[[nodiscard]] std::vector<std::string> without_revealing_wildcard(std::vector<std::string> words);

/// The whitelist of four-letter commands. srvr is always allowed, and "*" allows all commands.
class word_list {
 public:
  explicit word_list(std::vector<std::string> allowed) : allowed_(std::move(allowed)) {}
  [[nodiscard]] bool allows(std::string_view word) const noexcept;

 private:
  std::vector<std::string> allowed_;
};

/// Returns the whole response, after which the connection is closed. `asker` is left out of the lists of connections.
[[nodiscard]] std::string answer(std::string_view word, processor& server, const server_facts& facts,
                                 connection_id asker, instant at);
[[nodiscard]] std::string refusal(std::string_view word);

}  // namespace zkr::backend
