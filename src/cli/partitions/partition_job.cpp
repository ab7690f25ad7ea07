#include "cli/partitions/partition_job.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <utility>

#include "cli/common/exit_status.hpp"
#include "cli/common/runnable.hpp"

namespace zkr::cli {
namespace {

/// The signals of a kill or a crash, which can stop a command in the middle of a write.
constexpr std::pair<int, const char*> abrupt_ends[] = {{SIGKILL, "SIGKILL"}, {SIGSEGV, "SIGSEGV"}, {SIGBUS, "SIGBUS"},
                                                       {SIGABRT, "SIGABRT"}, {SIGILL, "SIGILL"},   {SIGFPE, "SIGFPE"},
                                                       {SIGXFSZ, "SIGXFSZ"}};

}  // namespace

partition_job::partition_job(zkr::partition owned, const settings& options, const std::function<void()>& wake)
    : partition_(std::move(owned)),
      settings_(options),
      checkpoint_file_(
          fmt::format("{}/{}-{}", options.checkpoint_directory, partition_.number(), partition_.fencing_token())),
      on_risk_(partition_.at_risk(), wake),
      on_loss_(partition_.lost(), wake) {}

result<void> partition_job::start(descriptor supervisor) {
  const auto stored = partition_.checkpoint();
  const descriptor file(::open(checkpoint_file_.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
  errno = ENOSPC;  // the reason for a short write
  if (file.get() < 0 || ::write(file.get(), stored.data(), stored.size()) != std::ssize(stored)) {
    return error(errc::io_error, "write the checkpoint file", checkpoint_file_, std::strerror(errno));
  }
  socket_ = std::move(supervisor);
  started_ = true;
  announced_ = partition_.valid_until();
  send({.what = to_supervisor::kind::run, .valid_until = announced_, .settings = settings_.kill},
       fmt::format("ZKR_PARTITION={1}{0}ZKR_FENCING_TOKEN={2}{0}ZKR_PATH={3}{0}ZKR_ID={4}{0}ZKR_CHECKPOINT_FILE={5}{0}",
                   '\0', partition_.number(), partition_.fencing_token(), settings_.path, settings_.id,
                   checkpoint_file_));
  return {};
}

void partition_job::send(const to_supervisor& packet, const std::string& tail) const {
  if (running()) send_packet(fd(), &packet, sizeof packet, tail);
}

void partition_job::forward(int signal) const { send({.what = to_supervisor::kind::forward, .signal = signal}); }

void partition_job::terminate() {
  if (!running() || drain_end_ != no_deadline) return;
  drain_end_ = deadline_after(boot_clock::now() + settings_.kill.reserve, settings_.drain_timeout);
  if (!warned_) forward(SIGTERM);
  follow_lease();
}

void partition_job::follow_lease() {
  // Read first: the value is valid only if held() is true afterwards.
  const auto until = std::min(partition_.valid_until(), drain_end_);
  if (!partition_.held()) {
    if (!std::exchange(lost_, true)) send({.what = to_supervisor::kind::lost});
    return;
  }
  if (std::exchange(announced_, until) != until) send({.what = to_supervisor::kind::renewed, .valid_until = until});
}

std::optional<partition_job::outcome> partition_job::poll() {
  if (!running()) return std::nullopt;
  follow_lease();
  const bool at_risk = partition_.at_risk().stop_requested();  // before revoked(), which also makes it fire
  if (partition_.revoked()) {
    terminate();
  } else if (at_risk && drain_end_ == no_deadline && !std::exchange(warned_, true)) {
    send({.what = to_supervisor::kind::at_risk});
  }
  while (const auto packet = receive_packet(fd())) {
    from_supervisor report{};
    if (packet->size() != sizeof report) {
      socket_.reset();
      return outcome::unsupervised;
    }
    std::memcpy(&report, packet->data(), sizeof report);
    switch (report.what) {
      case from_supervisor::kind::started:
      case from_supervisor::kind::stopped: break;
      case from_supervisor::kind::survivors: has_survivors_ = true; break;
      case from_supervisor::kind::vanished: socket_.reset(); return outcome::vanished;
      case from_supervisor::kind::ended:
        socket_.reset();
        has_run_ = report.has_status;
        exit_status_ = report.has_status ? exit_status_of(report.wait_status) : exit_status::cannot_run;
        return report.ended_by_us || drain_end_ != no_deadline ? outcome::terminated : outcome::exited;
    }
  }
  return std::nullopt;
}

partition_job::checkpoint partition_job::read_checkpoint() {
  // O_NONBLOCK: the command may have put anything there.
  const descriptor file(::open(checkpoint_file_.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  std::string data(partition_limits::checkpoint_bytes + 1, '\0');
  const auto size = file.get() < 0 ? -1 : ::read(file.get(), data.data(), data.size());
  const auto warn = [this](std::string_view why) {
    fmt::print(stderr, "zkr: warning: partition {} keeps its previous checkpoint: {}\n", partition_.number(), why);
    return checkpoint::dropped;
  };
  if (size < 0) return warn(fmt::format("cannot read ZKR_CHECKPOINT_FILE: {}", std::strerror(errno)));
  data.resize(static_cast<std::size_t>(size));
  if (data.size() > partition_limits::checkpoint_bytes) {
    return warn(fmt::format("ZKR_CHECKPOINT_FILE is larger than {} bytes", partition_limits::checkpoint_bytes));
  }
  if (data == partition_.checkpoint()) return checkpoint::unchanged;
  for (const auto& [signal, name] : abrupt_ends) {
    if (exit_status_ != 128 + signal) continue;
    return warn(fmt::format("its command got {}, so ZKR_CHECKPOINT_FILE may be incomplete", name));
  }
  return partition_.set_checkpoint(std::move(data)) ? checkpoint::sent : warn("the partition was lost");
}

partition_job::checkpoint partition_job::release(handler<void> done) {
  const auto fate = started_ ? read_checkpoint() : checkpoint::unchanged;
  ::unlink(checkpoint_file_.c_str());
  partition_.async_release(std::move(done));
  return fate;
}

}  // namespace zkr::cli
