#include "transport/native_session.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <system_error>
#include <thread>
#include <utility>

#include "core/batch.hpp"
#include "core/digest_md5.hpp"
#include "core/thread.hpp"
#include "transport/option_check.hpp"

namespace zkr::transport {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t read_bytes = std::size_t{64} << 10U;
/// Servers take no more than 1 MiB by default, but send whatever a node with a million children comes to.
constexpr std::size_t largest_reply_bytes = std::size_t{256} << 20U;
/// With more under way none is waited for alone, and a system call for each costs more than the way to another thread.
constexpr std::size_t few_requests = 16;
/// So does one for each of many that a thread submits in a row, with less than this in between.
constexpr int few_in_a_row = 4;
constexpr auto in_a_row = 10us;
/// What a handler has submitted waits no longer for the handlers behind it.
constexpr auto longest_hold = 1ms;
/// So much is worth a system call, and the server can begin with it.
constexpr std::size_t most_held_bytes = 4096;
constexpr auto longest_farewell = 1500ms;  // as libzookeeper waits for the answer to close_session

/// The session whose replies this thread works off.
thread_local const native_session* at_work = nullptr;

}  // namespace

/// A connection, or an attempt at one.
struct native_session::connection {
  explicit connection(server_address where) : to(std::move(where)) {}

  const server_address to;
  std::shared_ptr<wire::stream> wire;   ///< Set once, before anything is sent.
  std::atomic<bool> many_came = false;  ///< With the last read: as many requests are likely to follow.

  // Guarded by the session's mutex.
  std::string out;          ///< What the stream was not given yet.
  std::thread::id last_by;  ///< Who submitted the last request,
  time_point last_at;       ///< when,
  int row = 0;              ///< and how many in a row before it.
  bool flushing = false;    ///< Somebody gives it to the stream, and will come back for more.
  bool full = false;        ///< The stream takes no more; the scheduler's thread goes on when it does.
  bool due = false;         ///< The scheduler's thread will give it to the stream soon, with all that comes until then.
  bool held = false;        ///< So will a batch of handlers at its end,
  bool timed = false;       ///< and a timer.
};

/// How another thread hands something to the scheduler, which may go while that thread is busy.
struct native_session::way_back {
  std::mutex mutex;
  scheduler* clock;  // guarded by mutex; null: the session is over

  void cut() {
    const std::scoped_lock lock(mutex);
    clock = nullptr;
  }
};

native_session::native_session(const transport_options& options, sink& reports_to, surroundings here)
    : options_(options),
      sink_(reports_to),
      here_(std::move(here)),
      process_(detail::process_number()),
      protocol_(options),
      attempts_(options.handshake_timeout > duration::zero() ? options.handshake_timeout
                                                             : options.session_timeout * 2 / 3),
      back_(std::make_shared<way_back>()) {
  back_->clock = &here_.clock;
}

native_session::~native_session() { back_->cut(); }

bool native_session::is_own_process() const noexcept { return detail::process_number() == process_; }

template <typename Call>
void native_session::to_sink(Call&& call) {
  const std::scoped_lock delivering(delivery_);
  if (!muted_) call(sink_);
}

void native_session::log(int level, const std::string& line) {
  to_sink([&](sink& to) { to.on_log(level, line); });
}

// ---- from any thread ------------------------------------------------------------------------------------------------

result<void> native_session::open() {
  auto servers = check_options(options_);
  if (!servers) return std::move(servers).error();
  auto found = resolve(*servers, here_.names);
  if (!found) return std::move(found).error();
  {
    const std::scoped_lock lock(mutex_);
    if (!servers_.empty() || over_) return error(errc::invalid_state, "connect", {}, "opened twice, or closed already");
    servers_ = *std::move(servers);
    addresses_ = std::move(found->addresses);
  }
  here_.clock.post([self = shared_from_this(), problems = std::move(found->problems)] {
    for (const auto& problem : problems) self->log(4, "not resolved: " + problem);
    self->connect();
  });
  return {};
}

