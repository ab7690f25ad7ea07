#pragma once

#include <atomic>
#include <functional>
#include <mutex>
#include <string>
#include <thread>
#include <utility>

#include "zkrecipes/pollable_executor.hpp"

// Checks where and how often handlers run, and where they are destroyed. zkrecipes/client.hpp states the rule.
namespace zkr::testing::random_programs {

/// The steps of a program, and its violations of the rule. It is thread-safe.
class journal {
 public:
  void note(const std::string& line);
  /// In a forked child, this prints the line and exits.
  void fail(const std::string& line);
  void clear();
  [[nodiscard]] std::string text();
  [[nodiscard]] bool has_failed() const { return failed_; }

  bool in_child = false;
  std::thread::id program_thread;

 private:
  std::mutex mutex_;
  std::string text_;  // guarded by mutex_
  std::atomic<bool> failed_ = false;
};

/// Says what the program is doing on this thread. Activities nest, and only the innermost one can permit a handler.
class activity {
 public:
  /// `permitted` is the handler_record for which a call is made, or the client_record whose task runs.
  explicit activity(std::string what, const void* permitted = nullptr);
  activity(const activity&) = delete;
  activity& operator=(const activity&) = delete;
  ~activity();

  const std::string name;
  const void* const permits;

 private:
  const activity* const outer_;
};

/// What the test knows about a client. It outlives the client, and is also its executor if `loop` is set.
struct client_record final : executor {
  client_record(journal& to, std::string called) : log(to), name(std::move(called)) {}
  void execute(unique_function<void()> work) override;

  journal& log;
  const std::string name;
  pollable_executor* loop = nullptr;
  /// The program itself has run the destructor, outside any handler, and the destructor has returned.
  std::atomic<bool> destroyed = false;
  std::atomic<bool> has_ended = false;  ///< The destructor has returned, on any thread.
  std::atomic<bool> freed = false;      ///< The library has destroyed the client's observer.
};

/// What the test knows about a handler. It outlives the handler.
struct handler_record {
  enum class runs { once, at_most_once, repeatedly };

  handler_record(client_record& of, std::string called, runs how_often)
      : client(of), name(std::move(called)), expected(how_often) {}

  /// The handler calls this first.
  void on_call();
  /// The destructor of the handler calls this first.
  void on_destruction() const;

  client_record& client;
  const std::string name;
  runs expected;
  /// Whether the handler may also run, at this moment, inside a call that was made for another one.
  std::function<bool(const void*)> may_follow = [](const void* /*other*/) { return false; };
  std::atomic<int> calls = 0;
  std::atomic<bool> unsubscribed = false;
  std::atomic<bool> freed = false;  ///< The library has destroyed the handler.
};

}  // namespace zkr::testing::random_programs
