#include "cli/partitions/shard_loop.hpp"

#include <fmt/format.h>
#include <poll.h>
#include <signal.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <list>
#include <map>
#include <memory>

#include "cli/common/acl_check.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/common/follow.hpp"
#include "cli/common/runnable.hpp"
#include "cli/common/text.hpp"
#include "cli/files/temporary_directory.hpp"
#include "cli/partitions/partition_job.hpp"
#include "cli/partitions/supervisor_factory.hpp"
#include "cli/run/crash_options.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::cli {
namespace {

/// The pause before a command that has exited by itself is run again.
constexpr duration shard_restart_delay = std::chrono::seconds(1);
/// How long the tool waits for the server after its last command has exited. Then it closes the session regardless.
constexpr duration shard_leave_timeout = std::chrono::seconds(5);

/// Prints the errors after which the library retries, so that a member never fails in silence.
class shard_observer final : public observer {
 public:
  void on_background_error(const error& problem) override {
    if (problem.operation() == "checkpoint") return;  // The loop reports the outcome of each release.
    fmt::print(stderr, "zkr: warning: {}\n", printable(problem.message()));
  }
};

/// One thread does all the work. Signals, the library's threads and the supervisors only wake it.
class shard_loop {
 public:
  shard_loop(const connection_settings& connection, const shard_settings& settings, const supervisor_factory& factory,
             std::string checkpoint_directory)
      : connection_(connection),
        settings_(settings),
        factory_(factory),
        job_settings_{.path = settings.group.path,
                      .id = settings.group.id,
                      .checkpoint_directory = std::move(checkpoint_directory),
                      .drain_timeout = settings.group.drain_timeout.value_or(duration::zero()),
                      .kill = {.leftover_wait = default_leftover_wait}} {}

  int run() {
    auto options = make_client_options(connection_);
    options.warn_before = settings_.warn_before;
    if (!options.observer) options.observer = std::make_shared<shard_observer>();
    connecting_.emplace(
        [this, options = std::move(options)] {
          return connect_as_holder(
              connection_, options,
              {.timeout = connection_.timeout.value_or(default_timeout), .stop = stop_.get_token()},
              factory_.all_clear());
        },
        mail_->wake());
    while (!finished()) {
      wait();
      while (const auto number = signals_.read()) on_signal(*number);
      take_connection();
      while (auto work = mail_->take()) (*work)();
      if (boot_clock::now() >= recreated_by_) give_up_group();
      for (auto job = jobs_.begin(); job != jobs_.end();) job = advance(*job) ? jobs_.erase(job) : std::next(job);
    }
    for (const auto& entry : releases_) on_unconfirmed(entry.second, "the server has not answered");
    stop_.request_stop();
    connecting_.reset();
    config_watch_ = {};
    group_.reset();
    client_.close();
    return *status_;
  }

 private:
  struct pending_release {
    int number = 0;
    partition_job::checkpoint checkpoint = partition_job::checkpoint::unchanged;
  };

  [[nodiscard]] auto poster() const {
    return [weak = std::weak_ptr(mail_)](unique_function<void()> work) {
      if (const auto to = weak.lock()) to->put(std::move(work));
    };
  }

  bool finished() {
    if (!status_ || !jobs_.empty()) return false;
    exit_by_ = std::min(exit_by_, boot_clock::now() + shard_leave_timeout);
    return (!is_member_ && releases_.empty()) || boot_clock::now() >= exit_by_;
  }

  void wait() {
    int timeout_ms = connecting_ ? connecting_->remind(connection_) : -1;
    if (!jobs_.empty() || status_ || recreated_by_ != no_deadline) {  // the library does not report renewals
      const auto timeout = std::chrono::duration_cast<std::chrono::milliseconds>(client_.session().timeout);
      timeout_ms = static_cast<int>(std::clamp<std::int64_t>(timeout.count() / 40, 10, 100));
    }
    std::vector<pollfd> polled{{signals_.fd(), POLLIN, 0}, {mail_->fd(), POLLIN, 0}};
    for (const auto& job : jobs_) polled.push_back({job.fd(), POLLIN, 0});
    poll(polled.data(), polled.size(), timeout_ms);
    mail_->wake().clear();
  }

