#pragma once

#include <sys/types.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "ensemble/apache_installation.hpp"
#include "ensemble/member_config.hpp"
#include "zkrecipes/result.hpp"
#include "zkrecipes/testing/apache_ensemble.hpp"

namespace zkr::testing {

/// The address and the ports at which clients and the other servers reach a server.
struct member_place {
  std::string address;              ///< A numeric IP address.
  std::uint16_t client_port = 0;    ///< The port for clients, usually 2181.
  std::uint16_t quorum_port = 0;    ///< The port on which the leader accepts followers, usually 2888.
  std::uint16_t election_port = 0;  ///< The port for leader elections, usually 3888.
  std::string listen = {};          ///< The address to listen on for clients. If it is empty, `address` is used.
};

/// The settings of an ensemble. The defaults match the client's default options (docs/operating/ensemble.md).
struct ensemble_plan {
  std::vector<member_place> members;
  std::chrono::milliseconds tick_time{1000};
  std::size_t init_limit = 20;
  std::size_t sync_limit = 3;
  std::chrono::milliseconds longest_session{0};  ///< maxSessionTimeout; 0 means 20 ticks.
  /// If these are not empty, the servers accept only TLS, from clients and from each other. Both are PEM files.
  std::filesystem::path key_store = {};
  std::filesystem::path trust_store = {};
};

/// The shortest tickTime that needs no tuning. A shorter tick is too short for the fixed delays in ZooKeeper's leader
/// election, and for the pauses of Java's usual garbage collector.
inline constexpr std::chrono::milliseconds shortest_untuned_tick{200};

/// Returns a plan with this tickTime and no members. initLimit and maxSessionTimeout last at least as many seconds as in
/// Apache's sample configuration. A shorter tick shortens only syncLimit, the time after which a silent server is dropped.
[[nodiscard]] ensemble_plan plan_for_tick(std::chrono::milliseconds tick);

/// Creates the members' directories in `folder`: member-1/zoo.cfg, member-1/data/myid, member-1/data/initialize and so
/// on.
///
/// @par Errors  io_error: they cannot be written, or one exists already. No new member directory remains then.
[[nodiscard]] result<void> write_ensemble(const std::filesystem::path& folder, const ensemble_plan& plan);

/// A server of a local ensemble. Its directory holds zoo.cfg, data/, its output in `log`, and `pid` while it runs.
class ensemble_member {
 public:
  /// @param folder   An absolute path that ends in the member's number.
  /// @param config   What the member's files contain, or what `restore()` is to write.
  /// @param current  The ensemble's newest configuration. If it has no version, `config` alone counts.
  /// @par Errors     io_error: zoo.cfg cannot be parsed. invalid_argument: it has no client port.
  [[nodiscard]] static result<ensemble_member> from(const std::filesystem::path& folder, member_config config,
                                                    const detail::published_config& current);
  /// Returns a member whose zoo.cfg is lost and cannot be derived. It has no port, and `restore()` fails.
  [[nodiscard]] static ensemble_member without_config(const std::filesystem::path& folder,
                                                      const detail::published_config& current);

  [[nodiscard]] std::size_t number() const;

