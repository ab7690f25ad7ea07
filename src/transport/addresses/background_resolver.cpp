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

/// How long an answer waits for the other names. Without this wait, all clients would choose the server that resolves first.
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
  std::set<std::string> reported_problems;
  for (lookup_answers seen; seen.size() < hosts.size();) {
    {
      std::unique_lock lock(round->mutex);
      round->answered.wait(lock, [&] { return round->answers.size() > seen.size(); });
      round->answered.wait_for(lock, wait_for_other_names, [&] { return round->answers.size() == hosts.size(); });
      seen = lookup_answers(round->answers);
    }
    auto progress = progress_of(servers, seen, how);
    if (progress.addresses.empty() && !progress.complete()) continue;
    std::erase_if(progress.problems, [&](const std::string& one) { return !reported_problems.insert(one).second; });
    report(progress);
  }
}

}  // namespace

lookup_progress progress_of(const std::vector<server_name>& servers, const lookup_answers& answers,
                            const resolver& how) {
  lookup_progress progress;
  std::vector<server_name> finished;
  for (const auto& server : servers) {
    if (answers.contains(server.host)) {
      finished.push_back(server);
    } else {
      progress.pending.push_back(server.host);
    }
  }
  auto found = resolve(finished, {[&](const std::string& host) { return answers.at(host); }, how.arrange});
  if (found) {
    progress.addresses = std::move(found->addresses);
    progress.problems = std::move(found->problems);
  } else if (progress.complete()) {
    progress.failure = std::move(found).error();
  }
  return progress;
}

std::vector<server_address> lookup_progress::merged_with(const std::vector<server_address>& known) const {
  if (failure) return known;
  auto all = addresses;
  for (const auto& one : known) {
    const bool is_pending = std::find(pending.begin(), pending.end(), one.name) != pending.end();
    if (is_pending && std::find(all.begin(), all.end(), one) == all.end()) all.push_back(one);
  }
  return in_order_of(known, std::move(all));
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
  return "the name server has not yet returned an address for " + names;
}

}  // namespace zkr::transport
