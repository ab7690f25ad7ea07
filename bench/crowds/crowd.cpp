// The zkrecipes side of bench/crowd, which describes the dialogue.
// Usage: bench_crowd WORKLOAD FORM SIZE SERVER PROXY [CALL_TIMEOUT_S]
#include "crowds/crowd.hpp"

#include <asio/co_spawn.hpp>
#include <asio/io_context.hpp>
#include <asio/use_awaitable.hpp>
#include <cstdlib>
#include <iostream>
#include <latch>

#include "zkrecipes/asio.hpp"

namespace {
std::atomic<std::int64_t> allocations = 0;
}  // namespace

// Allocations stand for CPU time, because their number does not depend on the machine.
void* operator new(std::size_t bytes) {
  allocations.fetch_add(1, std::memory_order_relaxed);
  if (void* const block = std::malloc(std::max<std::size_t>(bytes, 1))) return block;
  throw std::bad_alloc();
}
void operator delete(void* block) noexcept { std::free(block); }
void operator delete(void* block, std::size_t) noexcept { std::free(block); }

namespace zkr::bench {
namespace {

// Without an observer, a client reports each dead letter on standard error.
class silent_observer : public observer {};

// The session is long, so that lease renewals do not disturb the counts.
client open_session(const std::string& hosts) {
  client_options options;
  options.hosts = hosts;
  options.session_timeout = 5min;
  options.observer = std::make_shared<silent_observer>();
  options.start = start_mode::background;
  return client::connect(std::move(options)).value();
}

asio::awaitable<void> await_steps(std::function<void(unique_function<void()>)> step, int repeats) {
  const auto start = [&step](handler<void> done, const call_options&) {
    step([done = std::move(done)]() mutable { done(result<void>()); });
  };
  for (int i = 0; i < repeats; ++i) (void)co_await async_start<void>(start, asio::use_awaitable);
}

}  // namespace

crowd::crowd(int count, std::string form, const std::string& server, std::string proxy, time_limit call_timeout)
    : size(count),
      wait{.timeout = call_timeout},
      direct(open_session(server)),
      form_(std::move(form)),
      proxy_(std::move(proxy)) {}

std::vector<client*> crowd::connect(int count) {
  std::vector<client*> added(static_cast<std::size_t>(count));
  for (auto& one : added) one = &clients_.emplace_back(open_session(proxy_));
  for (auto* one : added) until([one] { return one->session().state == session_state::connected; });
  return added;
}

void crowd::launch_threads(std::function<void(int)> work) {
  running_ += size;
  const auto together = std::make_shared<std::latch>(size);
  const auto shared = std::make_shared<std::function<void(int)>>(std::move(work));
  for (int caller = 0; caller < size; ++caller) {
    std::thread([this, together, shared, caller] {
      together->arrive_and_wait();
      (*shared)(caller);
      --running_;
    }).detach();
  }
}

void crowd::launch_steps(int repeats, const std::function<void(int)>& blocking, const async_step& async) {
  if (blocks()) {
    return launch_threads([repeats, blocking](int caller) {
      for (int i = 0; i < repeats; ++i) blocking(caller);
    });
  }
  running_ += size;
  if (form_ == "callbacks") {
    for (int caller = 0; caller < size; ++caller) call_back(async, caller, repeats);
    return;
  }
  std::thread([this, repeats, async] {
    asio::io_context context;
    for (int caller = 0; caller < size; ++caller) {
      asio::co_spawn(context, await_steps(std::bind_front(async, caller), repeats),
                     [this](const std::exception_ptr& thrown) {
                       if (thrown) fail("a coroutine has thrown an exception");
                       --running_;
                     });
    }
    context.run();
  }).detach();
}

void crowd::call_back(const async_step& async, int caller, int repeats) {
  if (repeats == 0) {
    --running_;
    return;
  }
  async(caller, [this, async, caller, repeats] { call_back(async, caller, repeats - 1); });
}

void crowd::join() {
  until([this] { return running_ == 0; });
}

void crowd::fail(const std::string& why) {
  const std::scoped_lock lock(mutex_);
  if (failures_++ == 0) first_failure_ = why.substr(0, why.find('\n'));
}

void crowd::until(const std::function<bool()>& condition) {
  const auto deadline = std::chrono::steady_clock::now() + 2min;
  while (!condition()) {
    if (std::chrono::steady_clock::now() > deadline) {
      fail("the workload has not finished within 2 minutes");
      finish(size);
    }
    std::this_thread::sleep_for(5ms);
  }
}

void crowd::until_children(const std::string& path, int count) {
  until([&] {
    const auto stat = direct.exists(path);
    return stat.has_value() && stat->num_children == count;
  });
}

void crowd::fill(const std::string& prefix, int count) {
  for (int done = 0; done < count;) {
    transaction batch;
    do {
      batch.create(prefix, payload, {.mode = create_mode::persistent_sequential});
    } while (++done < count && done % 1000 != 0);
    (void)direct.commit(std::move(batch)).value();
  }
}

void crowd::tell(const std::string& line) {
  std::cout << line << '\n' << std::flush;
  if (std::string reply; !std::getline(std::cin, reply)) std::_Exit(0);
}

void crowd::start() {
  settle();
  tell("reset");
  allocations = 0;
}

void crowd::finish(int units, std::chrono::duration<double> slowest_call) {
  std::unique_lock lock(mutex_);
  const auto line = "done " + std::to_string(units) + " " + std::to_string(allocations) + " " +
                    std::to_string(slowest_call.count()) + " " + std::to_string(failures_) + " " + first_failure_;
  lock.unlock();
  tell(line);
  std::_Exit(0);
}

}  // namespace zkr::bench

int main(int argc, char** argv) try {
  using namespace zkr::bench;
  const std::vector<std::string> words(argv, argv + argc);
  workloads all;
  for (auto part : {group_workloads, lock_workloads, queue_workloads, tree_workloads, value_workloads})
    all.merge(part());
  zkr::time_limit call_timeout;
  if (words.size() > 6) call_timeout = std::chrono::seconds(std::stoi(words[6]));
  crowd run(std::stoi(words.at(3)), words.at(2), words.at(4), words.at(5), call_timeout);
  all.at(words.at(1))(run);
} catch (const std::exception& why) {
  std::cerr << "bench_crowd: " << why.what() << '\n';
  return 1;
}
