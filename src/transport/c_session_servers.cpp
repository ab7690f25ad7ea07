#include <algorithm>
#include <utility>

#include "core/event_loop.hpp"
#include "transport/addresses/attempts.hpp"
#include "transport/c_session.hpp"
#include "transport/peer_socket.hpp"
#include "wire/tcp.hpp"

// The choice of servers for a session, when the user changes the list or host names resolve to other addresses.
//
// The library's zoo_set_servers() has three faults. It compares addresses without their ports, so it ignores a list
// that differs only in ports. It keeps a list that cannot be resolved. And when it leaves a server, it closes the
// socket on the calling thread without an event, so that partly sent requests and outstanding replies mix with those of
// the next connection. It therefore gets only numeric addresses, all of them new to it, and only while it is
// disconnected or nothing is in flight.
namespace zkr::transport {
namespace {

using namespace std::chrono_literals;

bool same_set(const std::vector<server_address>& a, const std::vector<server_address>& b) {
  return a.size() == b.size() && std::all_of(a.begin(), a.end(), [&](const auto& one) { return is_listed(b, one); });
}

}  // namespace

result<void> c_session::set_servers(const std::string& hosts) {
  auto servers = parse_hosts(hosts);
  if (!servers) return std::move(servers).error();
  auto found = resolve(*servers, names_, addresses());
  if (!found) return std::move(found).error();
  c_handle* handle = nullptr;
  zhandle_t* zh = nullptr;
  bool is_first = false;
  {
    const std::scoped_lock lock(mutex_);
    if (closing_) return error(errc::closed, "set_servers");
    is_first = opened_ && addresses_.empty();
    if (is_first) busy_ = true;
    servers_ = *std::move(servers);
    addresses_ = std::move(found->addresses);
    addresses_changed_ = true;
    if (connected_ && current_) {
      handle = current_.get();
      zh = handle->zh;
      ++handle->users;
    }
  }
  log_problems(found->problems);
  if (is_first) start_first_handle();
  if (handle != nullptr) {
    const auto at = peer_of(zh);
    const std::scoped_lock lock(mutex_);
    // Leave the current server if the new list lacks it. If the connection has ended meanwhile, there is nothing to do,
    // because the library gets the new list after a disconnect.
    if (connected_ && addresses_changed_ && (!at || !is_listed(addresses_, *at))) leaving_ = true;
    if (--handle->users == 0) idle_.notify_all();
  }
  pump();
  return {};
}

// Shuts the connection down, which makes the library fail the outstanding requests. The library then gets a list that starts
// with the next server. With its old list, the library might return to the server that it has just left (ZOOKEEPER-2466),
// and that server may accept connections without answering.
bool c_session::leave_server() {
  if (!is_own_process()) return false;
  c_handle* handle = nullptr;
  zhandle_t* zh = nullptr;
  {
    std::unique_lock lock(mutex_);
    if (leaving_ || left_ || closing_ || over_ || !current_) return false;
    if (!connected_) {
      // The library waits for 2/3 T at a server that accepts connections without answering. A new list makes it leave
      // that server.
      if (!settled_) return false;
      std::rotate(addresses_.begin(), addresses_.begin() + 1, addresses_.end());
      addresses_changed_ = true;
      lock.unlock();
      change_servers();
      return true;
    }
    handle = current_.get();
    zh = handle->zh;
    ++handle->users;
  }
  const auto at = peer_of(zh);
  bool gone = false;
  if (at) {
    {
      const std::scoped_lock lock(mutex_);
      const auto here = std::find(addresses_.begin(), addresses_.end(), *at);
      gone = here != addresses_.end();
      if (gone) {
        std::rotate(addresses_.begin(), here + 1, addresses_.end());
        addresses_changed_ = true;
      }
    }
    gone = gone && hang_up_on(*at);
  }
  const std::scoped_lock lock(mutex_);
  if (--handle->users == 0) idle_.notify_all();
  return gone;
}

// With delivery_ held, after a disconnect. Limits the attempt to reconnect, because the library would wait for a silent
// server until the lease has run out.
void c_session::limit_attempt(const session_event& loss) {
  const auto now = clock_.now();
  if (muted_) return;
  const auto until = now + attempts::limit_of_holder(now - loss.at, std::min(negotiated_timeout_, sink_.pace()));
  if (until >= sink_.lease_ends()) return;
  clock_.schedule(until, [weak = weak_from_this(), loss] {
    const auto self = weak.lock();
    if (!self) return;
    {
      const std::scoped_lock delivering(self->delivery_);
      if (const std::scoped_lock lock(self->mutex_); self->connection_ != loss.connection) return;
      self->limit_attempt(loss);
    }
    (void)self->leave_server();
  });
}

std::vector<server_address> c_session::addresses() {
  if (!is_own_process()) return {};
  const std::scoped_lock lock(mutex_);
  return addresses_;
}

// Passes a changed server list to the library, if that is safe now.
void c_session::change_servers() {
  c_handle* handle = nullptr;
  zhandle_t* zh = nullptr;
  pending_call* call = nullptr;
  std::string list;
  {
    const std::scoped_lock lock(mutex_);
    if (!addresses_changed_ || pumping_ || closing_ || over_ || !current_ || current_->zh == nullptr) return;
    if (connected_ && (!leaving_ || outstanding_ > 0 || !held_.empty())) return;
    // After a reconnect, the library may be in the middle of sending its own packets (`flushed_` is false). The list then
    // stays unchanged for now, and this function runs again when send_probe() gets its reply.
    if (!connected_ || flushed_) {
      list = connect_string(addresses_, 0);
      left_ = connected_;
      addresses_changed_ = leaving_ = false;
    }
    handle = current_.get();
    zh = handle->zh;
    call = &calls_.acquire();
    call->what = pending_call::kind::probe;
    call->handle = handle;
    call->submitted = clock_.now();
    pumping_ = true;
    give(*call);
  }
  if (!list.empty()) {
    // Disables the library's warnings, because one warning prints the server list while zoo_set_servers() frees that list. The
    // warnings stay disabled. Otherwise, the I/O thread could already be printing that warning at the next change of the list.
    limit_log_level(ZOO_LOG_LEVEL_ERROR);
    handle->log.gate().begin_epoch();
    // First set a dummy address. The library then closes its socket, if it has one, and treats the real list as entirely new.
    zoo_set_servers(zh, "127.255.255.254:1");
    zoo_set_servers(zh, list.c_str());
  }
  const auto code = to_errc(send_probe(zh, *call));  // also wakes the I/O thread, which waits on a closed socket
  const std::scoped_lock lock(mutex_);
  pumping_ = false;
  if (code != errc::ok) refuse(*call, code);
  if (left_) post_drain();
  if (--handle->users == 0) idle_.notify_all();
}

// With delivery_ held.
void c_session::report_left() {
  session_event event;
  std::vector<pending_call*> given_up;
  {
    const std::scoped_lock lock(mutex_);
    if (!std::exchange(left_, false)) return;
    connected_ = false;
    event.connection = connection_;
    given_up = give_up_held(true);
  }
  event.at = clock_.now();
  sink_.on_session_event(event);
  limit_attempt(event);
  fail(given_up, errc::connection_loss);
}

// ---- names ----------------------------------------------------------------------------------------------------------
//
// A DNS change does not end a working connection. After a disconnect, the names are looked up repeatedly until there is
// a new connection.

void c_session::resolve_names() {
  std::vector<server_name> servers;
  {
    const std::scoped_lock lock(mutex_);
    if (looking_up_ || closing_ || over_ || connected_) return;
    if (!has_host_names(servers_)) return;
    looking_up_ = true;
    servers = servers_;
  }
  const auto report = [weak = weak_from_this(), servers](const lookup_progress& progress) {
    if (const auto self = weak.lock()) self->on_lookup(servers, progress);
  };
  if (!resolve_in_background(servers, names_, report)) on_lookup(servers, progress_without_thread(servers));
}

void c_session::on_lookup(const std::vector<server_name>& servers, const lookup_progress& progress) {
  bool is_first = false;
  bool has_addresses = false;
  {
    const std::scoped_lock lock(mutex_);
    if (progress.complete()) looking_up_ = false;
    if (closing_ || over_) return;
    if (servers == servers_) {
      is_first = addresses_.empty();
      auto merged = is_first ? progress.first_list(addresses_of(servers, options_.known_addresses))
                             : progress.merged_with(addresses_);
      // Drops the addresses of deleted names, which another ensemble may inherit. libzookeeper believes any server that
      // calls the session expired.
      const auto is_withdrawn = [](const server_address& one) { return one.withdrawn; };
      if (!std::all_of(merged.begin(), merged.end(), is_withdrawn)) std::erase_if(merged, is_withdrawn);
      if (!same_set(addresses_, merged)) addresses_changed_ = true;
      addresses_ = std::move(merged);
    }
    // The log uses the scheduler, which may be gone as soon as the lock is released.
    if (progress.complete()) log_problems(progress.problems);
    has_addresses = !addresses_.empty();
    if (is_first && has_addresses) busy_ = true;
    if (progress.complete() && (has_addresses || !progress.unanswered.empty())) arm_lookup();
  }
  if (!has_addresses) {
    if (progress.unanswered.empty()) return report_open_failure(*progress.failure);
    const std::scoped_lock delivering(delivery_);
    if (!muted_) sink_.on_trouble(describe_failed_lookup(progress.problems.front()));
    return;
  }
  if (is_first) return start_first_handle();
  pump();
}

// With mutex_ held. The scheduler does not run the task inside this call.
void c_session::arm_lookup() {
  if (connected_ || closing_ || lookup_ != 0) return;
  const auto pause = std::clamp<duration>(options_.session_timeout / 6, 100ms, 10s);
  lookup_ = clock_.schedule(clock_.now() + pause, [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (!self) return;
    {
      const std::scoped_lock lock(self->mutex_);
      self->lookup_ = 0;
    }
    self->resolve_names();
  });
}

dialer c_session::current_server() {
  auto* const loop = dynamic_cast<detail::event_loop*>(&clock_);
  std::unique_lock lock(mutex_);
  if (loop == nullptr || !connected_ || !current_) return {};
  auto* const handle = current_.get();
  auto* const zh = handle->zh;
  ++handle->users;
  lock.unlock();
  const auto peer = peer_of(zh);
  lock.lock();
  if (--handle->users == 0) idle_.notify_all();
  if (!peer) return {};
  return [loop, to = *peer] { return wire::connect_tcp(*loop, {to.ip, to.port}); };
}

}  // namespace zkr::transport
