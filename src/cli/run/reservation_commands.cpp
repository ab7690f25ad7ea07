#include <algorithm>
#include <memory>

#include "cli/common/command_line.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/common/text.hpp"
#include "cli/run/lock_wait.hpp"
#include "cli/status/recognition.hpp"
#include "recipes/common/queue/reservation_name.hpp"
#include "zkrecipes/path.hpp"

// `zkr reserve` and `zkr release`. The steps between them are calls of `zkr lock --reserved`.
namespace zkr::cli {
namespace {

constexpr const char* reserve_footer =
    R"(zkr waits for the lock, prints its fencing token and exits. The lock stays reserved for ID until
`zkr release`. Run each step with `zkr lock --reserved`. Work outside a step is protected only until
the idle limit has passed. If the lock is already reserved for ID, zkr prints the same token,
restarts the idle time and keeps the first limit. --timeout limits the wait (default: no limit).

The exit status is 0 if the lock is reserved, and 110 if it was not acquired. After status 1, the
lock may be reserved, so run `zkr release` in any case.

Examples:
  zkr reserve /deploy "$RUN_ID" --idle-limit 30m
  zkr lock /deploy --reserved "$RUN_ID" -- ./migrate
  zkr release /deploy "$RUN_ID")";

constexpr const char* release_footer =
    R"(zkr first waits until the reservation has no steps. --timeout limits that wait (default: no limit).

The exit status is 0 if zkr has ended the reservation, 111 if the lock is not reserved for ID, and 1
after any other failure.

Example:
  zkr release /deploy "$RUN_ID")";

struct reserve_arguments {
  holder_settings settings;
  duration idle_limit{};
};

struct release_arguments {
  std::string path;
  std::string id;
};

std::optional<duration> parse_idle_limit(const std::string& text) {
  if (text == "never") return duration::max();
  const auto limit = parse_duration(text);
  return limit > duration::zero() ? limit : std::nullopt;
}

void add_reserve_command(CLI::App& app, command_line& line) {
  auto* command = app.add_subcommand("reserve", "Take a lock, and keep it after zkr has exited");
  const auto given = std::make_shared<reserve_arguments>();
  add_path(*command, given->settings.path)->description("Path of the lock");
  command->add_option("ID", given->settings.id, "Name of the owner, such as a pipeline's run or a host")
      ->type_name("")
      ->required();
  add_parsed(*command, "--idle-limit", given->idle_limit, parse_idle_limit, "a duration above 0, such as 30m, or never",
             "Let a waiter take the lock after this long without a step; `never` sets no limit")
      ->type_name("DURATION")
      ->required();
  add_wait_options(*command, given->settings);
  add_acl(*command, given->settings.acl);
  add_sharing_options(*command, given->settings);
  command->footer(reserve_footer);
  line.on(command, [&line, given] {
    auto& settings = given->settings;
    if (settings.path == "/")
      return exit_with(exit_status::usage, "reserve: PATH: the root cannot be a lock; name a znode below it");
    settings.reserved_token = std::make_shared<std::int64_t>();
    const auto set = apply_wait_options(settings, line, [&](wait_mode mode) {
      settings.acquisition = reservation_acquisition(settings, given->idle_limit, mode, settings.reserved_token);
      return result<void>();
    });
    return set ? run_holder(line.with, settings, line.signals) : complain(set.error());
  });
}

bool runs_in_step_of(const release_arguments& given) {
  return std::ranges::any_of(enclosing_holders(), [&given](const std::string& holder) {
    const auto parent = parent_path(holder);
    const auto reserved = recipes::reservation_name::parse(node_name(parent));
    return reserved && parent_path(parent) == given.path && reserved->key == recipes::reservation_key(given.id);
  });
}

int release_reservation(const connection_settings& connection, const release_arguments& given) {
  if (runs_in_step_of(given)) {
    return exit_with(exit_status::failure,
                     "release: this command runs in a step of the reservation, and would wait for itself; run it after "
                     "the step has ended");
  }
  const auto with = connect_or_complain(connection);
  if (!with) return exit_status::failure;
  const auto released = mutex(*with, {.path = given.path}).release_reserved(given.id, {.timeout = connection.timeout});
  if (released) return exit_status::ok;
  const auto& why = released.error();
  if (why.code() == errc::ownership_lost)
    return exit_with(exit_status::leadership_lost, "{}: {}", printable(given.path), printable(why.detail()));
  return complain(why, why.code() == errc::timed_out ? "a step may still be running; see zkr who" : "");
}

void add_release_command(CLI::App& app, command_line& line) {
  auto* command = app.add_subcommand("release", "Release a lock that zkr reserve has taken");
  const auto given = std::make_shared<release_arguments>();
  add_path(*command, given->path)->description("Path of the lock");
  command->add_option("ID", given->id, "ID that was given to zkr reserve")->type_name("")->required();
  command->footer(release_footer);
  line.on(command, [&line, given] { return release_reservation(line.with, *given); });
}

}  // namespace

void add_reservation_commands(CLI::App& app, command_line& line) {
  add_reserve_command(app, line);
  add_release_command(app, line);
}

}  // namespace zkr::cli
