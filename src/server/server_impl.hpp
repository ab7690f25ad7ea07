#pragma once

#include <condition_variable>
#include <future>
#include <mutex>
#include <thread>

#include "core/event_loop.hpp"
#include "core/thread.hpp"
#include "server/faults/fault_board.hpp"
#include "server/listener.hpp"
#include "server/option_mapping.hpp"
#include "server/storage/store.hpp"
#include "zkrecipes/server.hpp"

namespace zkr {
namespace backend {

inline std::int64_t wall_ms() {
  const auto since_1970 = std::chrono::system_clock::now().time_since_epoch();
  return std::chrono::duration_cast<std::chrono::milliseconds>(since_1970).count();
}

}  // namespace backend

/// A running server: its parts, its thread, and the way in which other threads run work on that thread.
struct server::impl {
  impl(const server_options& options, backend::sasl_secrets users, std::unique_ptr<detail::event_loop> with,
       std::vector<std::unique_ptr<wire::acceptor>> from, std::unique_ptr<backend::store> on_disk,
       backend::database state)
      : loop(std::move(with)),
        events(options.log, options.log_from),
        disk(std::move(on_disk)),
        core(backend::to_processor(options, std::move(users)), {loop->now(), backend::wall_ms()}, std::move(state),
             disk.get(), &events),
        tls_port(options.tls ? from.back()->local().port : std::uint16_t{0}),
        listener(std::make_unique<backend::listener>(core, *loop, std::move(from.front()),
                                                     backend::to_listener(options, disk.get()), backend::wall_ms,
                                                     disk.get(), faults)),
        on_failure(options.on_failure),
        slow_fsync(options.slow_fsync),
        facts(listener->facts()) {
    if (from.size() > 1) listener->also_listen(std::move(from.back()));
    core.remove_orphans(listener->now());
    if (disk != nullptr) {
      const auto released = [this] {
        if (listener != nullptr) listener->release();
      };
      disk->start([this, released] { loop->post(released); },
                  [this](error why) { loop->post([this, why = std::move(why)] { fail(why); }); },
                  [this](backend::store_event what) { loop->post([this, what] { tell(what); }); });
    }
    log_start(options);
    listener->flush();
    listener->start();
    thread = detail::start_thread(options.thread_name, [this] { loop->run(); });
  }

  ~impl() { stop(); }

  // Also works after the server has stopped.
  [[nodiscard]] backend::instant now() const {
    return listener != nullptr ? listener->now() : backend::instant{loop->now(), backend::wall_ms()};
  }

  [[nodiscard]] backend::server_facts& facts_now() { return listener != nullptr ? listener->facts() : facts; }

  // Runs `work` on the server's thread, even while the server is paused, and waits for it. Once the server is stopping,
  // it runs `work` on the calling thread instead.
  template <typename F>
  auto call(F work) {
    std::packaged_task<decltype(work())()> task(std::move(work));
    auto done = task.get_future();
    {
      std::unique_lock lock(mutex);
      if (!stopping) {
        tasks.emplace_back([&task] { task(); });
        changed.notify_all();
        lock.unlock();
        loop->post([this] { run_tasks(); });
        return done.get();
      }
    }
    const std::lock_guard ended(end_mutex);
    task();
    return done.get();
  }

  // Runs on the server's thread. A paused server stays in this function, so that nothing else happens.
  void run_tasks() {
    std::unique_lock lock(mutex);
    while (true) {
      while (!tasks.empty()) {
        unique_function<void()> next = std::move(tasks.front());
        tasks.erase(tasks.begin());
        lock.unlock();
        next();
        next = nullptr;
        lock.lock();
      }
      if (!paused || stopping) break;
      changed.wait(lock, [this] { return !paused || stopping || !tasks.empty(); });
    }
  }

  result<std::int64_t> restore(std::string_view snapshot, bool after_leases);
  // Blocks the server's thread until all leases have ended. Returns false if the server is stopped in the meantime.
  bool wait_out_leases();
  // Call it after the server's thread has ended. It saves a snapshot if the files no longer hold the whole state.
  void stop_disk();

