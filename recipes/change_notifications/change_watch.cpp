#include "recipes/change_notifications/change_watch.hpp"

namespace zkr::recipes {

subscription change_watch::begin(const operations& client, change_reader_settings settings,
                                 std::optional<error> refusal, report_handler handler) {
  // The subscription owns this object.
  auto handle = changes_.subscribe(client, std::move(handler), [self = shared_from_this()] { self->stop(); });
  if (refusal) {
    changes_.publish({.problem = std::move(refusal)});
  } else {
    driver::run(client, std::make_unique<change_reader_machine>(std::move(settings), reports_), shared_from_this());
  }
  return handle;
}

void change_watch::on_begin(const std::weak_ptr<driver>& runs) {
  const std::scoped_lock lock(mutex_);
  driver_ = runs;
  if (stopped_) driver_.lock()->post(release{});
}

void change_watch::on_emit(const emit_action& what) {
  if (what.what == emit_failed) return changes_.publish({.problem = what.problem});
  if (what.what != change_reader_machine::emit_report_ready) return;
  for (auto& one : *reports_) changes_.publish(std::move(one));
  reports_->clear();
}

void change_watch::stop() {
  const std::scoped_lock lock(mutex_);
  stopped_ = true;
  if (const auto runs = driver_.lock()) runs->post(release{});
}

}  // namespace zkr::recipes
