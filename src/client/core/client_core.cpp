#include "client/core/client_core.hpp"

#include <algorithm>
#include <iterator>
#include <system_error>

#include "client/core/access.hpp"
#include "client/core/core_section.hpp"
#include "client/core/inner_calls.hpp"
#include "client/core/runtime_here.hpp"
#include "client/core/server_follower.hpp"
#include "client/core/session_link.hpp"
#include "client/crash/companion.hpp"
#include "client/crash/session_record.hpp"
#include "client/dispatch/call_context.hpp"
#include "client/dispatch/deferred_work.hpp"
#include "client/dispatch/gate.hpp"
#include "core/thread.hpp"
#include "transport/resolver.hpp"
#include "zkrecipes/stderr_observer.hpp"

namespace zkr::detail {
namespace {

/// Says what would be lost for good: nobody else hears of an exception that a handler lets out.
struct silent_observer final : zkr::observer {
  void on_callback_exception(std::string_view what) override { stderr_observer().on_callback_exception(what); }
};

}  // namespace

void client_core::perform(effects& todo) {
  for (const auto& one : todo.failures) observer().on_operation(one.operation, one.latency, &one.why);
  for (const auto& one : todo.direct) one->deliver();
  for (const auto& one : todo.kicks) one->kick();
  for (const auto& info : todo.sessions) observer().on_session(info);
  if (todo.lease_left) observer().on_lease(*todo.lease_left, session().timeout);
  const auto authenticate = [&todo](session_link& on) {
    for (const auto& one : todo.credentials) {
      (void)on.wire().submit(early_auth_id, wire::auth_request{.scheme = one.scheme, .credentials = one.credentials},
                             transport::watch_mode::none);
    }
  };
  if (todo.retire) {
    authenticate(*todo.retire);
    todo.retire->retire(runtime().reaper(), todo.retired ? std::move(todo.retired) : unique_function<void()>([] {}));
  }
  if (todo.greeted) {
    authenticate(*todo.greeted);
    (void)todo.greeted->wire().submit(0, wire::exists_request{.path = "/"}, transport::watch_mode::none);
  }
  if (todo.leave && todo.leave->wire().leave_server()) {
    log(log_level::warning, "the server did not confirm the lease renewal in time; switching to another server");
  }
  if (!todo.unsupported.empty()) {
    log(log_level::info,
        "the server does not support " + std::string(todo.unsupported) + "; the client stops sending it");
  }
  if (todo.pump) pump(std::unique_lock(mutex_));
  if (observed_) tell_load();
}

void client_core::on_alarm(alarm which, time_point at) {
  std::unique_lock lock(mutex_);
  if (!alarms_.take(which, at)) return;
  {
    section held(*this, std::move(lock));
    switch (which) {
      case alarm::deadline: return on_deadline(held);
      case alarm::retry: return repeat_throttled();
      case alarm::session_loss: return session_over(held, errc::timed_out);
      case alarm::reopen: break;
      case alarm::attempt: return machine_.earlier() ? end_attempt(held) : void();
      case alarm::chroot_check: held.todo.greeted = link_; return;
      case alarm::stray_search: return search_for_strays();
      case alarm::watch_poll: return look_after_watches();
      case alarm::watch_cleanup: return drop_abandoned_watches();
      case alarm::renewal:
      case alarm::leave_server: return;
      case alarm::lease_end: return keeper_.on_loss_alarm();
    }
  }
  if (auto started = start(); !started) log(log_level::error, started.error().message());
}

void client_core::retire_link(section& held) {
  held.todo.retire = std::move(link_);
  alarms_.set(alarm::attempt, no_deadline);
  alarms_.set(alarm::chroot_check, no_deadline);
}

void client_core::tell_load() {
  const std::scoped_lock one_by_one(telling_);
  load now;
  {
    const std::scoped_lock lock(mutex_);
    now = {in_flight_.users(), queue_.users()};
  }
  if (now == told_) return;
  told_ = now;
  observer().on_load(now.in_flight, now.waiting);
}

// ---- life -----------------------------------------------------------------------------------------------------------

client_core::client_core(client_options options, transport::factory make_transport, std::string hosts,
                         std::string chroot)
    : threads_(options.runtime),
      options_(std::move(options)),
      make_transport_(std::move(make_transport)),
      chroot_(std::move(chroot)),
      process_(process_number()),
      observed_(options_.observer != nullptr),
      watched_(options_.max_watch_bytes, watch_budget::overhead_bytes + chroot_.size()),
      machine_({.loss_timeout = options_.loss_timeout}),
      hosts_(std::move(hosts)),
      auth_(options_.auth),
      alarms_(runtime().clock(), runtime().loss_clock(),
              [this](alarm which, time_point at) {
                return [weak = weak_from_this(), which, at] {
                  if (const auto self = weak.lock()) self->on_alarm(which, at);
                };
              }),
      keeper_({.tick_time = options_.tick_time,
               .follower_timeout = options_.follower_timeout,
               .margin = options_.lease_margin,
               .warn_before = options_.warn_before},
              options_.runtime->clock(), options_.runtime->loss_clock(), alarms_, [this](unique_function<void()> work) {
                if (inner_strand_->push(std::move(work))) todo_->kicks.push_back(inner_strand_);
              }) {
  options_.runtime = without_threads(threads_);
  if (!options_.observer) options_.observer = std::make_shared<silent_observer>();
  inner_executor_ = std::make_shared<zkr::detail::inner_executor>(options_.runtime);
  inner_strand_ = strand_of(inner_executor_.get());
  step_executor_ = std::make_shared<zkr::detail::inner_executor>(options_.runtime);
  step_strand_ = strand_of(step_executor_.get());
  own_strand_ = strand_of(nullptr);
  if (options_.resume) {
    const session_identity saved{options_.resume->id(), client_access::secret(*options_.resume)};
    machine_.earlier().emplace(saved, earlier_session::aim::resume);
    machine_.earlier()->allow_attempts(runtime().clock().now(), options_.session_timeout);
  }
}

client_core::~client_core() = default;

result<std::shared_ptr<client_core>> client_core::create(client_options options, transport::factory make_transport) {
  if (auto valid = options.validate(); !valid) return valid.error();
  const auto slash = options.hosts.find('/');
  auto hosts = options.hosts.substr(0, slash);
  auto chroot = slash == std::string::npos ? std::string() : options.hosts.substr(slash);
  if (chroot == "/") chroot.clear();
  try {
    options.runtime = runtime_here(std::move(options.runtime));
    const bool follows = options.follow_servers;
    const auto made = std::make_shared<client_core>(std::move(options), std::move(make_transport), std::move(hosts),
                                                    std::move(chroot));
    if (follows) follow_servers(made);
    return made;
  } catch (const std::system_error& problem) {
    return error(errc::io_error, "connect", {}, std::string("cannot start the client's threads: ") + problem.what());
  }
}

bool client_core::forked() const noexcept { return process_number() != process_; }

// Asks for the next session; before that, for an earlier one that is to be closed or resumed.
result<void> client_core::start() {
  transport::transport_options how;
  how.chroot = chroot_;
  how.session_timeout = options_.session_timeout;
  how.handshake_timeout = options_.handshake_timeout.value_or(std::clamp<duration>(
      options_.session_timeout / 3, std::chrono::milliseconds(200), std::chrono::milliseconds(3300)));
  how.largest_frame_bytes = options_.max_request_bytes;
  how.close_timeout = options_.close_timeout;
  how.tls = options_.tls;
  how.login = options_.login;
  how.kerberos = options_.kerberos;
  bool ends_another = false;
  {
    const std::scoped_lock lock(mutex_);
    how.hosts = hosts_;
    if (machine_.earlier()) {
      ends_another = !machine_.earlier()->is_to_resume();
      aim_at_earlier_session(how);
    }
  }
  if (ends_another && how.session_id != 0) {
    log(log_level::info, "closing the abandoned session in case the servers still have it");
  }
  const auto link = std::make_shared<session_link>(shared_from_this(), make_transport_, how, runtime().clock());
  {
    section held(*this);
    if (machine_.info().state == session_state::closed) return error(errc::closed, "connect");
    if (hosts_ != how.hosts) {  // set_servers() came in between; start again with the new list
      runtime().clock().post([weak = weak_from_this()] {
        if (const auto self = weak.lock()) (void)self->start();
      });
      return {};
    }
    queue_.transport_changed();
    link_ = link;
    can_ = link->wire().what_it_can();
    can_.largest_frame_bytes = std::min(can_.largest_frame_bytes, options_.max_request_bytes);
    if (how.session_id != 0 && machine_.earlier()) limit_attempt();
    const bool another_follows =
        !ends_another || options_.on_session_loss == session_loss::reopen || machine_.info().generation == 0;
    if (another_follows && machine_.begin()) announce(held, errc::ok);
  }
  auto opened = link->wire().open();
  if (!opened) {
    section held(*this);
    if (link_ == link) session_over(held, opened.error().code());
  }
  return opened;
}

result<session_ticket> client_core::ticket() const {
  const std::scoped_lock lock(mutex_);
  const auto& info = machine_.info();
  if (info.state == session_state::closed) return error(errc::closed, "ticket");
  if (info.state != session_state::connected && info.state != session_state::suspended) {
    return error(errc::session_lost, "ticket");
  }
  return session_ticket(info.id, machine_.current().password);
}

void client_core::adopt_session() noexcept {
  const std::scoped_lock lock(mutex_);
  adopted_ = true;
}

bool client_core::session_adopted() const {
  const std::scoped_lock lock(mutex_);
  return adopted_;
}

result<void> client_core::set_servers(const std::string& hosts) {
  const auto refused = [](const error& why) { return error(why.code(), "set_servers", {}, why.detail()); };
  if (no_blocking::here()) return error(errc::would_deadlock, "set_servers");
  if (hosts.find('/') != std::string::npos) {
    return error(errc::invalid_argument, "set_servers", {},
                 "hosts: must not include a chroot, because a client's chroot cannot be changed");
  }
  if (auto valid = transport::parse_hosts(hosts); !valid) return refused(valid.error());
  const std::scoped_lock one_at_a_time(changing_servers_);
  for (;;) {
    std::shared_ptr<session_link> link;
    {
      const std::scoped_lock lock(mutex_);
      if (machine_.info().state == session_state::closed) return error(errc::closed, "set_servers");
      link = link_;
    }
    if (link) {
      auto changed = link->wire().set_servers(hosts);
      if (!changed && changed.error().code() != errc::closed) return refused(changed.error());
    }
    const std::scoped_lock lock(mutex_);
    if (link_ != link) continue;  // another session meanwhile, with the list of before
    hosts_ = hosts;
    if (guard_.companion) guard_.companion->set_servers(hosts_);
    break;
  }
  return {};
}

std::shared_ptr<gate> client_core::begin_close(unique_function<void()> then) noexcept {
  std::shared_ptr<session_link> link;
  bool was_connected = false;
  {
    section held(*this);
    if (machine_.info().state == session_state::closed) return nullptr;
    was_connected = machine_.info().state == session_state::connected;
    link = std::move(link_);
    machine_.closed();
    keeper_.session_over(error(errc::closed, "lease"));
    fail_all(held, errc::closed, watch_event_type::closed);
    announce(held, errc::closed);
    if (inner_strand_->push([last = std::move(kept_)] {})) held.todo.kicks.push_back(inner_strand_);
    alarms_.cancel_all();
  }
  if (guard_.record) guard_.record->release(was_connected);  // all grants have ended
  if (!link) {
    if (guard_.companion) guard_.companion->dismiss();
    return nullptr;
  }
  auto ended = std::make_shared<gate>();
  link->retire(runtime().reaper(), [ended, companion = guard_.companion, then = std::move(then)]() mutable {
    if (companion) companion->dismiss();  // not earlier, because the process may die before its request is sent
    ended->open();
    then();
  });
  return ended;
}

void session_link::retire(executor& reaper, unique_function<void()> done) {
  reaper.execute([self = shared_from_this(), done = std::move(done)]() mutable {
    auto& wire = *self->transport_;
    // The link lives until its transport has reported for the last time.
    wire.close([self = std::move(self), done = std::move(done)]() mutable { done(); });
  });
}

void session_link::on_log(int level, std::string_view line) {
  const auto kind = level <= 3   ? log_level::error
                    : level == 4 ? log_level::warning
                    : level <= 6 ? log_level::info
                                 : log_level::debug;
  core_->log(kind, line);
}

// ---- what it has for others -----------------------------------------------------------------------------------------

void client_core::report_loudly(const error& problem) const {
  observed_ ? observer().on_background_error(problem) : stderr_observer().on_background_error(problem);
}

std::size_t client_core::largest_request_bytes() const noexcept { return options_.max_request_bytes - chroot_.size(); }

transport::capabilities client_core::what_it_can() const {
  const std::scoped_lock lock(mutex_);
  return can_;
}

void client_core::log(log_level level, std::string_view line) const { observer().on_log(level, line); }

// Goes out before everything that waits.
void client_core::submit_auth(const auth_entry& entry) {
  auto one = std::make_shared<auth_call>(weak_from_this(), entry);
  one->generation = machine_.info().generation;
  queue_.add(std::move(one));
}

void client_core::add_auth(const auth_entry& entry) {
  const std::scoped_lock lock(mutex_);
  auth_.push_back(entry);
  if (guard_.companion) guard_.companion->set_auth(auth_);
}

void client_core::remove_auth(const auth_entry& entry) {
  const std::scoped_lock lock(mutex_);
  std::erase_if(
      auth_, [&](const auth_entry& one) { return one.scheme == entry.scheme && one.credentials == entry.credentials; });
  if (guard_.companion) guard_.companion->set_auth(auth_);
}

// ---- grants ---------------------------------------------------------------------------------------------------------

void client_core::take_grant(std::shared_ptr<grant_state> grant, std::shared_ptr<grant_watcher> who) {
  section held(*this);
  if (grant->generation() != machine_.info().generation || machine_.info().state == session_state::lost ||
      machine_.info().state == session_state::closed) {
    grant->end();
    runtime().clock().post([who = std::move(who)] { who->on_ended(error(errc::session_lost, "lease")); });
    return;
  }
  keeper_.take(std::move(grant), std::move(who));
}

void client_core::check_tick(duration timeout) {
  std::unique_lock lock(mutex_);
  const auto link = link_;
  lock.unlock();
  probe_tick(link ? link->wire().current_server() : nullptr, runtime().clock(), timeout, options_.tick_time,
             [weak = weak_from_this(), timeout](const tick_verdict& verdict) {
               const auto self = weak.lock();
               if (!self) return;
               const section held(*self);
               self->keeper_.probed(timeout, verdict);
             });
}

void client_core::trust_servers() {
  const std::scoped_lock lock(mutex_);
  keeper_.trust_servers();
}

void client_core::drop_grant(const grant_state& grant) {
  const section held(*this);
  keeper_.drop(grant);
}

void client_core::keep_warm(int change) {
  const section held(*this);
  keeper_.keep_warm(change);
}

void client_core::keep_reading(int change) {
  const section held(*this);
  keeper_.keep_reading(change);
}

std::shared_ptr<lease_cell> client_core::lease_of(std::uint64_t generation) const {
  const std::scoped_lock lock(mutex_);
  return generation == machine_.info().generation ? keeper_.cell() : std::make_shared<lease_cell>();
}

}  // namespace zkr::detail
