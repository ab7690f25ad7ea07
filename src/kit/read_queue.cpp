#include "kit/read_queue.hpp"

#include <iterator>
#include <optional>
#include <utility>

namespace zkr::recipes {
namespace {

/// A batch of reads stays far below the 1 MiB that servers accept in one request by default.
constexpr std::size_t most_batch_request_bytes = std::size_t{32} << 10U;
/// The size of a read in a `multiRead` request, without its path.
constexpr std::size_t bytes_per_batched_read = 14;

}  // namespace

read_queue::batch read_queue::take(std::size_t chroot_bytes, std::size_t most) {
  std::size_t request_bytes = 0;
  auto end = waiting_.begin();
  for (; end != waiting_.end() && most-- > 0 && request_bytes < most_batch_request_bytes && budget_.admit(end->path);
       ++end) {
    request_bytes += chroot_bytes + end->path.size() + bytes_per_batched_read;
  }
  batch taken(std::make_move_iterator(waiting_.begin()), std::make_move_iterator(end));
  waiting_.erase(waiting_.begin(), end);
  return taken;
}

read_queue::batch read_queue::take_at_once(std::size_t chroot_bytes, std::size_t most) {
  if (auto taken = take(chroot_bytes, most); !taken.empty()) return taken;
  budget_.overdraw();
  return take(chroot_bytes, most);
}

read_queue::batch read_queue::take_all() noexcept { return std::exchange(waiting_, {}); }

void read_queue::settle(const batch& sent, const result<std::vector<result<node>>>& answers) {
  for (std::size_t i = 0; i < sent.size(); ++i) {
    std::optional<std::size_t> bytes;
    if (answers) {
      const auto& one = (*answers)[i];
      if (one) {
        bytes = one->data.size();
      } else if (sent[i].is_small && one.error().code() == errc::no_node) {
        bytes = 0;  // The recipe allows a missing znode to count as an empty one.
      }
    }
    budget_.settle(sent[i].path, bytes);
  }
}

void read_queue::put_back(batch sent) {
  waiting_.insert(waiting_.begin(), std::make_move_iterator(sent.begin()), std::make_move_iterator(sent.end()));
}

}  // namespace zkr::recipes
