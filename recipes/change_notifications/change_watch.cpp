#include "recipes/change_notifications/change_watch.hpp"

namespace zkr::recipes {

subscription change_watch::begin(const operations& client, change_reader_settings settings,
                                 std::optional<error> refusal, report_handler handler) {
  // The subscriber's handle owns this object through its gate; stop() undoes that circle.
  const report_gate gate(client, [self = shared_from_this()] { self->stop(); });
  handler_ = gate.keep(std::move(handler));
  auto handle = gate.handle();
  {
    const std::scoped_lock lock(mutex_);
    gate_.emplace(gate);
  }
  if (refusal) {
    tell({.problem = std::move(refusal)});
  } else {
    driver::run(client, std::make_unique<change_reader_machine>(std::move(settings), reports_), shared_from_this());
  }
  return handle;
}

void change_watch::on_begin(const std::weak_ptr<driver>& runs) {
  const std::scoped_lock lock(mutex_);
  driver_ = runs;
  if (!gate_) driver_.lock()->post(release{});
}

void change_watch::on_emit(const emit_action& what) {
  if (what.what == emit_failed) return tell({.problem = what.problem});
  if (what.what != change_reader_machine::emit_report_ready) return;
  for (auto& one : *reports_) tell(std::move(one));
  reports_->clear();
}

void change_watch::tell(change_report what) {
  std::optional<report_gate> gate;
  {
    const std::scoped_lock lock(mutex_);
    gate = gate_;
  }
  if (gate) gate->run([self = shared_from_this(), what = std::move(what)] { (*self->handler_)(what); });
}

void change_watch::stop() {
  std::optional<report_gate> gate;
  const std::scoped_lock lock(mutex_);
  gate.swap(gate_);
  if (const auto runs = driver_.lock()) runs->post(release{});
}

}  // namespace zkr::recipes
