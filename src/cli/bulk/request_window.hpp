#pragma once

#include <algorithm>
#include <condition_variable>
#include <deque>
#include <future>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>

#include "zkrecipes/operations.hpp"

namespace zkr::cli {

/// Returns a handler that delivers its result to `answer`.
template <typename T>
handler<T> future_handler(std::future<result<T>>& answer) {
  std::promise<result<T>> promise;
  answer = promise.get_future();
  return [promise = std::move(promise)](result<T> given) mutable { promise.set_value(std::move(given)); };
}

/// Keeps a bounded number of requests in flight, and takes their replies in order, on the calling thread.
class request_window {
 public:
  explicit request_window(std::size_t most_requests = 1000, std::size_t most_bytes = std::size_t{16} << 20U)
      : most_requests_(most_requests), most_bytes_(most_bytes) {}
  /// Creates a window with its own timeout. Pass wait() as the call_options of each request. A timeout per request would
  /// include the time spent behind earlier requests, which is long on a slow link. Instead, the window fails with
  /// `timed_out`, and cancels all its requests, if no part of the next reply arrives within `timeout`. Without a timeout, it
  /// waits as long as the session lasts.
  request_window(const operations& on, std::optional<duration> timeout, std::size_t most_requests = 1000)
      : request_window(most_requests) {
    if (!timeout) return;
    on_ = on;
    timeout_ = std::min<duration>(*timeout, std::chrono::years(1));  // A deadline must not overflow.
    gave_up_ = std::stop_source();
  }
  request_window(request_window&&) = default;
  request_window& operator=(request_window&&) = default;

  [[nodiscard]] call_options wait() const { return {.timeout = duration::max(), .stop = gave_up_.get_token()}; }
  /// Processes replies until there is room for another request. @return false after fail(): stop sending requests.
  [[nodiscard]] bool admit() {
    while (is_full()) take_oldest();
    return ok();
  }
  /// Returns the handler for a request that carries or reads about `bytes`. The window passes the reply to `take`.
  template <typename T, typename Take>
  [[nodiscard]] handler<T> then(Take take, std::size_t bytes = 0) {
    auto reply = std::make_shared<reply_slot<T>>();
    sent_.emplace_back([reply, take = std::move(take)](request_window& window) mutable { take(window.await(*reply)); },
                       bytes);
    bytes_ += bytes;
    return [reply = std::move(reply)](result<T> given) { reply->set(std::move(given)); };
  }
  void take_oldest() {
    auto [take, bytes] = std::move(sent_.front());
    sent_.pop_front();
    bytes_ -= bytes;
    take(*this);
  }
  /// Takes all replies. @return the first failure.
  result<void> finish() {
    while (!sent_.empty()) take_oldest();
    return status_;
  }
  void fail(error why) {
    if (ok()) status_ = std::move(why);
  }
  [[nodiscard]] bool ok() const { return status_.has_value(); }
  [[nodiscard]] bool is_full() const { return sent_.size() >= most_requests_ || bytes_ >= most_bytes_; }

 private:
  /// Passes one reply between threads. A std::promise is slower, because with glibc it makes a system call even if no thread
  /// waits.
  template <typename T>
  class reply_slot {
   public:
    void set(result<T> given) {
      {
        const std::lock_guard lock(mutex_);
        reply_.emplace(std::move(given));
      }
      arrived_.notify_one();
    }
    bool arrives_within(duration limit) {
      std::unique_lock lock(mutex_);
      return reply_.has_value() || arrived_.wait_for(lock, limit, [this] { return reply_.has_value(); });
    }
    result<T> wait() {
      std::unique_lock lock(mutex_);
      while (!reply_) arrived_.wait(lock);
      return *std::move(reply_);
    }

   private:
    std::mutex mutex_;
    std::condition_variable arrived_;
    std::optional<result<T>> reply_;
  };

  template <typename T>
  result<T> await(reply_slot<T>& slot) {
    while (gave_up_.stop_possible() && !gave_up_.stop_requested()) {
      const auto before = reply_pieces();
      if (slot.arrives_within(timeout_)) break;
      if (reply_pieces() == before) gave_up_.request_stop();
    }
    auto reply = slot.wait();
    if (!gave_up_.stop_requested() || reply.has_value()) return reply;
    const error& why = reply.error();
    if (why.code() != errc::cancelled && why.code() != errc::timed_out) return reply;
    error late(errc::timed_out, std::string(why.operation()), why.path());
    if (why.sent()) late.set_sent(why.outcome());
    fail(late);
    return late;
  }

  [[nodiscard]] std::uint64_t reply_pieces() const;

  operations on_;
  duration timeout_{};
  std::stop_source gave_up_{std::nostopstate};
  std::size_t most_requests_;
  std::size_t most_bytes_;
  std::deque<std::pair<unique_function<void(request_window&)>, std::size_t>> sent_;
  std::size_t bytes_ = 0;
  result<void> status_;
};

/// Returns `ok` for a success.
template <typename T>
[[nodiscard]] errc code_of(const result<T>& reply) {
  return reply.has_value() ? errc::ok : reply.error().code();
}

}  // namespace zkr::cli
