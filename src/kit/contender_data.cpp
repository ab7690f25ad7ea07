#include "zkrecipes/recipes/kit/contender_data.hpp"

#include <deque>
#include <map>
#include <memory>
#include <mutex>

#include "client/core/access.hpp"
#include "client/deadline.hpp"
#include "core/per_process.hpp"
#include "kit/contender_write.hpp"
#include "zkrecipes/recipes/run_machine.hpp"

namespace zkr::detail {
namespace {

/// Serializes the writes of a lock holder's payload (the application's data in the holder's znode). A write may need several
/// attempts. Without this class, the retry of an earlier write could overwrite a later write.
class payload_order {
 public:
  using key = std::shared_ptr<grant_state>;
  /// Starts a write, which calls next() when it ends. Returns false if its caller has stopped waiting.
  using starter = unique_function<bool()>;

  [[nodiscard]] static payload_order& get() {
    static per_process<payload_order> here;
    return here.get();
  }

  void enter(const key& of, starter start) {
    std::unique_lock lock(mutex_);
    const auto [line, is_idle] = waiting_.try_emplace(of);
    line->second.push_back(std::move(start));
    lock.unlock();
    if (is_idle) next(of);
  }

  void next(const key& of) {
    while (auto start = take(of)) {
      if (start()) return;
    }
  }

 private:
  starter take(const key& of) {
    const std::scoped_lock lock(mutex_);
    auto& line = waiting_.at(of);
    if (line.empty()) {
      waiting_.erase(of);
      return nullptr;
    }
    auto first = std::move(line.front());
    line.pop_front();
    return first;
  }

  std::mutex mutex_;
  std::map<key, std::deque<starter>> waiting_;  // guarded by mutex_; a grant has an entry while one of its writes runs
};

void write_contender(const operations& client, recipes::contender_write what, handler<void> done, call_options wait) {
  recipes::run_machine(client, std::make_unique<recipes::contender_write_machine>(std::move(what)), std::move(done),
                       std::move(wait));
}

}  // namespace

void async_set_payload(const grant& held, std::string payload, handler<void> done, call_options wait) {
  constexpr std::string_view name = "set_data";
  if (!held.held()) return done(error(errc::ownership_lost, name, held.path()));
  const auto& state = grant_access::state(held);
  recipes::contender_write what{name, held.path(), held.fencing_token(), std::move(payload)};
  what.condition.only_while(held);
  if (!wait.timeout) wait.timeout = recipe_access::core(state->client())->options().operation_timeout;

  const auto started = std::make_shared<bool>(false);
  auto on_turn = [state, started, until = deadline(state->client(), wait), what = std::move(what),
                  done = std::move(done)](const result<void>& waited) mutable {
    if (!waited) return done(error(waited.error().code(), what.operation, what.path));
    *started = true;
    auto ended = [state, done = std::move(done)](result<void> written) mutable {
      done(std::move(written));
      payload_order::get().next(state);
    };
    write_contender(state->client(), std::move(what), std::move(ended), until.left());
  };
  recipes::limit(state->client(), name, std::move(on_turn), wait, [&](handler<void> begin) {
    payload_order::get().enter(state, [started, begin = std::move(begin)]() mutable {
      begin({});
      return *started;
    });
  });
}

void async_request_revocation(const operations& client, std::string path, std::int64_t czxid, handler<void> done,
                              call_options wait) {
  write_contender(client, {"request_revocation", std::move(path), czxid, std::string(revocation_request)},
                  std::move(done), std::move(wait));
}

}  // namespace zkr::detail
