#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <ctime>
#include <future>
#include <memory>
#include <optional>
#include <utility>

#include "cli/common/exit_status.hpp"
#include "cli/common/stat_text.hpp"
#include "cli/inspect/operator_commands.hpp"
#include "cli/inspect/server_activity.hpp"
#include "cli/inspect/terminal_screen.hpp"

// `zkr top` shows the live activity of servers and clients.
namespace zkr::cli {
namespace {

constexpr const char* top_footer =
    R"(Press q or Ctrl-C to exit. With --count, or if the output is not a terminal, the reports are printed one after the other.

The upper table shows the servers, and the lower table shows the busiest clients. REQ/S is the number of requests and
pings per second. LATENCY is the average latency in ms since the last refresh; a value that starts with ~ is the average
since the server or the connection started. MAX is the highest latency since the server started.

On Apache ZooKeeper, the current latency and the watches need the four-letter command mntr, and the clients need cons.
Allow them in zoo.cfg: 4lw.commands.whitelist=srvr,mntr,cons

Examples:
  zkr top zk1,zk2,zk3
  zkr top --interval 10s --count 6 > busy.txt)";

struct top_request {
  std::string hosts;
  duration interval = std::chrono::seconds(1);
  std::size_t count = 0;  ///< The number of reports, or 0 for no limit.
};

/// The number of lines in a report that is printed instead of shown full-screen.
constexpr std::size_t block_lines = 24;
/// The time between two comparisons of the server list with the ensemble's configuration.
constexpr duration survey_interval = std::chrono::seconds(30);

class top {
 public:
  top(const connection_settings& with, const top_request& asked, ensemble_survey survey)
      : with_(with), asked_(asked), timeout_(with.timeout.value_or(default_query_timeout)) {
    follow(std::move(survey));
    if (asked.count == 0 && terminal_screen::available()) display_.screen.emplace();
  }

  int run() {
    next_ = boot_clock::now();
    while (true) {
      if (boot_clock::now() >= next_) {
        if (!shown_ && !show()) return exit_status::failure;  // do not wait for a server that is late
        if (done()) return exit_status::ok;
        refresh_membership();
        for (auto& one : followers_) one.ask_again(boot_clock::now() + timeout_);
        next_ = std::max(next_ + asked_.interval, boot_clock::now());
        shown_ = false;
        ++rounds_;
      }
      if (const auto end = wait()) return *end;
      bool all = true;
      for (auto& one : followers_) {
        if (one.asking() != nullptr) one.asking()->resume();
        one.take_in();
        all = all && one.asking() == nullptr;
      }
      if (all && !shown_ && !show()) return exit_status::failure;
      if (done()) return exit_status::ok;
    }
  }

 private:
  [[nodiscard]] bool done() const { return asked_.count > 0 && blocks_ == asked_.count; }

  void follow(ensemble_survey survey) {
    // The followers are kept if possible, because a rate needs two samples.
    const auto is_same = [](const surveyed_server& a, const surveyed_server& b) {
      return a.server.name == b.server.name && (a.listed || a.server.addresses == b.server.addresses);
    };
    const auto& now = survey.servers;
    if (!std::equal(now.begin(), now.end(), survey_.servers.begin(), survey_.servers.end(), is_same)) {
      followers_.clear();
      for (const auto& one : now) followers_.emplace_back(one);
    }
    survey_ = std::move(survey);
    next_survey_ = boot_clock::now() + survey_interval;
  }

  /// Compares the server list with the ensemble's configuration again from time to time, without holding up the display.
  void refresh_membership() {
    if (!surveying_.valid() && boot_clock::now() >= next_survey_) {
      std::vector<surveyed_server> listed;
      for (std::size_t i = 0; i < followers_.size(); ++i) {
        if (survey_.servers[i].listed) listed.push_back({followers_[i].server(), followers_[i].last().now});
      }
      surveying_ = std::async(std::launch::async, survey_ensemble, with_, std::move(listed));
    }
    if (!surveying_.valid() || surveying_.wait_for(duration::zero()) != std::future_status::ready) return;
    auto survey = surveying_.get();
    // During an outage no server reports the membership, so the last known one stays.
    const bool forgets = survey.config.servers.empty() && !survey_.config.servers.empty();
    follow(forgets ? survey_ : std::move(survey));
  }

  /// Waits for the next event. @return the exit status, if the command has to end.
  std::optional<int> wait() {
    std::vector<pollfd> awaited;
    auto until = next_;
    for (auto& one : followers_) {
      if (one.asking() == nullptr) continue;
      awaited.push_back(one.asking()->awaited());
      until = std::min(until, one.asking()->deadline());
    }
    return display_.wait(std::move(awaited), until, [this] { return text(terminal_screen::size().rows); });
  }

  bool show() {
    if (rounds_ == 0) return true;
    shown_ = true;
    if (display_.screen) return display_.screen->show(text(terminal_screen::size().rows));
    if (rounds_ == 1) return true;  // a rate needs two samples
    ++blocks_;
    return print_raw((blocks_ == 1 ? "" : "\n") + text(block_lines)) == exit_status::ok;
  }

  [[nodiscard]] std::string text(std::size_t lines) const {
    std::vector<server_activity> all;
    for (const auto& one : followers_) all.push_back(one.last());
    const auto now = utc(static_cast<std::int64_t>(std::time(nullptr)) * 1000);
    return fmt::format("{}Z  {}", now.substr(0, now.find('.')), activity_text(survey_, all, lines));
  }

  const connection_settings& with_;
  const top_request& asked_;
  const duration timeout_;
  live_display display_;
  ensemble_survey survey_;
  std::future<ensemble_survey> surveying_;
  time_point next_survey_{};
  std::vector<activity_follower> followers_;  ///< One for each server of `survey_`.
  time_point next_{};                         ///< When the next round of queries starts.
  std::size_t rounds_ = 0;                    ///< The number of rounds of queries.
  std::size_t blocks_ = 0;                    ///< The number of reports printed.
  bool shown_ = true;                         ///< The results of this round have been shown.
};

int run_top(const connection_settings& with, const top_request& asked) {
  const auto named = named_servers(with, asked.hosts, "top");
  if (!named) return exit_status::usage;
  return top(with, asked, survey_ensemble(with, query_states(with, *named))).run();
}

}  // namespace

void add_top_command(CLI::App& app, command_line& line) {
  auto* command = app.add_subcommand("top", "Show the activity of servers and clients, refreshed continuously");
  const auto asked = std::make_shared<top_request>();
  add_hosts(*command, asked->hosts);
  add_duration(*command, "--interval", &asked->interval, "Time between refreshes (default: 1s)");
  add_integer(*command, "--count", asked->count, 1, 1'000'000'000, "Print N reports and exit");
  command->footer(top_footer);
  line.on(command, [&line, asked] { return run_top(line.with, *asked); });
}

}  // namespace zkr::cli
