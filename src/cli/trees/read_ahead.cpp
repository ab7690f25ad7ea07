#include "cli/trees/read_ahead.hpp"

#include "cli/common/future_handler.hpp"

namespace zkr::cli {
namespace {

constexpr std::size_t most_nodes = 1000;
constexpr std::int64_t most_bytes = std::int64_t{16} << 20U;

}  // namespace

result<detail::nullable_node> read_ahead::take() {
  while (!is_last_ && under_way_.size() < most_nodes && bytes_under_way_ < most_bytes) {
    auto next = next_();
    is_last_ = !next;
    if (is_last_) break;
    reading& one = under_way_.emplace_back(reading{next->bytes, {}});
    bytes_under_way_ += next->bytes;
    detail::async_get_nullable(from_, std::move(next->path), future_handler(one.answer));
  }
  auto answer = under_way_.front().answer.get();
  bytes_under_way_ -= under_way_.front().bytes;
  under_way_.pop_front();
  return answer;
}

}  // namespace zkr::cli
