#pragma once

/// @file
/// The state behind recipes::on_handlers(). The library uses it; applications do not need it.

#include <atomic>
#include <memory>
#include <optional>
#include <utility>

#include "zkrecipes/operations.hpp"

namespace zkr::detail {

class strand;

/// The handler of an operation that has not completed yet. The operation and its closing client both try to claim it, so the
/// handler runs once, and nothing that happens after the client's end can start it.
class completion {
 public:
  virtual ~completion() = default;

  /// Returns true for the first caller, which must then arrange for run().
  [[nodiscard]] bool claim() noexcept { return !claimed_.exchange(true); }
  [[nodiscard]] bool is_claimed() const noexcept { return claimed_; }
  /// Calls the handler and destroys it. If the operation has stored no result, the handler receives `closed`.
  virtual void run() = 0;
  /// The client calls this for a completion that is still open, once `where` has no work that could complete it.
  virtual void end_with_client(const std::shared_ptr<completion>& self);
  /// A simulation that ends calls this. It destroys a handler that would otherwise keep itself alive.
  virtual void drop_handler() noexcept {}

  std::shared_ptr<strand> where;  ///< It is null if there was no client.
  bool outlasts_close = false;    ///< Only the client's destructor ends it.

 protected:
  /// The operation has not said how far it has come, so this error has outcome::unknown.
  [[nodiscard]] static error closed_early();

 private:
  std::atomic<bool> claimed_ = false;
};

/// Binds a completion to the handle's executor, and registers it with the client.
void open_completion(const operations& client, const std::shared_ptr<completion>& one);
/// Runs a completion that the caller has claimed on its executor, or inside this call if there is no client.
void deliver_completion(const operations& client, std::shared_ptr<completion> one);

/// A function that completes an operation with its result.
template <typename T>
class completer {
 public:
  completer(operations client, handler<T> done, bool outlasts_close = false) : client_(std::move(client)) {
    state_->done = std::move(done);
    state_->outlasts_close = outlasts_close;
    open_completion(client_, state_);
  }

  void operator()(result<T> outcome) {
    auto state = std::move(state_);
    if (!state || !state->claim()) return;
    state->outcome.emplace(std::move(outcome));
    deliver_completion(client_, std::move(state));
  }

 private:
  struct typed_completion final : completion {
    void run() override {
      if (!outcome) outcome.emplace(closed_early());
      std::exchange(done, nullptr)(*std::move(outcome));
    }
    handler<T> done;
    std::optional<result<T>> outcome;
  };

  operations client_;
  std::shared_ptr<typed_completion> state_ = std::make_shared<typed_completion>();
};

}  // namespace zkr::detail
