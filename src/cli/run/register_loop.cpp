#include "cli/run/register_loop.hpp"

#include <fmt/format.h>

#include <cstdio>

#include "cli/common/acl_check.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/common/runnable.hpp"
#include "cli/common/text.hpp"
#include "cli/run/crash_options.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/service_discovery.hpp"

namespace zkr::cli {
namespace {

using namespace std::chrono_literals;

/// How long to wait for the server to confirm the deletion. Otherwise the znode is deleted when the session ends.
constexpr duration remove_timeout = 5s;
/// The time that the command has between SIGTERM and SIGKILL if its registration is permanently lost.
constexpr duration grace = 5s;

std::string name_in(const std::string& path) { return path.substr(path.rfind('/') + 1); }

}  // namespace

register_loop::register_loop(const connection_settings& connection, const register_settings& settings,
                             supervisor* runner)
    : command_loop(connection, runner), settings_(settings) {}

int register_loop::check_access() {
  const auto directory =
      settings_.service ? join_path(settings_.path, settings_.service->name) : std::string(parent_path(settings_.path));
  return check_acl(client_, settings_.acl, {.directory = directory, .relied_on = {directory}});
}

void register_loop::begin() {
  auto done = [this, post = poster()](result<registration> end) {
    post([this, end = std::move(end)]() mutable { on_registered(std::move(end)); });
  };
  auto wait = remaining_wait();
  if (!settings_.service) {
    persistent_node(client_, {.path = settings_.path,
                              .data = settings_.data,
                              .rival = settings_.rival,
                              .acl = settings_.acl,
                              .parent_acl = settings_.acl})
        .async_start(std::move(done), std::move(wait));
    return;
  }
  service_discovery(
      client_,
      {.base_path = settings_.path, .rival = settings_.rival, .acl = settings_.acl, .parent_acl = settings_.acl})
      .async_register_service(
          *settings_.service,
          [done = std::move(done)](result<service_registration> end) mutable {
            if (!end) return done(std::move(end).error());
            registration& kept = *end;  // the derived class only adds the instance data
            done(registration(std::move(kept)));
          },
          std::move(wait));
}

void register_loop::on_registered(result<registration> end) {
  if (!end) {
    status_ = report_not_acquired(end.error());
    return;
  }
  registered_ = *std::move(end);
  if (stopping_) {
    release();
    status_ = exit_status::not_elected;
    return;
  }
  watching_ = registered_.observe(
      [this, post = poster()](const registration_status& now) { post([this, now] { on_status(now); }); });
  if (supervisor_ == nullptr) return;
  command_runs_ = true;
  const auto& node = registered_.path();
  supervisor_->run(no_deadline, kill_policy::settings{.reserve = 0s, .leftover_wait = default_leftover_wait},
                   {{"ZKR_PATH", settings_.path}, {"ZKR_NODE", node}, {"ZKR_ID", name_in(node)}});
}

void register_loop::on_status(const registration_status& now) {
  if (status_) return;
  const auto& node = registered_.path();
  switch (now.presence) {
    case presence::present: return print_status(fmt::format("registered {}", node));
    case presence::suspended:
      return print_status(fmt::format("connection lost; {} exists until the session expires", node));
    case presence::absent:
      return print_status(fmt::format("{} is not registered at the moment{}{}", node, now.problem ? ": " : "",
                                      now.problem ? now.problem->message() : ""));
    case presence::ended: return on_ended(now);
  }
}

void register_loop::on_ended(const registration_status& now) {
  fmt::print(stderr, "zkr: {} was lost: {}\n", resource(), printable(now.problem ? now.problem->message() : "ended"));
  if (command_runs_) {
    supervisor_->at_risk();  // on_command_end() sets the status
    kill_at_ = boot_clock::now() + grace;
    return;
  }
  status_ = exit_status::leadership_lost;
}

time_point register_loop::poll_state() {
  if (command_runs_ && boot_clock::now() >= kill_at_) {
    kill_at_ = no_deadline;
    supervisor_->lost();
  }
  return kill_at_;
}

std::string register_loop::resource() const { return "the registration of " + printable(registered_.path()); }

// ---- exiting ----

void register_loop::on_command_end(const supervisor::report& end) {
  release();
  status_ = end.ended_by_us   ? exit_status::leadership_lost
            : end.wait_status ? exit_status_of(*end.wait_status)
                              : exit_status::cannot_run;
}

bool register_loop::release() {
  if (!registered_.valid()) return false;
  watching_ = {};
  if (registered_.status().presence != presence::ended) {
    const auto removed = registered_.remove({.timeout = remove_timeout});
    if (!removed) complain(removed.error());
  }
  return true;
}

int register_loop::report_not_acquired(const error& why) const {
  switch (why.code()) {
    case errc::cancelled: return exit_status::not_elected;
    case errc::node_exists: complain(why); return exit_status::not_elected;
    case errc::timed_out:
      fmt::print(stderr, "zkr: timed out after {} waiting to register at {}\n",
                 format_duration(connection_.timeout.value_or(0s)), printable(settings_.path));
      return exit_status::not_elected;
    default: return complain_about_connecting(why, connection_);
  }
}

/// With a command, standard output belongs to the command, so the line goes to standard error, and only with --verbose.
void register_loop::print_status(const std::string& line) {
  if (supervisor_ != nullptr && !connection_.verbose) return;
  auto* to = supervisor_ == nullptr ? stdout : stderr;
  output_works_ = std::fputs((printable(line) + "\n").c_str(), to) >= 0 && std::fflush(to) == 0;
}

int run_register(const connection_settings& connection, const register_settings& settings,
                 const inherited_signals& signals) {
  if (const int status = prepare_crash_options(connection); status != exit_status::ok) return status;
  return with_supervisor(settings.command, signals,
                         [&](supervisor* runner) { return register_loop(connection, settings, runner).run(); });
}

}  // namespace zkr::cli
