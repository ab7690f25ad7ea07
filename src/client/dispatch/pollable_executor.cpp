#include "zkrecipes/pollable_executor.hpp"

#include <sys/eventfd.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>
#include <utility>

namespace zkr {

result<std::unique_ptr<pollable_executor>> pollable_executor::create() {
  const int event = ::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  if (event < 0)
    return error(errc::io_error, "pollable_executor", {}, "eventfd: " + std::generic_category().message(errno));
  return std::unique_ptr<pollable_executor>(new pollable_executor(event));
}

// The descriptor is not read, because a forked child shares it with its parent.
pollable_executor::~pollable_executor() {
  while (!waiting_.empty()) std::exchange(waiting_, {}).clear();
  ::close(descriptor_);
}

void pollable_executor::execute(unique_function<void()> work) {
  const std::scoped_lock lock(mutex_);
  if (waiting_.empty()) ::eventfd_write(descriptor_, 1);
  waiting_.push_back(std::move(work));
}

std::vector<unique_function<void()>> pollable_executor::take() noexcept {
  const std::scoped_lock lock(mutex_);
  eventfd_t count = 0;
  ::eventfd_read(descriptor_, &count);
  return std::exchange(waiting_, {});
}

std::size_t pollable_executor::run_pending() noexcept {
  auto all = take();
  for (auto& work : all) std::exchange(work, nullptr)();
  return all.size();
}

}  // namespace zkr
