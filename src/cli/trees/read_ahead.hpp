#pragma once

#include <deque>
#include <future>
#include <optional>
#include <string>

#include "client/null_data.hpp"
#include "zkrecipes/operations.hpp"

namespace zkr::cli {

/// Reads many nodes in one order. Some are asked for before they are wanted: so many of them, or of their bytes, that a
/// connection is never idle, and memory is bounded.
class read_ahead {
 public:
  struct request {
    std::string path;
    std::int32_t bytes = 0;  ///< Of data, about.
  };
  /// @param next  what to read, one by one, until there is no more.
  read_ahead(operations from, unique_function<std::optional<request>()> next)
      : from_(std::move(from)), next_(std::move(next)) {}

  /// The next node. Not to be called for more than there are.
  [[nodiscard]] result<detail::nullable_node> take();

 private:
  struct reading {
    std::int32_t bytes;
    std::future<result<detail::nullable_node>> answer;
  };

  operations from_;
  unique_function<std::optional<request>()> next_;
  std::deque<reading> under_way_;
  std::int64_t bytes_under_way_ = 0;
  bool is_last_ = false;  ///< There is nothing more to ask for.
};

}  // namespace zkr::cli
