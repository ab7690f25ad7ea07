#include <memory>

#include "cli/common/command_line.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/common/library_variables.hpp"
#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "cli/run/blocking_call.hpp"
#include "cli/run/lock_wait.hpp"

// `zkr reserve` and `zkr release`. The steps between them are calls of `zkr lock --reserved`.
namespace zkr::cli {
namespace {

constexpr const char* reserve_footer =
    R"(zkr waits for the lock, prints its fencing token and exits. The lock stays reserved for ID until
`zkr release`. Run each step with `zkr lock --reserved`. Work outside a step is protected only until
the idle limit has passed. If the lock is already reserved for ID, zkr prints the same token and
restarts the idle time. The stored limit stays, so zkr fails if that is shorter than the given one.
--timeout limits the wait (default: no limit).

The exit status is 0 if the lock is reserved, and 110 if it was not acquired. After status 1, the
lock may be reserved, so run `zkr release` in any case.

Examples:
  zkr reserve /deploy "$RUN_ID" --idle-limit 30m
  zkr lock /deploy --reserved "$RUN_ID" -- ./migrate
  zkr release /deploy "$RUN_ID")";

constexpr const char* release_footer =
    R"(zkr waits for a server, and until the reservation has no steps. --timeout limits that wait
(default: no limit).

The exit status is 0 if zkr has ended the reservation, 111 if the lock is not reserved for ID, and 1
after any other failure, such as a `zkr reserve` for ID that is still waiting.

Examples:
  zkr release /deploy "$RUN_ID")";

struct reservation_arguments : contender_options, wait_options {
  duration idle_limit{};
  bool tries_first = false;  ///< The result of apply_wait_options().

  [[nodiscard]] std::string resource() const { return "the lock on " + printable(path); }
};

using reservation_function = int(const client&, const connection_settings&, reservation_arguments&,
                                 const call_options&);

int run_reservation_call(const command_line& line, reservation_arguments& given, reservation_function* call,
                         bool holds) {
  return blocking_call(line.with,
                       {.command = {{}, line.signals},
                        .holds = holds,
                        .is_script_step = true,
                        .cancelled_status = given.not_acquired_status,
                        .awaited = given.resource()},
                       given.path,
                       [&](const client& with, const call_options& wait) { return call(with, line.with, given, wait); })
      .run();
}

result<std::int64_t> await_reservation(mutex lock, const reservation_arguments& given, call_options wait) {
  if (given.tries_first) {
    const auto until = boot_clock::now() + *given.lock_wait;
    const auto tried = lock.try_reserve(given.id, given.idle_limit, wait);
    if (!tried.has_value()) return tried.error();
    if (tried->has_value()) return **tried;
    if (given.lock_wait == duration::zero()) return error(errc::cancelled, "try");
    wait.timeout = until - boot_clock::now();
  }
  return lock.reserve(given.id, given.idle_limit, std::move(wait));
}

int make_reservation(const client& with, const connection_settings& connection, reservation_arguments& given,
                     const call_options& wait) {
  const blockers others{given.path, [&given](auto znode) { return !is_step_of(znode, given.id); }};
  const call_options briefly{.timeout = std::min(connection.timeout.value_or(default_timeout), default_timeout)};
  int status = choose_acl(with, connection, given.acl, {.directory = given.path, .relied_on = {given.path}}, briefly);
  if (status == exit_status::ok) status = check_nesting(with, others, given.resource(), given, connection);
  if (status != exit_status::ok) return status;
  // Check for contenders of other libraries before reserving, so that a failed check leaves no reservation behind.
  const auto alone = check_for_rivals(with, given, holder_place::queue, wait);
  const auto token = alone ? await_reservation(mutex(with, exclusive_lock(given)), given, wait) : alone.error();
  if (token) return print_after_change(fmt::format("{}\n", *token), "the lock is reserved");
  if (token.error().outcome() == outcome::unknown)
    return print_error(token.error(), "the lock may be reserved; run zkr release, or repeat this command");
  return report_not_acquired(token.error(), given.resource(), given, connection);
}

int end_reservation(const client& with, const connection_settings& connection, reservation_arguments& given,
                    const call_options& wait) {
  const blockers steps{given.path, [&given](auto znode) { return is_step_of(znode, given.id); }};
  const int nested = check_nesting(with, steps, given.resource(), given, connection);
  if (nested != exit_status::ok) return nested;
  const auto released = mutex(with, {.path = given.path}).release_reserved(given.id, wait);
  if (released) return exit_status::ok;
  const auto& why = released.error();
  if (why.code() == errc::timed_out || why.code() == errc::cancelled)
    return print_error(why, "a step may still be running; see zkr who");
  return report_not_acquired(why, given.resource(), given, connection);
}

void add_reserve_command(CLI::App& app, command_line& line) {
  auto* command = app.add_subcommand("reserve", "Take a lock, and keep it after zkr has exited");
  const auto given = std::make_shared<reservation_arguments>();
  add_path(*command, given->path)->description("Path of the lock");
  command->add_option("ID", given->id, "Name of the owner, such as a pipeline's run or a host")
      ->type_name("")
      ->required();
  add_limit(*command, "--idle-limit", given->idle_limit,
            "Let a waiter take the lock after this long without a step; `never` sets no limit");
  add_wait_options(*command, *given);
  add_acl(*command, given->acl);
  add_sharing_options(*command, *given);
  command->footer(reserve_footer);
  line.on(command, [&line, given] {
    if (given->path == "/")
      return exit_with(exit_status::usage, "reserve: PATH: the root cannot be a lock; name a znode below it");
    given->tries_first = apply_wait_options(*given, line);
    const int status = check_patterns(*given);
    return status != exit_status::ok ? status : run_reservation_call(line, *given, make_reservation, true);
  });
}

void add_release_command(CLI::App& app, command_line& line) {
  auto* command = app.add_subcommand("release", "Release a lock that zkr reserve has taken");
  const auto given = std::make_shared<reservation_arguments>();
  add_path(*command, given->path)->description("Path of the lock");
  command->add_option("ID", given->id, "ID that was given to zkr reserve")->type_name("")->required();
  command->footer(release_footer);
  line.on(command, [&line, given] {
    given->not_acquired_status = exit_status::failure;
    const int status = require_named_servers(line.with);
    return status != exit_status::ok ? status : run_reservation_call(line, *given, end_reservation, false);
  });
}

}  // namespace

void add_reservation_commands(CLI::App& app, command_line& line) {
  add_reserve_command(app, line);
  add_release_command(app, line);
}

}  // namespace zkr::cli