  void take_connection() {
    auto connected = connecting_ ? connecting_->take() : std::nullopt;
    if (!connected) return;
    connecting_.reset();
    if (!*connected) return leave(complain_about_connecting(connected->error(), connection_));
    client_ = std::move(**connected);
    const auto& path = settings_.group.path;
    if (const int status = check_acl(client_, settings_.group.acl, {.directory = path, .relied_on = {path}});
        status != exit_status::ok) {
      return leave(status);
    }
    if (status_) return;
    // SIGTERM is sent `warn` before the lease ends. A command has three quarters of that time, and SIGKILL the rest.
    using std::chrono::milliseconds;
    const auto warn = settings_.warn_before.value_or(client_.session().timeout / 10);
    job_settings_.kill.reserve =
        std::min(std::clamp<duration>(warn / 4, milliseconds(50), milliseconds(1000)), warn / 2);
    auto options = settings_.group;
    options.drain_timeout = std::nullopt;
    const auto timeout = connection_.timeout.value_or(default_timeout) + options.id_wait;
    group_.emplace(client_, std::move(options));
    auto on_assigned = [this, post = poster()](partition owned) {
      post([this, owned = std::move(owned)]() mutable { start_job(std::move(owned)); });
    };
    group_->async_join(
        {.on_assigned = std::move(on_assigned), .on_revoked = [post = poster()](int) { post([] {}); }},
        [this, post = poster()](result<void> end) { post([this, end = std::move(end)] { on_joined(end); }); },
        {.timeout = timeout, .stop = stop_.get_token()});
  }

  void on_joined(const result<void>& end) {
    if (status_) return;
    is_member_ = end.has_value();
    if (end) {
      watch_group();
      return log("joined {} as {}", printable(settings_.group.path), printable(settings_.group.id));
    }
    const auto code = end.error().code();
    leave(complain(end.error(), code == errc::node_exists ? "give each process its own --id, or raise --id-wait"
                                : code == errc::no_node   ? "give --count to create the group"
                                                          : ""));
  }

  /// A running member never creates its group again. So that a service manager can restart it, the tool exits instead.
  void watch_group() {
    auto on_change = [this, post = poster()](const node_change& config) {
      post([this, is_gone = !config.node && !config.problem] {
        recreated_by_ = is_gone ? std::min(recreated_by_, boot_clock::now() + client_.session().timeout) : no_deadline;
      });
    };
    config_watch_ = client_.watch(join_path(settings_.group.path, "config"), std::move(on_change));
  }

  void give_up_group() {
    recreated_by_ = no_deadline;
    if (status_) return;
    leave(complain(error(errc::no_node, "shard", settings_.group.path,
                         "the partition group was deleted, or the servers have lost their data"),
                   "run zkr shard with --count to create the group again"));
  }

  void start_job(partition owned) {
    auto& job = jobs_.emplace_back(std::move(owned), job_settings_, [post = poster()] { post([] {}); });
    if (status_ || job.partition().at_risk().stop_requested()) return;
    auto supervisor = factory_.new_supervisor();
    const auto started = supervisor ? job.start(*std::move(supervisor)) : supervisor.error();
    if (!started) return leave(complain(started.error()));
    log("partition {}: started, fencing token {}", job.partition().number(), job.partition().fencing_token());
  }

  /// @return true if the job is over, and its partition is being released.
  bool advance(partition_job& job) {
    if (status_ && !is_member_) job.terminate();
    if (const auto outcome = job.poll()) on_job_end(job, *outcome);
    if (job.running()) return false;
    if (!status_ && boot_clock::now() < job.keep_until && !job.partition().at_risk().stop_requested()) return false;
    log("partition {}: released", job.partition().number());
    const std::pair key(job.partition().number(), job.partition().fencing_token());
    const auto fate = job.release([this, post = poster(), key](result<void> end) {
      post([this, key, end = std::move(end)] {
        const auto release = releases_.extract(key);
        if (release && !end) on_unconfirmed(release.mapped(), end.error().message());
      });
    });
    releases_[key] = {key.first, fate};
    if (fate == partition_job::checkpoint::dropped) fail_departure();
    return true;
  }

  void on_unconfirmed(const pending_release& release, std::string_view why) {
    if (release.checkpoint != partition_job::checkpoint::sent) return;
    fmt::print(stderr, "zkr: warning: partition {} may keep its previous checkpoint: {}\n", release.number,
               printable(why));
    fail_departure();
  }

  /// Exit status 0 promises that every partition was handed over with its checkpoint.
  void fail_departure() {
    if (status_ == exit_status::ok) status_ = exit_status::failure;
  }

  /// Reports a command that has failed while it was being terminated. The tool's own signals are not failures.
  static void warn_of_failure(const partition_job& job) {
    const int status = job.exit_status();
    if (status == 0 || status == 128 + SIGTERM || status == 128 + SIGKILL || !job.has_run()) return;
    fmt::print(stderr,
               "zkr: warning: the command of partition {} exited with status {} while it was being terminated\n",
               job.partition().number(), status);
  }

