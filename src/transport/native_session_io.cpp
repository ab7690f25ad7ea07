#include <array>
#include <thread>
#include <utility>

#include "core/batch.hpp"
#include "transport/native_session.hpp"

// Sending requests in batches, and reading replies.
namespace zkr::transport {
namespace {

constexpr std::size_t read_bytes = std::size_t{64} << 10U;
/// Servers accept at most 1 MiB by default, but their replies have no limit, as for a znode with a million children.
constexpr std::size_t largest_reply_bytes = std::size_t{256} << 20U;

/// The session whose replies this thread is processing.
thread_local const native_session* reading = nullptr;

}  // namespace

errc native_session::submit(std::uint64_t id, const wire::request& of, watch_mode watch) {
  if (!is_own_process()) return errc::closed;
  std::unique_lock lock(mutex_);
  if (phase_ != phase::ready) return phase_ >= phase::closing ? errc::closed : errc::invalid_state;
  if (link_->is_unlisted) return errc::overloaded;  // The caller retries after the disconnect, which follows soon.
  const auto on = link_;
  const auto now = here_.clock.now();
  const auto code = protocol_.ask(on->out.bytes(), id, of, now, watch);
  // read() sends the requests that are submitted while it processes replies.
  if (code == errc::ok && reading != this) send_soon(on, now, std::move(lock));
  return code;
}

// Sends a request of the transport itself, for which the sink does not wait.
void native_session::send_own(const wire::request& of) {
  std::unique_lock lock(mutex_);
  (void)protocol_.ask(link_->out.bytes(), 0, of, here_.clock.now());
  flush(link_, std::move(lock));
}

void native_session::send_soon(const link& on, time_point now, std::unique_lock<detail::spinning_mutex> lock) {
  using trigger = send_buffer::trigger;
  auto* const batch = detail::batch::here();
  const auto wanted = on->out.on_request(std::this_thread::get_id(), now, protocol_.outstanding(), batch != nullptr);
  if (wanted.now) return flush(on, std::move(lock));
  lock.unlock();
  if (batch != nullptr && wanted.at_batch_end) batch->at_end(flush_task(on, trigger::batch_end));
  if (wanted.by_timer) here_.clock.schedule(now + send_buffer::longest_hold, flush_task(on, trigger::timer));
  if (wanted.on_scheduler) here_.clock.post(flush_task(on, trigger::scheduler));
}

unique_function<void()> native_session::flush_task(const link& on, send_buffer::trigger which) {
  return [weak = weak_from_this(), to = std::weak_ptr(on), which] {
    const auto self = weak.lock();
    if (!self || !self->is_own_process()) return;
    // This task may run at the end of a batch of handlers, after the client and its scheduler have been destroyed. The task
    // then does nothing, which loses no request, because close() has sent the remaining bytes.
    const std::scoped_lock not_closed(self->mailbox_->mutex);
    const auto there = self->mailbox_->clock != nullptr ? to.lock() : nullptr;
    if (!there) return;
    std::unique_lock lock(self->mutex_);
    there->out.on_trigger(which);
    self->flush(there, std::move(lock));
  };
}

void native_session::flush(const link& on, std::unique_lock<detail::spinning_mutex> lock) {
  if (!on->out.begin_flush()) return;
  for (auto bytes = on->out.next_write(); !bytes.empty(); bytes = on->out.next_write()) {
    lock.unlock();
    const auto sent = on->wire->write(bytes);
    lock.lock();
    on->out.on_written(sent.over ? bytes.size() : sent.bytes);  // If the connection has ended, read() handles that.
  }
  const bool is_blocked = on->out.end_flush();
  lock.unlock();
  if (!is_blocked) return;
  here_.clock.post([self = shared_from_this(), on] {
    if (self->link_ == on) self->wait_writable();
  });
}

void native_session::wait_readable() {
  // A closed stream calls no handler, so `on` is the current connection or an element of `overdue_`.
  link_->wire->when_readable([weak = weak_from_this(), on = link_.get()] {
    if (const auto self = weak.lock()) on == self->link_.get() ? self->read() : self->on_late_reply(on);
  });
}

void native_session::wait_writable() {
  link_->wire->when_writable([weak = weak_from_this(), on = link_.get()] {
    const auto self = weak.lock();
    if (!self || on != self->link_.get()) return;
    std::unique_lock lock(self->mutex_);
    self->link_->out.on_writable();
    self->flush(self->link_, std::move(lock));
  });
}

void native_session::read() {
  thread_local const auto room = std::make_unique<std::array<char, read_bytes>>();
  const auto on = link_;
  const auto got = on->wire->read(room->data(), room->size());
  if (got.over) {
    auto why = on->wire->end_reason();
    // Suggest causes only if the server has accepted the TCP connection and then closed it during the handshake.
    if (why.cause == cause::closed && !protocol_.connected() && !options_.tls)
      why.text +=
          " before the handshake response; check whether this port requires TLS, or the server has no quorum, is "
          "read-only or has reached maxClientCnxns or maxCnxns";
    return lose_connection(why);
  }
  std::string_view bytes(room->data(), got.bytes);
  if (!on->partial_frame.empty()) bytes = on->partial_frame.append(bytes);
  const auto* const outer = std::exchange(reading, this);
  const bool goes_on = process_frames(on, bytes);
  reading = outer;
  if (!goes_on) return;
  if (on->partial_frame.empty()) {
    on->partial_frame = bytes;
  } else {
    on->partial_frame.erase(0, on->partial_frame.size() - bytes.size());
  }
  std::unique_lock lock(mutex_);
  const auto partial = got.bytes == 0 || on->partial_frame.empty()
                           ? std::nullopt
                           : protocol_.take_partial(on->partial_frame, here_.clock.now());
  flush(on, std::move(lock));
  if (partial) to_sink([&](sink& to) { to.on_partial_reply(*partial); });
  wait_readable();
}

// Leaves an incomplete frame in `received`. Returns false if the connection has ended.
bool native_session::process_frames(const link& on, std::string_view& received) {
  for (std::size_t frames = 0;; ++frames) {
    on->out.on_replies(frames);
    const auto next = wire::split_frame(received, largest_reply_bytes);
    if (next.status == wire::frame_status::need_more) return true;
    if (next.status == wire::frame_status::bad_length) {
      lose_connection({cause::other_protocol, "the server does not use the ZooKeeper protocol on this port"});
      return false;
    }
    received.remove_prefix(next.consumed);
    on_frame(next.frame);
    if (link_ != on) return false;
  }
}

void native_session::on_frame(std::string_view frame) {
  if (phase_ == phase::connecting) return on_handshake(frame);
  const auto now = here_.clock.now();
  protocol::arrival what;
  std::vector<protocol::arrival> refusals;
  {
    const std::scoped_lock lock(mutex_);
    what = protocol_.take(frame, now);
    const bool is_followed = what.what != protocol::arrival::kind::nonsense;
    while (const auto next = is_followed ? protocol_.take_refusal() : std::nullopt) refusals.push_back(*next);
  }
  on_arrival(what, now);
  for (const auto& one : refusals) {
    if (one.what != protocol::arrival::kind::reply) continue;
    to_sink([&](sink& to) { report(to, one, protocol_.connection(), now, options_.chroot); });
  }
}

void native_session::on_arrival(const protocol::arrival& what, time_point now) {
  using kind = protocol::arrival::kind;
  if (what.what == kind::nonsense)
    return lose_connection({cause::closed, "the server sent a reply that matches no request"});
  if (what.what == kind::farewell && what.header.code == errc::ok) to_sink([](sink& to) { to.on_close_confirmed(); });
  if (what.what == kind::farewell) return finish_closing();
  if (link_->login) return on_login_reply(what);
  if (what.header.code == errc::session_closed_require_auth) {
    end({.what = session_event::kind::auth_failed,
         .reason = "the server accepts requests only after SASL authentication or another authentication that it "
                   "enforces (sessionRequireClientSASLAuth or enforce.auth.enabled)"});
    return to_sink([&](sink& to) { fail(to, {what.of}, errc::auth_failed, now); });
  }
  // The server has not restored the watches, so reconnect. Otherwise, later replies would arrive without the events of those
  // watches, and a stale cache would seem current.
  if (what.header.xid == wire::xid_set_watches && what.header.code == errc::throttled) {
    lose_connection({cause::closed, "the server throttled the request that restores the watches"});
    return to_sink([&](sink& to) { fail(to, {what.of}, errc::connection_loss, now); });
  }
  auto code = errc::ok;
  if (what.what != kind::nothing) {
    to_sink([&](sink& to) { code = report(to, what, protocol_.connection(), now, options_.chroot); });
  }
  if (code == errc::auth_failed) return end({.what = session_event::kind::auth_failed});
  leave_if_unlisted();
}

}  // namespace zkr::transport
