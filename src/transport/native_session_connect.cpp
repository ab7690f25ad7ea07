#include <algorithm>
#include <utility>

#include "transport/native_connection.hpp"

// Connecting, pinging, and reconnecting after a connection is lost.
namespace zkr::transport {

// ---- connections ----------------------------------------------------------------------------------------------------

void native_session::connect() {
  link on;
  const auto now = attempt_at_ = here_.clock.now();
  {
    const std::scoped_lock lock(mutex_);
    if (over_) return;
    link_ = on = std::make_shared<connection>(addresses_[next_address_++ % addresses_.size()]);
    leaving_ = false;
    attempt_until_ = now + attempts_.begin(now, addresses_.size(), protocol_.timeout(), protocol_.ends_at());
  }
  arm();
  on->wire = here_.connect(on->to);
  on->wire->when_writable([weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->on_connected();
  });
}

// A stream that was closed calls nothing back: what runs here is of the present link.
dialer native_session::current_server() {
  const std::scoped_lock lock(mutex_);
  if (!link_) return {};
  return [connect = here_.connect, to = link_->to] { return connect(to); };
}

void native_session::on_connected() {
  {
    std::unique_lock lock(mutex_);
    protocol_.handshake(link_->out, here_.clock.now());
    link_->has_handshake = true;
    flush(link_, std::move(lock));
  }
  wait_readable();
}

// ---- losses -----------------------------------------------------------------------------------------------------------

/// The connection goes once all is answered, where its server is in the list no more.
void native_session::leave_if_answered() {
  {
    const std::scoped_lock lock(mutex_);
    if (!leaving_ || !link_ || protocol_.outstanding() > 0) return;
  }
  lose_connection("the server was removed from the server list", parting::wanted);
}

void native_session::on_leave_wanted(const link& from, bool behind_one_name) {
  if (behind_one_name) {
    const auto now = here_.clock.now();
    const bool limits_itself = attempts_.in_a_hurry(attempt_at_) && !protocol_.connected();
    attempts_.hurry(now, protocol_.timeout());
    if (limits_itself) return;
  }
  if (from && link_ == from) lose_connection("switching to another server", parting::wanted);
}

// A host often has an IPv4 and an IPv6 address while its server listens on one of them. If that one has rejected us, a failure
// at the other is no reason to keep trying.
void native_session::count_refusal(const std::string& why) {
  const auto& tried = link_->to;
  if (link_->wire && link_->wire->refused()) {
    refusal_ = why;
    if (std::find(refused_by_.begin(), refused_by_.end(), tried) == refused_by_.end()) refused_by_.push_back(tried);
    ++refusals_;
    return;
  }
  const auto is_ipv6 = [](const server_address& one) { return one.ip.find(':') != std::string::npos; };
  const bool same_host = std::any_of(refused_by_.begin(), refused_by_.end(), [&](const server_address& one) {
    return one.name == tried.name && one.port == tried.port && is_ipv6(one) != is_ipv6(tried);
  });
  refusals_ = same_host ? refusals_ + 1 : 0;
}

void native_session::lose_connection(const std::string& why, parting how) {
  if (closing_) return finish_closing();
  std::deque<protocol::question> unanswered;
  bool connected = false;
  std::size_t servers = 0;
  const auto where = host_and_port(link_->to.ip, link_->to.port) + ": ";
  count_refusal(why);
  {
    const std::scoped_lock lock(mutex_);
    connected = open_;
    failures_.keep_only(addresses_);
  }
  if (connected) {
    failures_.clear();
  } else if (how == parting::unwanted) {
    failures_.add(link_->to, why, link_->wire && link_->wire->refused());
  }
  drop_link();
  {
    const std::scoped_lock lock(mutex_);
    unanswered = protocol_.lost();
    servers = addresses_.size();
  }
  if (connected || !quiet_) log(connected ? 4 : 6, where + why);
  if (!connected) to_sink([&](sink& to) { to.on_trouble(failures_.most_telling()); });
  // Who has a session may find a server that takes him, or get another certificate in time. Who has none yet is told at once.
  if (refusals_ >= servers && protocol_.connection() == 0) {
    return end({.what = session_event::kind::auth_failed, .reason = refusal_});
  }
  to_sink([&](sink& to) {
    const auto now = here_.clock.now();
    if (connected) {
      to.on_session_event({.what = session_event::kind::disconnected, .connection = protocol_.connection(), .at = now});
    }
    fail(to, unanswered, errc::connection_loss, now);
  });
  const auto now = here_.clock.now();
  if (connected) attempts_.lost(now, protocol_.timeout(), how == parting::wanted);
  const auto pause = attempts_.pause(now, servers, protocol_.timeout(), here_.random);
  if (connected || pause > duration::zero()) look_names_up();
  if (pause == duration::zero()) return connect();
  // None has answered: they are tried again later, by then under other addresses perhaps.
  quiet_ = true;
  set_timer(now + pause, [](native_session& self) { self.connect(); });
}

void native_session::end(session_event why) {
  std::deque<protocol::question> unanswered;
  drop_link();
  {
    const std::scoped_lock lock(mutex_);
    over_ = true;
    unanswered = protocol_.lost();
  }
  stop_timer();
  why.at = here_.clock.now();
  why.connection = protocol_.connection();
  to_sink([&](sink& to) {
    to.on_session_event(why);
    fail(to, unanswered, why.what == session_event::kind::expired ? errc::session_expired : errc::auth_failed, why.at);
  });
}

void native_session::drop_link() {
  link last;
  {
    const std::scoped_lock lock(mutex_);
    last = std::exchange(link_, nullptr);
    leaving_ = open_ = false;
  }
  login_.reset();
  received_.clear();
  if (last && last->wire) last->wire->close();
}

// ---- time -----------------------------------------------------------------------------------------------------------

void native_session::stop_timer() {
  ++timers_;  // one that is about to run finds that it is over
  if (timer_ != 0) here_.clock.cancel(std::exchange(timer_, 0));
}

void native_session::set_timer(time_point at, void (*then)(native_session&)) {
  stop_timer();
  timer_ = here_.clock.schedule(at, [weak = weak_from_this(), then, armed = timers_] {
    const auto self = weak.lock();
    if (!self || self->timers_ != armed) return;
    self->timer_ = 0;
    then(*self);
  });
}

void native_session::arm() {
  auto at = attempt_until_;
  if (const std::scoped_lock lock(mutex_); protocol_.connected()) at = protocol_.next_due();
  set_timer(at, [](native_session& self) { self.look_after(); });
}

void native_session::look_after() {
  if (!link_) return;
  const auto now = here_.clock.now();
  if (!protocol_.connected()) return lose_connection(connect_failures::handshake_timed_out);
  {
    std::unique_lock lock(mutex_);
    const auto due = protocol_.due(now);
    if (due == protocol::duty::ping) {
      (void)protocol_.ask(link_->out, 0, wire::ping_request{}, now);
      flush(link_, std::move(lock));
    } else if (due == protocol::duty::give_up) {
      lock.unlock();
      return lose_connection("the server stopped responding");
    }
  }
  arm();
}

// ---- host names -----------------------------------------------------------------------------------------------------

void native_session::look_names_up() {
  std::vector<server_name> servers;
  {
    const std::scoped_lock lock(mutex_);
    if (over_ || looking_up_ || !has_host_names(servers_)) return;
    servers = servers_;
  }
  const auto report = [back = back_, weak = weak_from_this(), servers](const lookup_progress& progress) {
    const std::scoped_lock lock(back->mutex);
    if (back->clock == nullptr) return;
    back->clock->post([weak, servers, progress] {
      if (const auto self = weak.lock()) self->on_lookup(servers, progress);
    });
  };
  looking_up_ = true;
  if (here_.start_lookups(servers, here_.names, report)) return;
  lookup_progress nothing;
  nothing.failure.emplace(errc::resolve_failed, "connect", "", "cannot start a thread to resolve the host names");
  on_lookup(servers, nothing);
}

void native_session::on_lookup(const std::vector<server_name>& servers, const lookup_progress& progress) {
  if (progress.complete()) looking_up_ = false;
  bool is_first = false;
  {
    const std::scoped_lock lock(mutex_);
    if (over_ || servers != servers_) return;
    is_first = addresses_.empty();
    addresses_ = progress.merged_with(addresses_);
  }
  if (protocol_.connection() == 0 && !quiet_) {
    for (const auto& problem : progress.problems) log(4, "cannot resolve a server address: " + problem);
  }
  if (!is_first) return;
  if (progress.failure) return to_sink([&](sink& to) { to.on_open_failed(*progress.failure); });
  to_sink([](sink& to) { to.on_trouble({}); });
  connect();
}

}  // namespace zkr::transport
