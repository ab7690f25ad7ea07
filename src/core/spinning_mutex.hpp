#pragma once

#include <mutex>

namespace zkr::detail {

/// Tells the CPU that this thread is spinning.
inline void relax() noexcept {
#if defined(__x86_64__)
  __builtin_ia32_pause();
#elif defined(__aarch64__)
  asm volatile("yield");
#endif
}

/// A mutex for critical sections that are shorter than putting a thread to sleep and waking it. A thread that finds it
/// locked spins briefly before it blocks. Otherwise half of all calls would sleep when one thread submits a batch of
/// requests while another takes the replies.
class spinning_mutex {
 public:
  void lock() {
    for (int i = 0; i < looks; ++i) {
      if (mutex_.try_lock()) return;
      relax();
    }
    mutex_.lock();
  }
  bool try_lock() noexcept { return mutex_.try_lock(); }
  void unlock() { mutex_.unlock(); }

 private:
  static constexpr int looks = 20;
  std::mutex mutex_;
};

}  // namespace zkr::detail
