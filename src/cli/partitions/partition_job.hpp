#pragma once

#include <functional>
#include <optional>
#include <stop_token>
#include <string>

#include "cli/common/descriptor.hpp"
#include "cli/run/supervisor_messages.hpp"
#include "zkrecipes/recipes/partition_group.hpp"

namespace zkr::cli {

/// One run of the command of `zkr shard`, for one partition. It keeps the supervisor informed about the lease.
class partition_job {
 public:
  enum class outcome {
    terminated,    ///< The tool or the supervisor has ended the command.
    exited,        ///< The command has exited by itself, with `exit_status()`.
    vanished,      ///< A supervising process was killed or could not be started. The command has exited.
    unsupervised,  ///< Both supervising processes were killed. Processes of the command may still be running.
  };

  struct settings {
    std::string path;
    std::string id;
    std::string checkpoint_directory;
    duration drain_timeout{};
    kill_policy::settings kill;
  };

  /// @param wake  is called on a thread of the library when the lease changes.
  partition_job(zkr::partition owned, const settings& options, const std::function<void()>& wake);

  /// Writes the checkpoint file, and starts the command. @par Errors  io_error.
  [[nodiscard]] result<void> start(descriptor supervisor);
  /// Passes changes of the lease on, and reads the supervisor's reports. Returns an outcome once, when the run ends.
  [[nodiscard]] std::optional<outcome> poll();
  /// Sends SIGTERM, and has SIGKILL follow after the drain timeout. Further calls have no effect.
  void terminate();
  void forward(int signal) const;
  /// What release() has done with the checkpoint file.
  enum class checkpoint { unchanged, sent, dropped };
  /// Stores the checkpoint file's content and releases the partition. The command must not be running. It prints a
  /// warning if it drops the checkpoint.
  checkpoint release(handler<void> done);

  /// The supervisor's socket, or -1 if the command is not running.
  [[nodiscard]] int fd() const noexcept { return socket_.get(); }
  [[nodiscard]] bool running() const noexcept { return fd() >= 0; }
  [[nodiscard]] bool has_survivors() const noexcept { return running() && has_survivors_; }
  /// False if the command was terminated before it had started.
  [[nodiscard]] bool has_run() const noexcept { return has_run_; }
  [[nodiscard]] int exit_status() const noexcept { return exit_status_; }
  [[nodiscard]] const zkr::partition& partition() const noexcept { return partition_; }

  time_point keep_until{};  ///< The partition is not released before this time, unless it is revoked or at risk.

 private:
  void follow_lease();
  void send(const to_supervisor& packet, const std::string& tail = {}) const;
  [[nodiscard]] checkpoint read_checkpoint();

  zkr::partition partition_;
  const settings& settings_;
  const std::string checkpoint_file_;
  std::stop_callback<std::function<void()>> on_risk_;
  std::stop_callback<std::function<void()>> on_loss_;
  descriptor socket_;
  time_point announced_{};              ///< The deadline that the supervisor knows.
  time_point drain_end_ = no_deadline;  ///< Set by terminate().
  bool started_ = false;
  bool has_run_ = false;
  bool warned_ = false;
  bool lost_ = false;
  bool has_survivors_ = false;
  int exit_status_ = 0;
};

}  // namespace zkr::cli