errc native_session::submit(std::uint64_t id, const wire::request& of, watch_mode watch) {
  if (!is_own_process()) return errc::closed;
  constexpr std::int32_t sequential = 2;  // the bit that CreateMode's sequential flags have in common
  const auto* const create = std::get_if<wire::create_request>(&of);
  if (create != nullptr && create->path == "/" && (create->flags & sequential) != 0 && !options_.chroot.empty()) {
    return errc::invalid_path;
  }
  std::unique_lock lock(mutex_);
  if (closing_) return errc::closed;
  if (over_ || !link_ || !open_) return errc::invalid_state;
  if (leaving_) return errc::overloaded;  // the end of the connection will be told
  const auto on = link_;
  const auto now = here_.clock.now();
  const auto code = protocol_.ask(on->out, id, of, now, watch);
  // What is submitted while replies are worked off goes when all are.
  if (code == errc::ok && at_work != this) send_soon(on, now, std::move(lock));
  return code;
}

/// At once where a request is alone, else together with those that are about to follow.
void native_session::send_soon(const link& on, time_point now, std::unique_lock<detail::spinning_mutex> lock) {
  const auto by = std::this_thread::get_id();
  on->row = by == on->last_by && now - on->last_at < in_a_row ? on->row + 1 : 0;
  on->last_by = by;
  on->last_at = now;
  // Makes the work that sends what has come together, and takes back the mark that says it will.
  const auto send_later = [&](bool connection::*mark) {
    return [weak = weak_from_this(), to = std::weak_ptr(on), mark] {
      const auto self = weak.lock();
      if (!self || !self->is_own_process()) return;
      // A batch may outlive the client and its scheduler. Closing sends what is left.
      const std::scoped_lock not_closed(self->back_->mutex);
      const auto there = self->back_->clock != nullptr ? to.lock() : nullptr;
      if (!there) return;
      std::unique_lock again(self->mutex_);
      (*there).*mark = false;
      self->flush(there, std::move(again));
    };
  };
  if (auto* const handlers = detail::batch::here()) {
    if (on->out.size() >= most_held_bytes) return flush(on, std::move(lock));
    if (!std::exchange(on->held, true)) handlers->at_end(send_later(&connection::held));
    if (std::exchange(on->timed, true)) return;
    lock.unlock();
    here_.clock.schedule(now + longest_hold, send_later(&connection::timed));
  } else if (protocol_.outstanding() <= few_requests && on->row < few_in_a_row && !on->many_came) {
    flush(on, std::move(lock));
  } else if (!std::exchange(on->due, true)) {
    lock.unlock();
    here_.clock.post(send_later(&connection::due));
  }
}

void native_session::flush(const link& on, std::unique_lock<detail::spinning_mutex> lock) {
  if (on->flushing || on->full || on->out.empty()) return;
  on->flushing = true;
  std::string bytes;
  while (!on->out.empty() && !on->full) {
    bytes.swap(on->out);
    lock.unlock();
    const auto sent = on->wire->write(bytes);
    lock.lock();
    // Where the connection is over whoever reads finds that out.
    if (sent.bytes < bytes.size() && !sent.over) {
      on->out.insert(0, bytes, sent.bytes);
      on->full = true;
    }
    bytes.clear();
  }
  if (on->out.empty()) on->out.swap(bytes);  // keeps its room
  on->flushing = false;
  const bool full = on->full;
  lock.unlock();
  if (!full) return;
  here_.clock.post([self = shared_from_this(), on] {
    if (self->link_ == on) self->wait_writable();
  });
}

bool native_session::leave_server() {
  if (!is_own_process()) return false;
  link on;
  {
    const std::scoped_lock lock(mutex_);
    if (over_ || leaving_ || !link_ || protocol_.connection() == 0 || addresses_.size() < 2) return false;
    on = link_;
  }
  here_.clock.post([self = shared_from_this(), on] {
    if (self->link_ == on) self->lose_connection("left for another server", parting::wanted);
  });
  return true;
}

