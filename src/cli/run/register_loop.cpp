#include <fmt/format.h>

#include <cstdio>
#include <utility>

#include "cli/common/acl_check.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/common/text.hpp"
#include "cli/run/command_loop.hpp"
#include "cli/run/register.hpp"
#include "core/platform/system_calls.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/service_discovery.hpp"

namespace zkr::cli {
namespace {

using namespace std::chrono_literals;

/// The time that the command has between SIGTERM and SIGKILL if its registration is permanently lost.
constexpr duration grace = 5s;

std::string name_in(const std::string& path) { return path.substr(path.rfind('/') + 1); }

/// `zkr register`: maintains the znode and reports its state. A registration is not a lease, so the command keeps running
/// while the connection is lost or the znode is being recreated.
class register_loop final : public command_loop {
 public:
  register_loop(const connection_settings& connection, const register_settings& settings,
                const inherited_signals& signals)
      : command_loop(
            connection,
            {.command = {settings.command, signals},
             .uses_output = settings.command.empty(),
             .is_script_step = !settings.command.empty(),
             .cancelled_status = exit_status::not_elected,
             .awaited = settings.command.empty() ? "" : "another session to release " + printable(settings.path)}),
        settings_(settings) {}

 private:
  int begin() override;
  bool release() override;
  void on_stop(int signal) override;

  void start_registering();
  void on_registered(result<registration> end);
  void on_status(const registration_status& now);
  void print_status(const std::string& line, bool is_warning = false);
  [[nodiscard]] int report_not_acquired(const error& why) const;
  [[nodiscard]] std::string resource() const { return "the registration of " + printable(registered_.path()); }

  const register_settings& settings_;
  registration registered_;
  subscription watching_;
  bool is_absent_ = false;
};

int register_loop::begin() {
  const auto directory =
      settings_.service ? join_path(settings_.path, settings_.service->name) : std::string(parent_path(settings_.path));
  const int status =
      check_acl(client_, settings_.acl, {.directory = directory, .relied_on = {directory}}, request_wait());
  if (status == exit_status::ok) start_registering();
  return status;
}

void register_loop::start_registering() {
  auto done = on_loop([this](result<registration> end) { on_registered(std::move(end)); });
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
            if (!end) return done(result<registration>(std::move(end).error()));
            registration& kept = *end;  // the derived class only adds the instance data
            done(result<registration>(std::move(kept)));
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
  watching_ = registered_.observe(on_loop([this](const registration_status& now) { on_status(now); }));
  if (command_ == nullptr) return;
  const auto& node = registered_.path();
  start(*command_, {.environment = {{"ZKR_PATH", settings_.path}, {"ZKR_NODE", node}, {"ZKR_ID", name_in(node)}},
                    .resource = resource(),
                    .on_end = [this](const command_end& ended) {
                      release();
                      status_ = ended.terminated ? exit_status::leadership_lost : ended.status;
                    }});
}

void register_loop::on_status(const registration_status& now) {
  if (status_) return;
  const auto& node = registered_.path();
  switch (now.presence) {
    case presence::present: return print_status(fmt::format("registered {}", node), std::exchange(is_absent_, false));
    case presence::suspended:
      return print_status(fmt::format("connection lost; {} exists until the session expires", node));
    case presence::absent:
      is_absent_ = true;
      return print_status(fmt::format("{} is not registered at the moment{}{}", node, now.problem ? ": " : "",
                                      now.problem ? now.problem->message() : ""),
                          true);
    case presence::ended: break;
  }
  print_message("{} was lost: {}", resource(), printable(now.problem ? now.problem->message() : "ended"));
  if (command_runs()) return command_->terminate(grace);
  status_ = exit_status::leadership_lost;
}

/// An instance that is finishing its requests must get no new ones.
void register_loop::on_stop(int signal) {
  if (settings_.service && command_runs() && (signal == SIGTERM || signal == SIGINT)) {
    watching_ = {};
    registered_.async_remove({});
  }
  command_loop::on_stop(signal);
}

bool register_loop::release() {
  if (!registered_.valid()) return false;
  watching_ = {};
  if (registered_.status().presence != presence::ended) {
    const auto removed = registered_.remove({.timeout = release_timeout});
    if (!removed) complain(removed.error(), resource() + " ends with the session at the latest");
  }
  return true;
}

int register_loop::report_not_acquired(const error& why) const {
  switch (why.code()) {
    case errc::cancelled: return exit_status::not_elected;
    case errc::node_exists: complain(why); return exit_status::not_elected;
    case errc::timed_out:
      return exit_with(exit_status::not_elected, "timed out after {} waiting to register at {}",
                       format_duration(connection_.timeout.value_or(0s)), printable(settings_.path));
    default: return complain_about_connecting(why, connection_);
  }
}

/// With a command, standard output belongs to the command, so the line goes to standard error, if it is a warning or with --verbose.
void register_loop::print_status(const std::string& line, bool is_warning) {
  if (command_ == nullptr) {
    output_works_ = output_works_ && print_line(printable(line));
  } else if (connection_.verbose || is_warning) {
    fmt::print(platform::error_stream(), "{}{}\n", connection_.verbose ? "" : "zkr: ", printable(line));
  }
}

}  // namespace

int run_register(const connection_settings& connection, const register_settings& settings,
                 const inherited_signals& signals) {
  return register_loop(connection, settings, signals).run();
}

}  // namespace zkr::cli
