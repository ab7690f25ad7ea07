#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <utility>

#include "client/dispatch/gate.hpp"
#include "zkrecipes/expect.hpp"
#include "zkrecipes/unique_function.hpp"

namespace zkr::detail {

/// The part of the core that decides how long a closing client keeps its session. It counts the *accepted work*: the writes that
/// recipes have accepted from the application and have not stored yet. The core runs the returned tasks without its lock.
class shutdown_state {
 public:
  using task = unique_function<void()>;
  using ticket = std::uint64_t;
  using hurries = std::map<ticket, task>;
  struct finished_work {
    task unused_hurry;
    task then;  ///< The function of await_work(), if this was the last work.
  };

  /// @param hurry If it is not empty, await_work() returns it, because the work does not end by itself.
  [[nodiscard]] ticket add_work(task hurry) {
    ++work_;
    ++last_ticket_;
    if (hurry) hurries_.emplace(last_ticket_, std::move(hurry));
    return last_ticket_;
  }
  [[nodiscard]] finished_work finish_work(ticket which) {
    ZKRECIPES_EXPECT(work_ != 0 && which <= last_ticket_);
    const auto hurry = hurries_.extract(which);
    return {hurry ? std::move(hurry.mapped()) : task(), --work_ == 0 ? std::exchange(then_, nullptr) : task()};
  }

  /// Starts to delay the close, if there is accepted work and the servers still respond.
  [[nodiscard]] bool try_delay(time_point now) {
    ZKRECIPES_EXPECT(!closed_);
    if (work_ == 0 || is_silent(now)) return false;
    closed_ = std::make_shared<gate>();
    return true;
  }
  /// Returns null unless the close was delayed. The core opens the gate when the session has ended.
  [[nodiscard]] const std::shared_ptr<gate>& delayed() const noexcept { return closed_; }
  [[nodiscard]] hurries await_work(task then) {
    ZKRECIPES_EXPECT(closed_ && work_ != 0 && !then_);
    then_ = std::move(then);
    return std::exchange(hurries_, {});
  }

  /// Returns true if the core must send a write barrier. All recipes that shut down share one barrier, and so one deadline.
  [[nodiscard]] bool expect_reply_by(time_point deadline) noexcept {
    if (silent_at_ != no_deadline) return false;
    silent_at_ = deadline;
    return true;
  }
  void on_reply() noexcept { silent_at_ = no_deadline; }
  [[nodiscard]] bool is_silent(time_point now) const noexcept { return now >= silent_at_; }

 private:
  std::size_t work_ = 0;
  ticket last_ticket_ = 0;
  hurries hurries_;
  task then_;
  std::shared_ptr<gate> closed_;
  time_point silent_at_ = no_deadline;
};

}  // namespace zkr::detail
