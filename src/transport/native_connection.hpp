#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <utility>

#include "transport/native_session.hpp"

// The private parts of native_session that its source files share.
namespace zkr::transport {

/// A connection, or an attempt at one.
struct native_session::connection {
  connection(server_address where, time_point now) : to(std::move(where)), began(now) {}

  const server_address to;
  const time_point began;
  std::shared_ptr<wire::stream> wire;   ///< Set once, before anything is sent.
  std::atomic<bool> many_came = false;  ///< With the last read: as many requests are likely to follow.

  // Guarded by the session's mutex.
  bool has_handshake = false;  ///< The handshake has been sent.
  std::string out;             ///< What the stream was not given yet.
  std::thread::id last_by;     ///< Who submitted the last request,
  time_point last_at;          ///< when,
  int row = 0;                 ///< and how many in a row before it.
  bool flushing = false;       ///< Somebody gives it to the stream, and will come back for more.
  bool full = false;           ///< The stream takes no more; the scheduler's thread goes on when it does.
  bool due = false;    ///< The scheduler's thread will give it to the stream soon, with all that comes until then.
  bool held = false;   ///< So will a batch of handlers at its end,
  bool timed = false;  ///< and a timer.
};

/// How another thread hands something to the scheduler, which may go while that thread is busy.
struct native_session::way_back {
  std::mutex mutex;
  scheduler* clock;  // guarded by mutex; null: the session is over

  void cut() {
    const std::scoped_lock lock(mutex);
    clock = nullptr;
  }
};

template <typename Call>
void native_session::to_sink(Call&& call) {
  const std::scoped_lock delivering(delivery_);
  if (!muted_) call(sink_);
}

}  // namespace zkr::transport
