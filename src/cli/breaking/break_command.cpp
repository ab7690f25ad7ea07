#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <memory>
#include <vector>

#include "cli/breaking/break_runner.hpp"
#include "cli/breaking/tree_removal.hpp"
#include "cli/common/command_line.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/common/signals.hpp"
#include "cli/common/text.hpp"
#include "cli/status/lock_status.hpp"
#include "cli/status/partition_status.hpp"
#include "cli/status/queue_status.hpp"
#include "recipes/claim_election/epoch_path.hpp"
#include "recipes/partition_group/group_records.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/kit/conditions.hpp"
#include "zkrecipes/recipes/kit/contender_data.hpp"

// `zkr break`: finds the holder that the operator means, and reports how kit/lock_break.hpp takes its lock away.
namespace zkr::cli {
namespace {

using recipes::partitions::group_paths;

constexpr const char* break_footer =
    R"(PATH is a lock, a semaphore or an election. NODE is the znode of one holder, as `zkr who PATH` shows it. You can omit
NODE if there is only one holder.

The command marks the holder's znode. A running holder finds the mark at its next lease renewal, within about a
quarter of its session timeout, and loses the lock. The znode of a stopped or partitioned holder is deleted when its
session expires. The command waits for either, so the next contender never holds the lock at the same time. It needs
READ and WRITE permission on the znode.

A reservation is deleted, after its steps have been broken in this way. Work outside a step is not stopped.

If the holder's session stays alive and does not respond, the command fails and the holder keeps the lock. That is the
case with Curator, kazoo and other clients that have no leases: stop the holder's process instead.

With --lease, the command deletes the znode of such a holder after about DURATION. Two processes can then hold the
lock at once, if the holder has no lease or its session timeout is longer than DURATION.

Examples:
  zkr break /jobs/nightly)";

struct break_arguments {
  std::string path;
  std::string node;
  std::string epoch_path;
  std::optional<duration> lease;
};

/// The holder that the operator means. If there is no such holder, it prints the reason and returns nothing.
std::optional<contender_status> find_holder(const lock_status& found, const break_arguments& given) {
  std::vector<contender_status> holders;
  for (const auto& one : found.contenders) {
    const bool meant = given.node.empty() || given.node == node_name(one.path) || given.node == one.path;
    if (one.now == contender_status::state::holds && meant) holders.push_back(one);
  }
  if (holders.size() == 1) return holders.front();
  const auto path = printable(given.path);
  if (!holders.empty()) {
    print_message("break: {} has {} holders; name the znode of one, as `zkr who` shows it", path, holders.size());
  } else if (found.pause && found.lacks_leader()) {
    print_message("break: {} is paused, and has no leader; to let a standby take over, run zkr resume {} --now", path,
                  shell_word(path));
  } else if (given.node.empty()) {
    print_message("break: {} has no holder", path);
  } else {
    print_message("break: {} is not a holder of {}; see `zkr who`", printable(given.node), path);
  }
  return std::nullopt;
}

/// Returns the name of the newest permit znode in `holder`'s session, if that znode is newer than `holder`. The two znodes
/// may have been acquired together. Their owner then checks only the newest znode, and would not notice a break of `holder`.
std::optional<std::string> newer_permit(const lock_status& found, const contender_status& holder) {
  std::optional<std::string> newest;
  for (const auto& one : found.contenders) {
    const auto& stat = one.node.stat;
    if (one.wants == contender_status::mode::permit && one.now == contender_status::state::holds &&
        stat.ephemeral_owner == holder.node.stat.ephemeral_owner && stat.czxid > holder.node.stat.czxid) {
      newest = printable(node_name(one.path));
    }
  }
  return newest;
}

/// Replaces the holder's ephemeral znode with our own, and keeps our znode until `lease` has passed. No other client can
/// thus take over while the holder may still be working. This is the fallback for a holder that cannot be asked to release.
int occupy(client& with, const contender_status& holder, duration lease, signal_source& signals) {
  const auto path = printable(holder.path);
  if (with.session().timeout < lease) {
    return exit_with(exit_status::failure,
                     "break: the server allows sessions of at most {}, too short to keep {} occupied for --lease",
                     format_duration(with.session().timeout), path);
  }
  transaction instead;
  recipes::remove_at(instead, holder.path, holder.node.stat.version);
  instead.create(holder.path, detail::with_mark(""), create_options{.mode = create_mode::ephemeral});
  if (const auto taken = with.commit(std::move(instead)); !taken) {
    print_error(taken.error());
    // The transaction may have been applied. Exit without closing the session, so that our znode outlasts the holder's
    // lease.
    std::_Exit(final_status(exit_status::failure));
  }
  const auto until = deadline_after(boot_clock::now(), lease);
  print_message("{} is taken from {}; it becomes free in {}", path, holder_name(holder.path, holder.node),
                format_duration(lease));
  while (boot_clock::now() < until) {
    // After a signal, exit without closing the session, so that our znode outlasts the holder's lease.
    if (is_interrupted(signals, until - boot_clock::now())) std::_Exit(final_status(exit_status::failure));
  }
  return exit_status::ok;
}

int break_lock(const connection_settings& given_settings, const break_arguments& given) {
  auto settings = given_settings;
  settings.session_timeout = longest_session_request;
  auto with = connect_or_print_error(settings);
  if (!with) return exit_status::failure;
  // The lease of a partition does not depend on its znode, so deleting that znode would allow two owners.
  const auto parent = parent_path(given.path);
  const std::string group(node_name(parent) == group_paths::owners ? parent_path(parent) : given.path);
  if (is_partition_group(*with, group)) {
    return exit_with(exit_status::failure,
                     "break: {} is a partition group, whose partitions cannot be broken; run zkr partitions with "
                     "--drain, or stop the "
                     "owner's process",
                     printable(group));
  }
  const auto found = read_lock_status(*with, given.path, {}, if_private::include);
  if (!found) return print_error(found.error());
  if (found->contenders.empty() && is_work_queue(*with, given.path, found->unknown_names())) {
    return exit_with(
        exit_status::failure,
        "break: {} is a work queue, whose running tasks cannot be broken; stop the worker's process, which "
        "`zkr who` shows",
        printable(given.path));
  }
  const auto holder = find_holder(*found, given);
  if (!holder) return exit_status::failure;
  const auto path = printable(given.path);
  const auto name = holder_name(holder->path, holder->node);

  if (found->reservation) {  // Break the reservation's running steps, and then delete it like a directory.
    if (given.lease) print_message("warning: --lease has no effect on a reservation");
    const auto removed = tree_removal(settings, *with, true).remove(holder->path);
    if (!removed && removed.error().code() != errc::no_node) return print_error(removed.error());
    return exit_with(exit_status::ok, "{} is taken from {}", path, name);
  }

  signal_source signals(activity::changing);
  if (holder->readable && holder->node.stat.ephemeral_owner == 0 && given.node.empty()) {
    return exit_with(
        exit_status::failure,
        "break: the first znode in {} is persistent, so it may be ordinary data; to delete it, name it: {}", path,
        printable(node_name(holder->path)));
  }

  detail::break_request request{.path = holder->path, .lease = given.lease, .czxid = holder->node.stat.czxid};
  if (holder->path == given.path) {
    request.epoch_path = given.epoch_path.empty() ? recipes::default_epoch_path(given.path) : given.epoch_path;
    const auto epoch = with->exists(request.epoch_path);
    if (!epoch && (epoch.error().code() != errc::no_node || !given.epoch_path.empty()))
      return print_error(epoch.error());
    // A claim_election's leader also writes its znode in the transaction that creates it, so version 0 means another kind of
    // owner, such as Kafka's controller.
    if (!epoch || holder->node.stat.version == 0) {
      if (given.lease) return occupy(*with, *holder, *given.lease, signals);
      return exit_with(
          exit_status::failure,
          "break: {} is not a claim_election with the epoch znode {}, so its owner cannot be asked to give it up; "
          "name the epoch znode with --epoch-path, or stop the owner's process",
          path, printable(request.epoch_path));
    }
    // The leader wrote the epoch znode in the transaction that created the leader's znode, so the two zxids should be equal.
    // An earlier `zkr break` may have written the epoch znode since, so a later mzxid is accepted at the default epoch path.
    const auto elected = holder->node.stat.czxid;
    if (epoch->mzxid < elected ||
        (epoch->mzxid != elected && request.epoch_path != recipes::default_epoch_path(given.path))) {
      return exit_with(exit_status::failure,
                       "break: {} is not the epoch znode of {}: the leader was not the last to write it",
                       printable(request.epoch_path), path);
    }
  }
  const auto newer = newer_permit(*found, *holder);
  if (newer && given.lease) {
    return exit_with(
        exit_status::failure,
        "break: the same session holds a newer permit, which may belong to the same acquisition; break {} first",
        *newer);
  }

  request.on_asked = [&] {
    print_message("asking {} to give up {}; waiting until it does or its session expires", name, path);
  };
  const auto outcome = run_breaks(settings, *with, {std::move(request)}, signals).front();
  if (!outcome && outcome.error().code() == errc::cancelled) {
    return exit_with(exit_status::failure, "break: interrupted; {} may still hold {}, or may give it up later", name,
                     path);
  }
  if (!outcome && outcome.error().code() == errc::no_auth) {
    return exit_with(
        exit_status::failure,
        "break: {} still holds {}: permission denied on {}. The command needs READ and WRITE permission on the "
        "holder's "
        "znode (on the epoch znode of a claim election), and DELETE permission on the parent for --lease; {}",
        name, path, printable(outcome.error().path()), permission_advice());
  }
  if (!outcome) return print_error(outcome.error());
  if (*outcome == detail::break_result::overwritten) {
    return exit_with(exit_status::failure,
                     "break: {} may still hold {}: another client has written its znode, so the holder may have missed "
                     "the mark. Run the "
                     "command again, or stop the holder's process",
                     name, path);
  }
  if (*outcome == detail::break_result::unanswered) {
    return exit_with(
        exit_status::failure,
        "break: {} still holds {}: its session {} is alive and has not responded. It may be a client without leases, "
        "such as Curator or kazoo, or have a longer session timeout than the servers that answered allow. {}",
        name, path, fmt::format("{:#x}", static_cast<std::uint64_t>(holder->node.stat.ephemeral_owner)),
        newer ? "If it acquired several permits at once, break its newest one, " + *newer
              : "Stop its process; the lock becomes free when its session expires");
  }
  return exit_with(exit_status::ok, "{} is taken from {}", path, name);
}

}  // namespace

void add_break_command(CLI::App& app, command_line& line) {
  auto* command = app.add_subcommand("break", "Take a lock or a leadership away from its holder");
  const auto given = std::make_shared<break_arguments>();
  add_path(*command, given->path)->description("Path of the lock, semaphore or election");
  command->add_option("NODE", given->node, "Name of the holder's znode")->type_name("");
  add_duration(*command, "--lease", &given->lease,
               "Session timeout of the holder; delete its znode if it does not respond");
  command->add_option("--epoch-path", given->epoch_path, "Epoch znode of a claim election (default: PATH_epoch)")
      ->check(path_validator())
      ->type_name("PATH");
  command->footer(break_footer);
  line.on(command, [&line, given] { return break_lock(line.with, *given); });
}

}  // namespace zkr::cli
