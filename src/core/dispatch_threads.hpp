#pragma once

#include <memory>
#include <string_view>

#include "zkrecipes/executor.hpp"
#include "zkrecipes/scheduler.hpp"

namespace zkr::detail {

/// Threads for code that may block: one, and more only while what runs keeps all that there are from what waits. Those that
/// have nothing to do for a while end, but for the last. Work starts in the order of its arrival.
///
/// Destroying it runs what waits, then ends the threads; never destroy it from one of them. In a forked child it
/// drops what it is given; there it must not be destroyed.
class dispatch_threads final : public executor {
 public:
  /// @param clock  looks whether work gets on; outlives this.
  /// @param begin  is called first on every thread.
  dispatch_threads(scheduler& clock, std::string_view thread_name, void (*begin)());
  ~dispatch_threads() override;
  dispatch_threads(const dispatch_threads&) = delete;
  dispatch_threads& operator=(const dispatch_threads&) = delete;

  void execute(unique_function<void()> work) override;
  /// Ends the threads ahead of the destructor.
  void end();
  [[nodiscard]] bool on_thread() const noexcept;
  [[nodiscard]] std::size_t count() const;

 private:
  class crew;
  const std::shared_ptr<crew> crew_;
};

}  // namespace zkr::detail
