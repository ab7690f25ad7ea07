#include "transport/addresses/background_resolver.hpp"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <set>
#include <system_error>
#include <utility>

#include "core/thread.hpp"

namespace zkr::transport {
namespace {

/// How long a finished lookup waits for the other lookups. Otherwise all clients would choose the server that resolves first.
constexpr std::chrono::milliseconds wait_for_other_names{100};

struct lookup_round {
  std::mutex mutex;
  std::condition_variable answered;
  lookup_answers answers;  // guarded by mutex
};

void start_lookup(const std::shared_ptr<lookup_round>& round, const server_name& server, const lookup& find) {
  const auto work = [round, host = server.host, find] {
    auto answer = find(host);
    const std::scoped_lock lock(round->mutex);
    round->answers.emplace(host, std::move(answer));
    round->answered.notify_one();
  };
  if (!needs_lookup(server)) return work();
  try {
    detail::start_thread("zkr-resolve", work).detach();
  } catch (const std::system_error&) {
    work();  // Without more threads, the names are resolved one after the other.
  }
}

void run_lookups(const std::vector<server_name>& servers, const resolver& how,
                 const std::function<void(const lookup_progress&)>& report) {
  const auto round = std::make_shared<lookup_round>();
  std::set<std::string> hosts;
  for (const auto& server : servers) {
    if (hosts.insert(server.host).second) start_lookup(round, server, how.find);
  }
  for (lookup_answers seen; seen.size() < hosts.size();) {
    {
      std::unique_lock lock(round->mutex);
      round->answered.wait(lock, [&] { return round->answers.size() > seen.size(); });
      round->answered.wait_for(lock, wait_for_other_names, [&] { return round->answers.size() == hosts.size(); });
      seen = lookup_answers(round->answers);
    }
    auto progress = progress_of(servers, seen, how);
    if (progress.addresses.empty() && !progress.complete()) continue;
    report(progress);
  }
}

}  // namespace

lookup_progress progress_of(const std::vector<server_name>& servers, const lookup_answers& answers,
                            const resolver& how) {
  lookup_progress progress;
  std::vector<server_name> finished;
  for (const auto& server : servers) {
    const auto answer = answers.find(server.host);
    if (answer == answers.end()) {
      progress.pending.push_back(server.host);
      continue;
    }
    finished.push_back(server);
    if (answer->second) continue;
    const auto& why = answer->second.error();
    (why.code() == errc::resolve_failed ? progress.unknown : progress.unanswered).push_back(server.host);
    progress.problems.push_back(why.detail());
  }
  auto found = resolve(finished, {[&](const std::string& host) { return answers.at(host); }, how.arrange});
  if (found) {
    progress.addresses = std::move(found->addresses);
  } else if (progress.complete()) {
    progress.failure = std::move(found).error();
  }
  return progress;
}

std::vector<server_address> lookup_progress::merged_with(const std::vector<server_address>& known) const {
  auto all = addresses;
  for (auto one : known) {
    const auto is_in = [&](const auto& names) {
      return std::find(names.begin(), names.end(), one.name) != names.end();
    };
    if (is_in(unknown)) one.withdrawn = true;
    if ((is_in(pending) || is_in(unanswered) || is_in(unknown)) && !is_listed(all, one)) all.push_back(std::move(one));
  }
  all = in_order_of(known, std::move(all));
  std::stable_partition(all.begin(), all.end(), [&](const auto& one) { return !is_listed(known, one); });
  return all;
}

std::vector<server_address> lookup_progress::first_list(const std::vector<server_address>& known) const {
  auto all = in_order_of(addresses, merged_with(known));
  std::erase_if(all, [](const server_address& one) { return one.withdrawn; });
  return all;
}

lookup_progress progress_without_thread(const std::vector<server_name>& servers) {
  lookup_answers answers;
  for (const auto& one : servers) {
    answers.emplace(
        one.host, error(errc::io_error, "connect", {}, one.host + ": cannot start a thread to resolve the host names"));
  }
  return progress_of(servers, answers, {});
}

bool resolve_in_background(std::vector<server_name> servers, resolver how,
                           std::function<void(const lookup_progress&)> report) {
  try {
    detail::start_thread("zkr-resolve", [servers = std::move(servers), how = std::move(how),
                                         report = std::move(report)] {
      run_lookups(servers, how, report);
    }).detach();
    return true;
  } catch (const std::system_error&) {
    return false;
  }
}

bool has_host_names(const std::vector<server_name>& servers) {
  return std::any_of(servers.begin(), servers.end(), needs_lookup);
}

std::string describe_pending_lookup(const std::vector<server_name>& servers) {
  std::string names;
  for (const auto& server : servers) {
    if (needs_lookup(server)) names.append(names.empty() ? "" : ", ").append(server.host);
  }
  return "the DNS name server has not yet returned an address for " + names;
}

}  // namespace zkr::transport
