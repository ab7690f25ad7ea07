#pragma once

#include <string_view>

#include "transport/notice.hpp"
#include "zkrecipes/observer.hpp"

namespace zkr::detail {

/// An observer that also receives the transport's events as enum values, so that `zkr` need not parse log lines.
class notice_observer : public observer {
 public:
  /// The same rules apply as for the functions of zkr::observer. `line` is the event's log message.
  virtual void on_notice(transport::notice what, std::string_view line) = 0;
};

}  // namespace zkr::detail
