#include "cli/breaking/break_runner.hpp"

#include <poll.h>

#include <algorithm>
#include <deque>
#include <optional>

#include "cli/common/contender_names.hpp"
#include "cli/common/future_handler.hpp"
#include "cli/common/text.hpp"
#include "client/session/host_list.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/kit/contender_data.hpp"
#include "zkrecipes/recipes/machine.hpp"

namespace zkr::cli {
namespace {

/// Each break has one request in flight, and together they must stay below client_options::max_in_flight.
constexpr std::size_t most_breaks_at_once = 1000;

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

std::string holder_name(std::string_view path, const node& holder) {
  const auto id = detail::payload_of(holder);
  return printable(id.empty() ? node_name(path) : id);
}

bool is_kazoos(std::string_view name) {
  return recipes::parse_sequence(name, contender_names::kazoos_lock) ||
         recipes::parse_sequence(name, contender_names::kazoos_reader);
}

bool is_interrupted(signal_source& signals, duration limit) {
  pollfd polled{signals.fd(), POLLIN, 0};
  poll(&polled, 1,
       static_cast<int>(std::min<duration>(limit, std::chrono::hours(1)) / std::chrono::milliseconds(1)) + 1);
  return signals.read().has_value();
}

std::vector<result<detail::break_result>> run_breaks(const connection_settings& settings, const client& with,
                                                     std::vector<detail::break_request> requests,
                                                     signal_source& signals, std::stop_source stop) {
  std::optional<session_limit> limit;
  std::vector<result<detail::break_result>> outcomes;
  std::deque<std::future<result<detail::break_result>>> running;
  const auto await_oldest = [&] {
    outcomes.push_back(await_or_stop(running.front(), signals, stop));
    running.pop_front();
  };
  for (auto& request : requests) {
    if (running.size() == most_breaks_at_once) await_oldest();
    if (!request.lease && !limit) limit.emplace(settings, with);
    request.longest_session = [&limit] { return limit->known(); };
    request.stop = stop.get_token();
    detail::async_break(with, std::move(request), future_handler(running.emplace_back()));
  }
  while (!running.empty()) await_oldest();
  return outcomes;
}

}  // namespace zkr::cli