  [[nodiscard]] const std::string& address() const noexcept { return address_; }
  [[nodiscard]] std::uint16_t port() const noexcept { return port_; }
  /// Whether `port()` is a TLS port, because the server has no plaintext port.
  [[nodiscard]] bool tls_only() const noexcept { return tls_only_; }
  [[nodiscard]] const member_config& config() const noexcept { return config_; }
  /// Whether the server has a dynamic configuration file, but the ensemble's newest configuration does not list the server.
  [[nodiscard]] bool removed() const noexcept { return removed_; }
  [[nodiscard]] const std::filesystem::path& directory() const noexcept { return folder_; }
  [[nodiscard]] std::filesystem::path log() const { return folder_ / "log"; }
  [[nodiscard]] member_status status() const;
  /// Whether the server is a voter according to the configuration. An observer is not.
  [[nodiscard]] bool votes() const noexcept { return votes_; }
  /// The number of voters in the ensemble, including those on other hosts.
  [[nodiscard]] std::size_t voters() const noexcept { return voters_; }
  /// Whether the server's directories hold transactions. The empty snapshot of a server that was merely started does not count.
  [[nodiscard]] bool has_data() const;
  /// The voters whose directories are not on this host.
  [[nodiscard]] const std::vector<detail::published_server>& remote_voters() const noexcept { return remote_voters_; }
  /// Whether `start()` forbids the server to vote while it has no data. The ban is needed if some voters are on other hosts,
  /// because this process cannot see whether those voters have data. The file data/initialize lifts the ban for one start.
  /// The server then deletes that file.
  [[nodiscard]] bool needs_data_to_vote() const noexcept { return votes_ && !remote_voters_.empty(); }
  /// Whether the server has any snapshot. A server writes its first snapshot as soon as it is allowed to vote.
  [[nodiscard]] bool has_snapshot() const;
  [[nodiscard]] std::filesystem::path initialize_file() const { return data_ / "initialize"; }
  /// Creates or deletes the file that lets the server vote without data at its next start.
  ///
  /// @par Errors  io_error.
  [[nodiscard]] result<void> set_initialize_file(bool exists) const;
  /// Whether the server's dataDir is missing, or is an empty mount point.
  [[nodiscard]] bool lacks_data_directory() const;
  /// Returns the server's dataLogDir, or its dataDir if no dataLogDir is configured.
  [[nodiscard]] const std::filesystem::path& log_directory() const noexcept {
    return data_log_.empty() ? data_ : data_log_;
  }
  /// Whether the server has any transaction log. It creates the first log at its first transaction.
  [[nodiscard]] bool has_log() const;
  /// Whether the server's data directory or one of its configuration files is missing.
  [[nodiscard]] bool lost() const;
  /// Recreates the configuration files and data/myid, but no data.
  ///
  /// @par Errors  io_error.
  [[nodiscard]] result<void> restore() const;

  /// Makes later starts use the network namespace `space`, in which the server has `address`.
  void move_into(std::string space, std::string address) {
    space_ = std::move(space);
    address_ = std::move(address);
  }

  /// Returns the server's PID, or nullopt if it is not running.
  [[nodiscard]] std::optional<pid_t> process() const;
  /// Starts the server in the background, so that it outlives this process. It does nothing if the server is running,
  /// or if another process is starting it.
  [[nodiscard]] result<void> start(const apache_installation& with) const;
  /// Sends a signal to the server, if it is running.
  void signal(int number) const;
  /// Sends SIGTERM, and SIGKILL after `timeout`. It fails, and keeps the file `pid`, if the process does not exit.
  [[nodiscard]] result<void> stop(std::chrono::milliseconds timeout) const;
  /// Stops a server process that runs with this member's zoo.cfg although the file `pid` is lost. `stop()` does this too.
  [[nodiscard]] result<void> stop_stray(std::chrono::milliseconds timeout) const;

 private:
  explicit ensemble_member(std::filesystem::path folder) : folder_(std::move(folder)) {}
  friend result<std::vector<ensemble_member>> open_ensemble(const std::filesystem::path& folder);

  /// Gets the data directories ready for the server's start.
  [[nodiscard]] result<void> prepare_directories() const;

  std::filesystem::path folder_;
  member_config config_;
  bool tls_only_ = false;
  bool removed_ = false;
  std::string space_;  ///< The network namespace, or empty for that of this process.
  std::string address_ = "127.0.0.1";
  std::uint16_t port_ = 0;
  std::filesystem::path data_;      ///< dataDir
  std::filesystem::path data_log_;  ///< dataLogDir, or empty if the logs are in dataDir
  bool votes_ = true;
  std::size_t voters_ = 0;
  std::vector<detail::published_server> remote_voters_;
};

/// Returns the members whose directories are in `folder`, ordered by number. A member of this host whose directory is lost
/// is included too, if the other members' configuration files describe it.
///
/// @par Errors  those of `ensemble_member::from`; io_error if there is no member, or a zoo.cfg is unreadable.
[[nodiscard]] result<std::vector<ensemble_member>> open_ensemble(const std::filesystem::path& folder);

}  // namespace zkr::testing
