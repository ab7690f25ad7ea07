#include "zkrecipes/server.hpp"

#include <algorithm>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "core/event_loop.hpp"
#include "server/admin/admin_commands.hpp"
#include "server/admin/figures.hpp"
#include "server/option_mapping.hpp"
#include "server/server_impl.hpp"
#include "server/storage/snapshot_text.hpp"
#include "wire/stream.hpp"
#include "wire/tcp.hpp"
#include "wire/tls.hpp"

namespace zkr::backend {
namespace {

class tls_acceptor final : public wire::acceptor {
 public:
  tls_acceptor(std::unique_ptr<wire::acceptor> plain, std::shared_ptr<wire::tls_wrapper> tls)
      : plain_(std::move(plain)), tls_(std::move(tls)) {}

  void accept(handler then) override {
    plain_->accept(
        [tls = tls_, then = std::move(then)](std::shared_ptr<wire::stream> bytes, wire::endpoint from) mutable {
          then(bytes == nullptr ? nullptr : tls->wrap(std::move(bytes), {}), std::move(from));
        });
  }
  [[nodiscard]] wire::endpoint local() const override { return plain_->local(); }

 private:
  const std::unique_ptr<wire::acceptor> plain_;
  const std::shared_ptr<wire::tls_wrapper> tls_;
};

wire::tls_setup::role role_of(client_certificates wanted) noexcept {
  using role = wire::tls_setup::role;
  switch (wanted) {
    case client_certificates::demanded: return role::server_needs_certificate;
    case client_certificates::taken: return role::server_wants_certificate;
    case client_certificates::ignored: break;
  }
  return role::server;
}

result<std::unique_ptr<wire::acceptor>> listen_by_tls(detail::event_loop& loop, const server_options& options) {
  const auto make = wire::find_tls();
  if (make == nullptr) {
    return error(errc::unsupported, "start server", {}, "tls: this program is not linked with zkrecipes_tls");
  }
  auto plain = wire::listen_tcp(loop, {options.address, options.tls_port});
  if (!plain) return plain;
  return std::unique_ptr<wire::acceptor>(std::make_unique<tls_acceptor>(
      *std::move(plain), make({.is = role_of(options.certificates), .files = *options.tls}, loop)));
}

/// Listens on the plaintext port, the TLS port or both, in that order. The server reports the first as its port.
result<std::vector<std::unique_ptr<wire::acceptor>>> open_acceptors(detail::event_loop& loop,
                                                                    const server_options& options) {
  std::vector<std::unique_ptr<wire::acceptor>> all;
  if (!options.only_tls) {
    auto plain = wire::listen_tcp(loop, {options.address, options.port});
    if (!plain) return std::move(plain).error();
    all.push_back(*std::move(plain));
  }
  if (options.tls) {
    auto secure = listen_by_tls(loop, options);
    if (!secure) return std::move(secure).error();
    all.push_back(*std::move(secure));
  }
  return all;
}

}  // namespace
}  // namespace zkr::backend

