// coroutine_lock HOSTS: coroutines take turns with a lock, on one thread.
#include <chrono>
#include <iostream>
#include <string>
#include <zkrecipes/asio.hpp>
#include <zkrecipes/recipes/mutex.hpp>

// Include asio after the standard library; see docs/client/asio.md.
#include <asio/co_spawn.hpp>
#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>
#include <asio/use_awaitable.hpp>
#include <asio/use_future.hpp>

using namespace std::chrono_literals;

// sample
asio::awaitable<void> print(zkr::mutex& printer, std::string text) {
  // `acquire` takes the arguments of async_acquire, with a completion token in place of the handler.
  const auto acquire = zkr::async(printer, &zkr::mutex::async_acquire);
  zkr::held_lock lock = (co_await acquire(asio::use_awaitable, {.timeout = 1min})).value();

  asio::steady_timer printing(co_await asio::this_coro::executor);
  for (int page = 1; page <= 2 && lock.go_on(); ++page) {
    std::cout << text << ", page " << page << std::endl;
    printing.expires_after(10ms);
    co_await printing.async_wait(asio::use_awaitable);
  }
  lock.release().value();  // does not block; fails if the lock was lost earlier. The destructor also releases.
}
// end

int main(int argc, char** argv) try {
  if (argc != 2) {
    std::cerr << "usage: coroutine_lock HOST:PORT[,HOST:PORT...]\n";
    return 2;
  }
  auto client = zkr::client::connect({.hosts = argv[1]}).value();
  zkr::mutex printer(client, {.path = "/example-printer"});
  asio::io_context io;
  auto letter = asio::co_spawn(io, print(printer, "letter"), asio::use_future);
  auto poster = asio::co_spawn(io, print(printer, "poster"), asio::use_future);
  io.run();
  letter.get();
  poster.get();
  return 0;
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}