  // Handles a disk failure on the server's thread. Closes all connections, because a reply could report a lost write.
  void fail(const error& why) {
    {
      const std::lock_guard lock(mutex);
      failure = why;
    }
    events.write(log_level::error, "data_failed", {{"error", why.message()}});
    listener->shut();
    if (on_failure) on_failure(why);
  }

  void stop() noexcept {
    const std::lock_guard once(end_mutex);
    {
      const std::lock_guard lock(mutex);
      stopping = true;
      changed.notify_all();
    }
    if (!thread.joinable()) return;
    // Post the stop, so that the calls that are already waiting complete first.
    loop->post([this] {
      run_tasks();
      loop->stop();
    });
    thread.join();
    listener.reset();
    if (disk != nullptr) {
      stop_disk();
      disk->unlock();
    }
    events.finish();
    std::uint64_t requests = 0;
    for (const std::uint64_t one : core.statistics().requests) requests += one;
    events.write(log_level::info, "stopped",
                 {{"uptime_ms", std::to_string(backend::wall_ms() - facts.started_ms)},
                  {"requests", std::to_string(requests)},
                  {"sessions", std::to_string(core.sessions().size())}});
  }

  void log_start(const server_options& options) {
    if (disk != nullptr) {
      const backend::recovered& found = disk->report();
      events.write(log_level::info, "recovered",
                   {{"snapshot", found.snapshot},
                    {"transactions", std::to_string(found.transactions)},
                    {"nodes", std::to_string(core.state().nodes().size())},
                    {"sessions", std::to_string(core.sessions().size())}});
      for (const std::string& note : found.notes) events.write(log_level::warning, "repaired", {{"note", note}});
      if (disk->may_lack_logs()) {
        events.write(log_level::warning, "logs_may_be_missing",
                     {{"directory", disk->folder().logs()},
                      {"note",
                       "no transaction log follows the snapshot, so later writes may be missing; if the logs are in "
                       "another directory, stop the server and name it with dataLogDir or --data-log"}});
      }
    }
    events.write(log_level::info, "started",
                 {{"version", std::string(backend::server_version.substr(0, backend::server_version.find(',')))},
                  {"address", facts.address},
                  {"port", std::to_string(facts.port)},
                  {"data", options.data_dir.empty() ? "none" : options.data_dir}});
  }

  void tell(const backend::store_event& what) {
    const std::string ms = std::to_string(backend::whole_ms(what.took));
    if (what.kind == backend::store_event::what::disk_was_slow) {
      events.warn_rate_limited("slow_fsync", {{"limit_ms", std::to_string(slow_fsync.count())}, {"took_ms", ms}});
    } else if (what.kind == backend::store_event::what::files_pile_up) {
      events.write(log_level::warning, "files_pile_up",
                   {{"snapshots", std::to_string(what.files.snapshots)},
                    {"bytes", std::to_string(what.files.bytes)},
                    {"note",
                     "the server never deletes old snapshots and logs, so they will fill the disk; set "
                     "autopurge.purgeInterval=1 in zoo.cfg and restart it"}});
    } else {
      events.write(log_level::info, "snapshot", {{"zxid", backend::hex(what.zxid)}, {"took_ms", ms}});
    }
  }

  const detail::process_origin origin;
  std::mutex end_mutex;
  std::mutex mutex;
  std::condition_variable changed;
  std::vector<unique_function<void()>> tasks;  // guarded by mutex
  bool paused = false;                         // guarded by mutex
  bool stopping = false;                       // guarded by mutex
  std::optional<error> failure;                // guarded by mutex

  // While the server runs, only its thread uses the members below.
  std::shared_ptr<backend::fault_board> faults = std::make_shared<backend::fault_board>();
  std::unique_ptr<detail::event_loop> loop;
  backend::event_log events;
  std::unique_ptr<backend::store> disk;
  backend::processor core;
  const std::uint16_t tls_port;
  std::unique_ptr<backend::listener> listener;
  const std::function<void(const error&)> on_failure;

  const std::chrono::milliseconds slow_fsync;
  backend::server_facts facts;
  std::thread thread;
};

}  // namespace zkr
