#pragma once

#include <poll.h>

#include <deque>
#include <mutex>
#include <optional>
#include <type_traits>
#include <utility>

#include "cli/common/connection.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/common/output_end.hpp"
#include "cli/common/signals.hpp"
#include "cli/common/wakeup.hpp"

namespace zkr::cli {

/// Passes items from the library's threads to the tool's main thread, which prints them. If the library's threads
/// printed them, a failed write could not end the tool.
template <typename Item>
class inbox {
 public:
  [[nodiscard]] int fd() const noexcept { return wake_.fd(); }
  [[nodiscard]] const wakeup& wake() const noexcept { return wake_; }

  /// Thread-safe.
  void put(Item what) {
    {
      const std::scoped_lock lock(mutex_);
      seen_.push_back(std::move(what));
    }
    wake_.set();
  }
  [[nodiscard]] std::optional<Item> take() {
    const std::scoped_lock lock(mutex_);
    if (seen_.empty()) return std::nullopt;
    std::optional<Item> next(std::move(seen_.front()));
    seen_.pop_front();
    return next;
  }

 private:
  wakeup wake_;
  std::mutex mutex_;
  std::deque<Item> seen_;  // guarded by mutex_
};

/// Connects, starts a subscription, and shows its items until a signal arrives.
///
/// @param begin  Starts the subscription, given the client and the inbox. Its result is kept alive until the end.
/// @param show   Prints an item. Any status other than exit_status::ok ends the loop.
/// @param once   Whether to return after the first item.
/// @return       the tool's exit status.
template <typename Item, typename Begin, typename Show>
int follow(const connection_settings& with, Begin begin, Show show, bool once = false) {
  inbox<Item> seen;
  signal_source signals(activity::following);
  std::stop_source give_up;
  std::optional<background_connect> connecting;
  connecting.emplace(make_client_options(with),
                     call_options{.timeout = with.timeout.value_or(default_timeout), .stop = give_up.get_token()},
                     seen.wake());
  client connected;
  std::optional<std::invoke_result_t<Begin, client&, inbox<Item>&>> following;

  for (;;) {
    pollfd polled[] = {{signals.fd(), POLLIN, 0}, {seen.fd(), POLLIN, 0}, when_nobody_reads};
    poll(polled, 3, -1);
    seen.wake().clear();
    if (signals.read()) {
      give_up.request_stop();
      if (!once) accept_ctrl_c();
      return exit_status::ok;
    }
    if (polled[2].revents != 0) return exit_status::failure;
    if (auto end = connecting ? connecting->take() : std::nullopt) {
      connecting.reset();
      if (!end->client) return print_connect_error(*end, with);
      connected = *std::move(end->client);
      following.emplace(begin(connected, seen));
    }
    while (const auto next = seen.take()) {
      if (const int status = show(*next); status != exit_status::ok || once) return status;
    }
  }
}

}  // namespace zkr::cli
