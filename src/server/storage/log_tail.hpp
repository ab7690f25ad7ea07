#pragma once

#include <cstdint>
#include <string>

#include "server/storage/file.hpp"

namespace zkr::backend {

/// What follows the last readable entry of a log.
struct log_tail {
  enum class kind {
    clean,    ///< Nothing, or zeros.
    torn,     ///< A partial entry, as a crash or a power loss during the write can leave it.
    growing,  ///< An entry that a running server has completed since it was read. Only `log_reader` reports it.
    damaged,  ///< Anything else. It may be, or hide, an acknowledged transaction.
  };
  kind is = kind::clean;
  std::string problem;    ///< Empty if the tail is clean.
  std::uint64_t end = 0;  ///< The offset after the last nonzero byte.
};

/// Classifies the bytes of the file from `offset`, where the readable entries end.
///
/// Apache and this server write a log from front to back, and Apache writes into space that it has filled with zeros. A
/// crash can therefore only leave the file too short, or leave sectors that end in zeros. Anything else counts as damage,
/// including an unreadable entry that is followed by a complete entry.
result<log_tail> examine_tail(file& of, std::uint64_t offset);

}  // namespace zkr::backend
