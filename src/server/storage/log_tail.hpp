#pragma once

#include <cstdint>
#include <string>

#include "server/storage/file.hpp"

namespace zkr::backend {

/// What stands behind the last entry of a log that can be read.
struct log_tail {
  enum class kind {
    clean,    ///< Nothing, or zeros.
    torn,     ///< An entry as a crash can leave it: the server, its machine or the power ended while it was written.
    growing,  ///< An entry that a running server has completed since it was read. Only `log_reader` reports it.
    damaged,  ///< Anything else. It may be, or hide, a transaction that a client was told of.
  };
  kind is = kind::clean;
  std::string problem;    ///< Unless clean.
  std::uint64_t end = 0;  ///< Of what is not zero.
};

/// Looks at `of` from `offset` on, where the entries seem to end.
///
/// A crash leaves the file short; or, of each sector, what was written first, and zeros behind it: both servers write
/// from the front to the back, Apache's into room that it filled with zeros. Nothing else changes bytes, so everything
/// else is damage, and so is whatever stands before a whole entry.
result<log_tail> examine_tail(file& of, std::uint64_t offset);

}  // namespace zkr::backend
