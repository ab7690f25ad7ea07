#pragma once

#include <mutex>

#include "client/core/client_core.hpp"

namespace zkr::detail {

/// Holds the core's lock, and behind it performs what its holder has decided.
class client_core::section {
 public:
  explicit section(client_core& core) : section(core, std::unique_lock(core.mutex_)) {}
  section(client_core& core, std::unique_lock<spinning_mutex> lock) : core_(core), lock_(std::move(lock)) {
    core.todo_ = &todo;
  }
  section(const section&) = delete;
  section& operator=(const section&) = delete;
  ~section() {
    core_.poll_keeper(todo);
    todo.pump = core_.has_to_send();
    if (todo.pump && todo.only_pump() && !core_.observed_) {
      core_.pump(std::move(lock_));
    } else {
      lock_.unlock();
      core_.perform(todo);
    }
  }

  effects todo;

 private:
  client_core& core_;
  std::unique_lock<spinning_mutex> lock_;
};

}  // namespace zkr::detail