  void on_job_end(partition_job& job, partition_job::outcome outcome) {
    const int number = job.partition().number();
    switch (outcome) {
      case partition_job::outcome::terminated:
        warn_of_failure(job);
        if (status_ || job.partition().revoked()) return;
        return fmt::print(stderr, "zkr: partition {} was lost or was about to be lost, so its command was terminated\n",
                          number);
      case partition_job::outcome::exited:
        if (status_) return warn_of_failure(job);
        fmt::print(stderr, "zkr: the command of partition {} exited with status {}; {}\n", number, job.exit_status(),
                   settings_.restart ? "running it again in 1s" : "leaving the group");
        if (!settings_.restart) return leave(job.exit_status());
        job.keep_until = boot_clock::now() + shard_restart_delay;
        return;
      case partition_job::outcome::vanished:
        fmt::print(stderr, "zkr: a supervising process of partition {} has ended, so its command is not running\n",
                   number);
        return leave(exit_status::failure);
      case partition_job::outcome::unsupervised:
        exit_without_release(fmt::format(
            "both supervising processes of partition {} were killed, so processes of its command may still be running",
            number));
    }
  }

  void on_signal(int number) {
    if (number == SIGUSR1 || number == SIGUSR2) {
      for (const auto& job : jobs_) job.forward(number);
    } else if (std::any_of(jobs_.begin(), jobs_.end(), [](const auto& job) { return job.has_survivors(); })) {
      exit_without_release("exiting although processes of a command are still running");
    } else if (status_) {
      is_member_ = false;  // a second signal does not wait for the next owners
    } else {
      leave(exit_status::ok, settings_.restart_grace);
    }
  }

  /// Starts to leave the group. The library then revokes the partitions, which terminates their commands.
  void leave(int status, std::optional<duration> grace = std::nullopt) {
    if (status_) return;
    status_ = status;
    if (!is_member_) return;
    auto done = [this, post = poster()](result<void> end) { post([this, end = std::move(end)] { on_left(end); }); };
    const call_options wait{.timeout = connection_.timeout.value_or(default_timeout)};
    if (grace) return group_->async_leave_for_restart(*grace, std::move(done), wait);
    group_->async_drain(std::move(done), wait);
  }

  void on_left(const result<void>& end) {
    is_member_ = false;
    const bool was_ignored =
        std::any_of(jobs_.begin(), jobs_.end(), [](const auto& job) { return !job.partition().revoked(); });
    if (end || end.error().code() != errc::timed_out || !was_ignored) return;
    fmt::print(stderr,
               "zkr: warning: the planner has not answered within --timeout, so the commands are terminated without "
               "waiting for their next owners; run zkr doctor {}\n",
               printable(settings_.group.path));
  }

  /// Skips all destructors. They would close the session, which would hand the partitions to other members at once.
  [[noreturn]] static void exit_without_release(std::string_view reason) {
    fmt::print(stderr, "zkr: {}; not releasing the partitions, which ends with the session timeout at the latest\n",
               reason);
    std::_Exit(exit_status::failure);
  }

  template <typename... Arguments>
  void log(fmt::format_string<Arguments...> format, Arguments&&... arguments) const {
    if (connection_.verbose)
      fmt::print(stderr, "zkr: {}\n", fmt::format(format, std::forward<Arguments>(arguments)...));
  }

  const connection_settings& connection_;
  const shard_settings& settings_;
  const supervisor_factory& factory_;
  partition_job::settings job_settings_;
  signal_source signals_{SIGTERM, SIGINT, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2};
  const std::shared_ptr<inbox<unique_function<void()>>> mail_ = std::make_shared<inbox<unique_function<void()>>>();
  std::stop_source stop_;
  std::optional<background_connect> connecting_;
  client client_;
  std::optional<partition_group> group_;
  subscription config_watch_;
  time_point recreated_by_ = no_deadline;  ///< Set while the group does not exist.
  std::list<partition_job> jobs_;
  std::optional<int> status_;  ///< Set as soon as the tool starts to leave.
  bool is_member_ = false;     ///< From the end of the join until the tool stops waiting for the drain.
  /// The releases that the server has not confirmed yet, by partition and fencing token.
  std::map<std::pair<int, std::int64_t>, pending_release> releases_;
  time_point exit_by_ = no_deadline;
};

}  // namespace

int run_shard(const connection_settings& connection, const shard_settings& settings, const inherited_signals& signals) {
  if (const int status = prepare_crash_options(connection); status != exit_status::ok) return status;
  if (const int status = check_runnable(settings.command.front()); status != exit_status::ok) return status;
  std::error_code ignored;
  std::string directory = std::filesystem::absolute(temporary_directory(), ignored) / "zkr-shard-XXXXXX";
  if (mkdtemp(directory.data()) == nullptr) {
    return complain(error(errc::io_error, "create a directory for checkpoints", directory, std::strerror(errno)),
                    "set TMPDIR to a writable directory");
  }
  const auto clean_up = [&] { std::filesystem::remove_all(directory, ignored); };
  const auto factory = supervisor_factory::start(settings.command, signals, clean_up);
  if (!factory) {
    clean_up();
    return complain(factory.error());
  }
  return shard_loop(connection, settings, *factory, directory).run();
}

}  // namespace zkr::cli