result<void> native_session::set_servers(const std::string& hosts) {
  auto servers = parse_hosts(hosts);
  if (!servers) return std::move(servers).error();
  auto found = resolve(*servers, here_.names);
  if (!found) return std::move(found).error();
  {
    const std::scoped_lock lock(mutex_);
    if (over_) return error(errc::closed, "set_servers");
    servers_ = *std::move(servers);
    addresses_ = std::move(found->addresses);
    leaving_ = link_ && std::find(addresses_.begin(), addresses_.end(), link_->to) == addresses_.end();
  }
  here_.clock.post([self = shared_from_this(), problems = std::move(found->problems)] {
    for (const auto& problem : problems) self->log(4, "not resolved: " + problem);
    if (self->link_) return self->leave_if_answered();
    self->stop_timer();  // a pause was for other servers
    self->connect();
  });
  return {};
}

void native_session::close(unique_function<void()> done) {
  back_->cut();
  here_.clock.post(
      [self = shared_from_this(), done = std::move(done)]() mutable { self->begin_closing(std::move(done)); });
}

void native_session::abandon() {
  back_->cut();
  {
    const std::scoped_lock delivering(delivery_);
    muted_ = true;
  }
  {
    const std::scoped_lock lock(mutex_);
    if (servers_.empty() || closing_) return;
  }
  here_.clock.post([self = shared_from_this()] { self->begin_closing([] {}); });
}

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
void native_session::on_connected() {
  {
    std::unique_lock lock(mutex_);
    protocol_.handshake(link_->out, here_.clock.now());
    flush(link_, std::move(lock));
  }
  wait_readable();
}

void native_session::wait_readable() {
  link_->wire->when_readable([weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->read();
  });
}

void native_session::wait_writable() {
  link_->wire->when_writable([weak = weak_from_this()] {
    const auto self = weak.lock();
    if (!self) return;
    std::unique_lock lock(self->mutex_);
    self->link_->full = false;
    self->flush(self->link_, std::move(lock));
  });
}

void native_session::read() {
  thread_local const auto room = std::make_unique<std::array<char, read_bytes>>();
  const auto on = link_;
  const auto got = on->wire->read(room->data(), room->size());
  if (got.over) {
    auto why = on->wire->why_over();
    // Some servers would want to hear of TLS first. Who refuses the connection is none of them.
    const bool was_open = why == on->wire->stream::why_over() || why == std::generic_category().message(ECONNRESET);
    if (was_open && !protocol_.connected() && !options_.tls) why += ", before an answer; is it a port for TLS?";
    return lose_connection(why);
  }
  std::string_view bytes(room->data(), got.bytes);
  if (!received_.empty()) bytes = received_.append(bytes);
  const auto* const outer = std::exchange(at_work, this);
  const bool goes_on = work_off(on, bytes);
  at_work = outer;
  if (!goes_on) return;
  if (received_.empty()) {
    received_ = bytes;
  } else {
    received_.erase(0, received_.size() - bytes.size());
  }
  flush(on, std::unique_lock(mutex_));
  wait_readable();
}

// Leaves the beginning of a frame that is not complete. @return false where the connection is over.
bool native_session::work_off(const link& on, std::string_view& received) {
  for (std::size_t frames = 0;; ++frames) {
    on->many_came.store(frames > few_requests, std::memory_order_relaxed);
    const auto next = wire::split_frame(received, largest_reply_bytes);
    if (next.status == wire::frame_status::need_more) return true;
    if (next.status == wire::frame_status::bad_length) {
      lose_connection("not ZooKeeper's protocol");
      return false;
    }
    received.remove_prefix(next.consumed);
    on_frame(next.frame);
    if (link_ != on) return false;
  }
}

void native_session::on_frame(std::string_view frame) {
  using kind = protocol::arrival::kind;
  if (!protocol_.connected()) return on_handshake(frame);
  const auto now = here_.clock.now();
  protocol::arrival what;
  {
    const std::scoped_lock lock(mutex_);
    what = protocol_.take(frame, now);
  }
  if (what.what == kind::nonsense) return lose_connection("a reply that nobody has asked for");
  if (what.what == kind::farewell) return finish_closing();
  if (login_) return on_login_answer(what);
  if (what.header.code == errc::session_closed_require_auth) {
    end({.what = session_event::kind::auth_failed, .reason = "the server takes requests only behind a login"});
    return to_sink([&](sink& to) { fail(to, {what.of}, errc::auth_failed, now); });
  }
  auto code = errc::ok;
  if (what.what != kind::nothing) {
    to_sink([&](sink& to) { code = report(to, what, protocol_.connection(), now, options_.chroot); });
  }
  if (code == errc::auth_failed) return end({.what = session_event::kind::auth_failed});
  leave_if_answered();
}

