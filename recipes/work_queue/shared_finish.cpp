#include "recipes/work_queue/shared_finish.hpp"

#include <utility>

#include "zkrecipes/recipes/run_machine.hpp"

namespace zkr::recipes::tasks {
namespace {

/// Sends one transaction in one session, and leaves a lost reply to its caller.
class shared_finish_machine final : public task_machine {
 public:
  shared_finish_machine(std::shared_ptr<const queue_setup> setup, std::int64_t session, transaction writes)
      : task_machine(std::move(setup)), session_(session), writes_(std::move(writes)) {}

 private:
  void begin() override {
    if (session_id() != session_) return on_session_over();
    enter("writing");
    may_have_written();
    // Each holder whose claim still exists then sends a transaction of its own.
    send_write(
        commit{std::move(writes_)},
        late_copy::accepted("It fails once any of its claims is gone, and each holder deletes its own."),
        [this](settled<committed> results) { results ? succeed() : fail(results.error()); },
        [this] { fail(interruption(errc::connection_loss)); });
  }
  void on_session_over() override { fail(interruption(errc::session_lost)); }

  const std::int64_t session_;
  transaction writes_;
};

}  // namespace

void shared_finish::add(member one) {
  waiting_.push_back(std::move(one));
  if (!in_flight_) send();
}

void shared_finish::send() {
  in_flight_ = !waiting_.empty();
  if (!in_flight_) return;
  const auto session = waiting_.front().session_id;
  const auto most = most_sharing(2 * setup_->remove_bytes, work_queue::max_take_batch);
  transaction writes;
  std::vector<std::weak_ptr<driver>> receivers;
  while (!waiting_.empty() && waiting_.front().session_id == session && receivers.size() < most) {
    auto& next = waiting_.front();
    writes.remove(std::move(next.claim_path)).remove(setup_->at.task(next.task_id));
    receivers.push_back(std::move(next.receiver));
    waiting_.pop_front();
  }
  auto done = [self = shared_from_this(), receivers = std::move(receivers)](const result<void>& verdict) {
    auto what = shared_outcome::applied;
    if (!verdict)
      what = verdict.error().outcome() == outcome::unknown ? shared_outcome::unknown : shared_outcome::not_applied;
    self->send();
    for (const auto& weak : receivers) {
      if (const auto receiver = weak.lock()) receiver->tell(what);
    }
  };
  run_machine(setup_->client, std::make_unique<shared_finish_machine>(setup_, session, std::move(writes)),
              std::move(done), {});
}

}  // namespace zkr::recipes::tasks
