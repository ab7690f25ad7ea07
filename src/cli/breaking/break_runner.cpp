#include "cli/breaking/break_runner.hpp"

#include <poll.h>

#include <algorithm>
#include <optional>

#include "cli/bulk/request_window.hpp"
#include "client/session/host_list.hpp"
#include "zkrecipes/recipes/machine.hpp"

namespace zkr::cli {
namespace {

/// Returns a client of each server. Each negotiates the longest session timeout that its server allows.
std::vector<client> connect_to_each_server(connection_settings settings) {
  settings.session_timeout = longest_session_request;
  auto options = make_client_options(settings);
  const auto hosts = detail::read_hosts(options);
  std::vector<client> all;
  if (!hosts) return all;
  options.start = start_mode::background;
  options.follow_servers = false;
  options.observer = nullptr;
  for (std::size_t from = 0; from < hosts->servers.size(); from += options.hosts.size() + 1) {
    options.hosts = hosts->servers.substr(from, hosts->servers.find(',', from) - from);
    if (auto one = client::connect(options)) all.push_back(*std::move(one));
  }
  return all;
}

}  // namespace

session_limit::session_limit(const connection_settings& settings, const client& with)
    : probes_(connect_to_each_server(settings)), longest_(with.session().timeout) {}

duration session_limit::known() {
  for (const auto& one : probes_) {
    if (one.session().id != 0) longest_ = std::max(longest_, one.session().timeout);
  }
  return longest_;
}

bool is_interrupted(signal_source& signals, duration limit) {
  pollfd polled{signals.fd(), POLLIN, 0};
  poll(&polled, 1,
       static_cast<int>(std::min<duration>(limit, std::chrono::hours(1)) / std::chrono::milliseconds(1)) + 1);
  return signals.read().has_value();
}

std::jthread stop_on_signal(signal_source& signals, std::stop_source& stop) {
  return std::jthread([&signals, &stop](const std::stop_token& over) {
    while (!over.stop_requested()) {
      if (is_interrupted(signals, std::chrono::milliseconds(5))) stop.request_stop();
    }
  });
}

std::vector<result<detail::break_result>> run_breaks(const connection_settings& settings, const client& with,
                                                     std::vector<detail::break_request> requests,
                                                     signal_source& signals, std::stop_source stop) {
  std::optional<session_limit> limit;
  std::vector<result<detail::break_result>> outcomes;
  const auto take = [&outcomes](result<detail::break_result> end) { outcomes.push_back(std::move(end)); };
  const auto listener = stop_on_signal(signals, stop);
  request_window window;  // Each break has one request in flight.
  for (auto& request : requests) {
    if (!request.lease && !limit) limit.emplace(settings, with);
    request.longest_session = [&limit] { return limit->known(); };
    request.stop = stop.get_token();
    if (window.admit()) detail::async_break(with, std::move(request), window.then<detail::break_result>(take));
  }
  (void)window.finish();
  return outcomes;
}

}  // namespace zkr::cli