void native_session::on_handshake(std::string_view frame) {
  std::optional<session_event> event;
  {
    const std::scoped_lock lock(mutex_);
    event = protocol_.greeted(frame, here_.clock.now());
  }
  if (!event) return lose_connection("no answer to a handshake, but something else");
  if (event->what == session_event::kind::expired) return end(*event);
  attempts_.answered(event->at - attempt_at_);
  quiet_ = false;
  refusals_ = 0;
  arm();
  if (!options_.login && !options_.kerberos) return greet(*event);
  greeting_ = *event;
  if (options_.login) {
    login_ = std::make_shared<login>(*options_.login, detail::random_nonce());
    return on_login_step(login_->begin());
  }
  const auto make = wire::find_kerberos();
  if (make == nullptr) return on_login_step({wire::sasl_step::kind::refused, "this program has no Kerberos"});
  login_ = make(*options_.kerberos, link_->to.name.empty() ? link_->to.ip : link_->to.name);
  log_in_aside([](wire::sasl_login& with) { return with.begin(); });
}

// ---- the login: nothing else is under way meanwhile, for its answers overtake others ----------------------------------

void native_session::send_token(std::string_view token) {
  std::unique_lock lock(mutex_);
  (void)protocol_.ask(link_->out, 0, wire::sasl_request{token}, here_.clock.now());
  flush(link_, std::move(lock));
}

void native_session::on_login_answer(const protocol::arrival& what) {
  if (closing_ || what.what != protocol::arrival::kind::reply) return;  // to a ping
  std::optional<std::string_view> token;
  if (what.header.code == errc::ok) {
    const auto reply = wire::decode_reply(what.body, wire::opcode::sasl);
    if (const auto* sasl = std::get_if<wire::sasl_reply>(&reply.body)) token = sasl->token;
  }
  if (options_.login) return on_login_step(login_->take(what.header.code, token));
  log_in_aside([code = what.header.code, said = std::string(token.value_or("")), has = token.has_value()](auto& with) {
    return with.take(code, has ? std::optional<std::string_view>(said) : std::nullopt);
  });
}

// Kerberos may block for as long as nobody answers. The session is kept by pings meanwhile, and others are not held up.
void native_session::log_in_aside(unique_function<wire::sasl_step(wire::sasl_login&)> step) {
  auto work = [back = back_, weak = weak_from_this(), on = std::weak_ptr(link_), with = login_,
               step = std::move(step)]() mutable {
    auto next = step(*with);
    with.reset();
    const std::scoped_lock lock(back->mutex);
    if (back->clock == nullptr) return;
    back->clock->post([weak, on, next = std::move(next)] {
      const auto self = weak.lock();
      if (self && self->link_ && self->link_ == on.lock()) self->on_login_step(next);
    });
  };
  try {
    detail::start_thread("zkr-kerberos", std::move(work)).detach();
  } catch (const std::system_error&) {
    lose_connection("there is no thread to be had for a login by Kerberos");
  }
}

void native_session::on_login_step(const wire::sasl_step& next) {
  using kind = wire::sasl_step::kind;
  // Who has a session may have a ticket again before it ends. Who has none yet is told at once.
  const bool gives_up = next.is == kind::refused || (next.is == kind::unready && !greeting_.resumed);
  if (gives_up) return end({.what = session_event::kind::auth_failed, .reason = next.text});
  switch (next.is) {
    case kind::send: return send_token(next.text);
    case kind::done: login_.reset(); return greet(greeting_);
    default: return lose_connection(next.text);
  }
}

void native_session::greet(const session_event& event) {
  {
    const std::scoped_lock lock(mutex_);
    open_ = true;
  }
  to_sink([&](sink& to) { to.on_session_event(event); });
}

// ---- losses -----------------------------------------------------------------------------------------------------------