namespace zkr {

using namespace backend;

result<server> server::start(const server_options& options) {
  if (std::optional<error> bad = find_invalid_option(options)) return *std::move(bad);
  auto users = users_of(options);
  if (!users) return std::move(users).error();
  database state(options.last_zxid);
  std::unique_ptr<store> disk;
  if (!options.data_dir.empty()) {
    const store_options where{options.data_dir,   options.data_log_dir,   options.snap_count,    options.snapshots_kept,
                              options.slow_fsync, options.snap_log_bytes, options.purge_at_start};
    auto opened = store::open(make_posix_file_system(), where, state);
    if (!opened) return std::move(opened).error();
    disk = *std::move(opened);
  }
  auto loop = std::make_unique<detail::event_loop>();
  auto listening = open_acceptors(*loop, options);
  if (!listening) return std::move(listening).error();
  return server(std::make_unique<impl>(options, *std::move(users), std::move(loop), *std::move(listening),
                                       std::move(disk), std::move(state)));
}

server::server(std::unique_ptr<impl> state) noexcept : impl_(std::move(state)) {}
server::server(server&& other) noexcept = default;

server& server::operator=(server&& other) noexcept {
  const server former(std::exchange(impl_, std::move(other.impl_)));
  return *this;
}

server::~server() {
  // NOLINTNEXTLINE(bugprone-unused-return-value): a forked child has no thread to join, so it abandons its copy.
  if (impl_ != nullptr && impl_->origin.inherited()) static_cast<void>(impl_.release());
}

std::uint16_t server::port() const noexcept { return impl_->facts.port; }

std::uint16_t server::secure_port() const noexcept { return impl_->tls_port; }

std::string server::connect_string() const {
  std::string address = impl_->facts.address;
  if (address == "0.0.0.0") address = "127.0.0.1";
  if (address == "::") address = "::1";
  if (address.find(':') != std::string::npos) address = "[" + address + "]";
  return address + ":" + std::to_string(port());
}

result<void> server::change(const server_options& options) {
  if (std::optional<error> bad = find_invalid_option(options)) return *std::move(bad);
  auto users = users_of(options);
  if (!users) return std::move(users).error();
  return impl_->call([&]() -> result<void> {
    if (impl_->listener == nullptr) return error(errc::closed, "change", {}, "the server has stopped");
    impl_->core.change(to_processor(options, *std::move(users)));
    impl_->listener->change(to_listener(options, impl_->disk.get()));
    return {};
  });
}

recovery_report server::recovery() const {
  recovery_report report;
  if (impl_->disk == nullptr) return report;
  const recovered& found = impl_->disk->report();
  report.snapshot = found.snapshot;
  report.transactions = found.transactions;
  report.notes = found.notes;
  return report;
}

std::optional<error> server::failure() const {
  const std::lock_guard lock(impl_->mutex);
  return impl_->failure;
}

void server::stop() noexcept {
  if (impl_ != nullptr && !impl_->origin.inherited()) impl_->stop();
}

void server::pause() {
  impl_->call([this] {
    const std::lock_guard lock(impl_->mutex);
    impl_->paused = true;
  });
}

void server::resume() {
  impl_->call([this] {
    if (impl_->listener != nullptr) impl_->listener->tick();
    const std::lock_guard lock(impl_->mutex);
    impl_->paused = false;
  });
}

void server::drop_connections() {
  impl_->call([this] {
    if (impl_->listener != nullptr) impl_->listener->drop_connections();
  });
}

void server::begin_lag() {
  impl_->call([this] { impl_->core.begin_lag(); });
}

void server::end_lag() {
  impl_->call([this] {
    impl_->core.end_lag();
    if (impl_->listener != nullptr) impl_->listener->flush();
  });
}

std::string server::snapshot() const {
  return impl_->call([this] { return snapshot_text(impl_->core.state()); });
}

result<std::int64_t> server::restore(std::string_view snapshot, restore_wait wait) {
  return impl_->restore(snapshot, wait == restore_wait::for_leases);
}

result<std::int64_t> server::impl::restore(std::string_view snapshot, bool after_leases) {
  database state;
  if (auto failed = read_snapshot_text(snapshot, state); !failed) return std::move(failed).error();
  return call([&]() -> result<std::int64_t> {
    if (listener == nullptr || (after_leases && !wait_out_leases())) {
      return error(errc::closed, "restore", {}, "the server has stopped");
    }
    state.restore_zxid(std::max(state.last_zxid(), core.state().last_zxid() + 1));
    if (disk != nullptr) {
      if (auto failed = disk->restart(state); !failed) return std::move(failed).error();
    }
    listener->drop_connections();
    core.restore(std::move(state), listener->now());
    const std::int64_t zxid = core.state().last_zxid();
    core.remove_orphans(listener->now());
    listener->flush();
    events.write(log_level::warning, "restored", {{"zxid", hex(zxid)}});
    return zxid;
  });
}

// Delays a restore until no client can still believe that it holds a lock. A lock's lease ends before its session's
// deadline, so it is enough to wait for the latest deadline among the sessions that own ephemeral znodes. The wait blocks
// the server's thread, so no client can renew its lease meanwhile.
bool server::impl::wait_out_leases() {
  const time_point start = listener->now().now;
  time_point end = start;
  for (const auto& [owner, nodes] : core.state().nodes().ephemerals_by_session()) {
    if (const session* const holder = core.sessions().find(owner)) end = std::max(end, holder->deadline);
  }
  if (end == start) return true;
  events.write(log_level::warning, "restore_waits", {{"wait_ms", std::to_string(whole_ms(end - start))}});
  listener->drop_connections();
  std::unique_lock lock(mutex);
  return !changed.wait_for(lock, end - start, [this] { return stopping; });
}

void server::impl::stop_disk() {
  disk->stop();
  const auto why = disk->why_incomplete();
  if (!why) return;
  if (std::unique_lock lock(mutex); !failure) {
    failure = why;
    lock.unlock();
    events.write(log_level::error, "data_failed", {{"error", why->message()}});
  }
  if (const auto saved = disk->rescue(core.state())) {
    events.write(log_level::warning, "data_saved",
                 {{"snapshot", *saved},
                  {"note", "the next start, or zkr data check, shows how to choose between this file and the others"}});
  } else {
    events.write(log_level::error, "data_not_saved",
                 {{"error", saved.error().message()}, {"zxid", hex(disk->durable())}});
  }
}

errc server::may_do_all(std::string_view authorization, std::string_view address) const {
  const std::size_t blank = authorization.find(' ');
  const std::string_view scheme = authorization.substr(0, blank);
  const auto credentials = blank == std::string_view::npos ? std::string_view() : authorization.substr(blank + 1);
  return impl_->call([&] {
    const processor& core = impl_->core;
    const auto who = authenticate(scheme, credentials, address, core.options().super_digest);
    if (!who || who->empty()) return errc::auth_failed;
    // Only the superuser is allowed, so this checks against an ACL that grants nothing. The root's ACL is not used, because
    // on a new server any client can add itself to that ACL.
    return permits({{0, "world", "anyone"}}, perms::all, *who) ? errc::ok : errc::no_auth;
  });
}

bool server::cut_off(std::int64_t session_id) {
  return impl_->call([this, session_id] { return impl_->listener != nullptr && impl_->listener->cut_off(session_id); });
}

bool server::expire_session(std::int64_t session_id) {
  return impl_->call([this, session_id] {
    if (impl_->listener == nullptr) return false;
    const bool found = impl_->core.expire(session_id, impl_->listener->now());
    impl_->listener->flush();
    return found;
  });
}

fault_injector server::faults() const { return fault_injector(impl_->faults); }

void server::step_clock(std::chrono::milliseconds by) {
  constexpr std::chrono::milliseconds most = std::chrono::hours(24 * 3650);
  impl_->call([this, by = std::clamp(by, std::chrono::milliseconds(0), most)] {
    if (impl_->listener != nullptr) impl_->listener->step_clock(by);
  });
}

bool server::set_next_sequence(const std::string& path, std::int32_t number) {
  return impl_->call([&] { return impl_->core.set_next_sequence(path, number); });
}

std::vector<std::int64_t> server::sessions() const {
  return impl_->call([this] {
    std::vector<std::int64_t> ids;
    for (const auto& [id, one] : impl_->core.sessions().all()) ids.push_back(id);
    std::sort(ids.begin(), ids.end());
    return ids;
  });
}

server_statistics server::statistics() const {
  return impl_->call([this] {
    const processor& core = impl_->core;
    server_statistics now;
    const auto& counted = core.statistics().requests;
    for (std::size_t i = 1; i < counted.size(); ++i) {
      const auto opcode = static_cast<std::int32_t>(i) - static_cast<std::int32_t>(processor_statistics::opcode_offset);
      if (counted[i] != 0) now.requests[opcode] = counted[i];
    }
    now.packets_received = core.statistics().received;
    now.packets_sent = core.statistics().sent;
    now.expired_sessions = core.statistics().expired_sessions;
    now.connections = impl_->listener != nullptr ? impl_->listener->connections() : 0;
    now.sessions = core.sessions().size();
    now.nodes = core.state().nodes().size();
    now.watches = core.watch_count();
    now.last_zxid = core.state().last_zxid();
    return now;
  });
}

std::string server::admin(std::string_view command, const std::map<std::string, std::string>& parameters) {
  return impl_->call([&] { return admin_answer(command, parameters, impl_->core, impl_->facts_now(), impl_->now()); });
}

std::vector<std::string> server::admin_commands() { return admin_command_names(); }

std::string server::metrics() const {
  return impl_->call([this] { return backend::metrics(impl_->core, impl_->facts, impl_->now()); });
}

}  // namespace zkr
