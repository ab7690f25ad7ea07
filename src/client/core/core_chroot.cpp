#include <algorithm>

#include "client/core/core_section.hpp"
#include "client/core/session_link.hpp"
#include "zkrecipes/operations.hpp"

// A chroot that is made on request: for every new session, for servers may have lost everything with the one before. The
// session is told to nobody, and sends nothing else, until its chroot is there.
namespace zkr::detail {
namespace {

/// Creates the nodes of `chroot` in a session of its own, which has none. Kept alive by its requests.
class chroot_maker : public std::enable_shared_from_this<chroot_maker> {
 public:
  chroot_maker(std::shared_ptr<client_core> core, std::string chroot, handler<void> done)
      : core_(std::move(core)), chroot_(std::move(chroot)), done_(std::move(done)) {}

  void begin() {
    if (auto started = core_->start(); !started) return end(started);
    gives_up_at_ = deadline_after(core_->runtime().clock().now(), core_->options().operation_timeout);
    create_all();
  }

 private:
  void create_all() {
    outcome_ = {};
    operations steps(core_, core_->inner_executor(), 0);
    // Known before the first is sent: its answer may come before the next is.
    waited_for_ = static_cast<std::size_t>(std::count(chroot_.begin(), chroot_.end(), '/'));
    for (std::size_t to = 0; to != std::string::npos;) {
      to = chroot_.find('/', to + 1);
      steps.async_create(chroot_.substr(0, to), {}, {},
                         [self = shared_from_this()](const result<created>& made) { self->on_made(made); },
                         {.timeout = core_->options().operation_timeout});
    }
  }
  void on_made(const result<created>& made) {
    // Who may not create above it may find it there all the same: then the last answer is a good one.
    if (made || made.error().code() == errc::node_exists) {
      outcome_ = {};
    } else if (outcome_) {
      outcome_ = made.error();
    }
    if (--waited_for_ != 0) return;
    auto& clock = core_->runtime().clock();
    if (outcome_ || outcome_.error().code() != errc::throttled || clock.now() >= gives_up_at_) return end(outcome_);
    clock.schedule(clock.now() + pause_after_throttled_start, [self = shared_from_this()] { self->create_all(); });
  }
  void end(const result<void>& outcome) {
    (void)core_->begin_close();
    std::exchange(done_, nullptr)(outcome);
  }

  const std::shared_ptr<client_core> core_;
  const std::string chroot_;
  handler<void> done_;
  std::size_t waited_for_ = 0;
  time_point gives_up_at_;
  result<void> outcome_;
};

}  // namespace

bool client_core::needs_chroot(const transport::session_event& event) const noexcept {
  return options_.chroot == missing_chroot::create && !chroot_.empty() &&
         machine_.info().state == session_state::connecting &&
         (greeting_ || event.what == transport::session_event::kind::connected);
}

void client_core::look_for_chroot(section& held, const transport::session_event& greeting) {
  using kind = transport::session_event::kind;
  if (greeting.what != kind::connected) {  // begin again: what was asked for has no answer
    return session_over(held, greeting.what == kind::auth_failed ? errc::auth_failed
                              : greeting.what == kind::expired   ? errc::session_lost
                                                                 : errc::connection_loss);
  }
  greeting_ = greeting;
  held.todo.greeted = link_;
  held.todo.credentials = auth_;
}

void client_core::on_chroot_looked_for(section& held, errc code) {
  if (code == errc::connection_loss || code == errc::closing) return;  // which is told, too
  if (code == errc::throttled) return look_for_chroot_later();
  if (code != errc::no_node) return take_session_event(held, *std::exchange(greeting_, std::nullopt));
  runtime().reaper().execute([self = shared_from_this()] { self->make_chroot(); });  // names may have to be looked up
}

void client_core::look_for_chroot_later() {
  alarms_.set(alarm::chroot_check, runtime().clock().now() + pause_after_throttled_start);
}

void client_core::make_chroot() {
  auto how = options_;
  how.observer = nullptr;
  how.chroot = missing_chroot::fail;
  how.start = start_mode::background;
  how.resume.reset();  // or its end would be that session's
  std::shared_ptr<session_link> of;
  {
    const std::scoped_lock lock(mutex_);
    if (!greeting_) return;
    of = link_;
    how.hosts = hosts_;
    how.auth = auth_;
  }
  auto done = [weak = weak_from_this(), of = of.get()](const result<void>& outcome) {
    if (const auto self = weak.lock()) self->on_chroot_made(of, outcome);
  };
  auto another = create(std::move(how), make_transport_);
  if (!another) return done(std::move(another).error());
  std::make_shared<chroot_maker>(*std::move(another), chroot_, std::move(done))->begin();
}

void client_core::on_chroot_made(const session_link* for_whom, const result<void>& outcome) {
  if (!outcome) observer().on_background_error(outcome.error());
  section held(*this);
  if (link_.get() != for_whom || !greeting_) return;
  if (!outcome) chroot_problem_ = outcome.error();
  take_session_event(held, *std::exchange(greeting_, std::nullopt));
}

std::optional<error> client_core::chroot_problem() const {
  const std::scoped_lock lock(mutex_);
  return chroot_problem_;
}

}  // namespace zkr::detail