/// The connection goes once all is answered, where its server is in the list no more.
void native_session::leave_if_answered() {
  {
    const std::scoped_lock lock(mutex_);
    if (!leaving_ || !link_ || protocol_.outstanding() > 0) return;
  }
  lose_connection("its server is in the list no more", parting::wanted);
}

void native_session::lose_connection(const std::string& why, parting how) {
  if (closing_) return finish_closing();
  std::deque<protocol::question> unanswered;
  bool connected = false;
  std::size_t servers = 0;
  const auto where = link_->to.ip + ":" + std::to_string(link_->to.port) + ": ";
  refusals_ = link_->wire && link_->wire->refused() ? refusals_ + 1 : 0;
  {
    const std::scoped_lock lock(mutex_);
    connected = open_;
  }
  drop_link();
  {
    const std::scoped_lock lock(mutex_);
    unanswered = protocol_.lost();
    servers = addresses_.size();
  }
  if (connected || !quiet_) log(connected ? 4 : 6, where + why);
  if (!connected) to_sink([&](sink& to) { to.on_trouble(where + why); });
  // Who has a session may find a server that takes him, or get another certificate in time. Who has none yet is told at once.
  if (refusals_ >= servers && protocol_.connection() == 0) {
    return end({.what = session_event::kind::auth_failed, .reason = why});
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
  if (!protocol_.connected()) return lose_connection("no answer to the handshake in time");
  {
    std::unique_lock lock(mutex_);
    const auto due = protocol_.due(now);
    if (due == protocol::duty::ping) {
      (void)protocol_.ask(link_->out, 0, wire::ping_request{}, now);
      flush(link_, std::move(lock));
    } else if (due == protocol::duty::give_up) {
      lock.unlock();
      return lose_connection("silent for too long");
    }
  }
  arm();
}

void native_session::look_names_up() {
  std::vector<server_name> servers;
  {
    const std::scoped_lock lock(mutex_);
    if (looking_up_ || std::none_of(servers_.begin(), servers_.end(), needs_lookup)) return;
    looking_up_ = true;
    servers = servers_;
  }
  try {
    detail::start_thread("zkr-resolve", [self = shared_from_this(), servers = std::move(servers)] {
      auto found = resolve(servers, {self->here_.names.find, [](auto&) {}});
      const std::scoped_lock lock(self->mutex_);
      self->looking_up_ = false;
      if (!found || servers != self->servers_) return;  // better the old addresses than none
      self->addresses_ = in_order_of(self->addresses_, std::move(found->addresses));
    }).detach();
  } catch (const std::system_error&) {  // no thread to be had
    const std::scoped_lock lock(mutex_);
    looking_up_ = false;
  }
}

// ---- the end --------------------------------------------------------------------------------------------------------

void native_session::begin_closing(unique_function<void()> done) {
  if (const auto others = farewell_.lock()) return others->push_back(std::move(done));
  if (closing_) return done();
  const auto waiting = std::make_shared<farewell>();
  waiting->push_back(std::move(done));
  farewell_ = waiting;
  std::deque<protocol::question> unanswered;
  bool connected = false;
  {
    std::unique_lock lock(mutex_);
    over_ = closing_ = true;
    connected = link_ && protocol_.connected();
    unanswered = protocol_.forget();
    if (connected) {
      (void)protocol_.ask(link_->out, 0, wire::close_session_request{}, here_.clock.now());
      flush(link_, std::move(lock));
    }
  }
  to_sink([&](sink& to) { fail(to, unanswered, errc::closing, here_.clock.now()); });
  if (!connected) return finish_closing();
  stop_timer();
  timer_ = here_.clock.schedule(here_.clock.now() + longest_farewell,
                                [self = shared_from_this(), waiting] { self->finish_closing(); });
}

void native_session::finish_closing() {
  const auto waiting = farewell_.lock();
  stop_timer();
  drop_link();
  {
    const std::scoped_lock lock(mutex_);
    (void)protocol_.lost();
  }
  {
    const std::scoped_lock delivering(delivery_);
    muted_ = true;
  }
  if (!waiting) return;
  farewell_.reset();
  for (auto& done : *waiting) done();
}

}  // namespace zkr::transport
