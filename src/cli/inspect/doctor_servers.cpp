#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <thread>

#include "cli/common/text.hpp"
#include "cli/inspect/certificate_expiry.hpp"
#include "cli/inspect/diagnosis.hpp"
#include "cli/inspect/member_table.hpp"
#include "cli/inspect/write_probe.hpp"

namespace zkr::cli {
namespace {

using testing::member_role;
using testing::member_status;

constexpr double slow_fsync_ms = 1000;          // the threshold of Apache's own warning
constexpr std::int64_t many_outstanding = 100;  // Apache's server throttles at 1000
constexpr double most_descriptors = 0.8;
// Even a server that purges old files keeps a few snapshots and logs. Apache ZooKeeper grows each log in steps of 64 MiB.
constexpr double suspicious_file_bytes = 2e9;
constexpr double plausible_copies_of_data = 20;
constexpr const char* stray_server_advice =
    "stop its clients, whose locks the other servers do not see, and remove it from the server list; keep its data, "
    "which has the only copy of what they wrote there";

/// Reports a mismatch between the server list and the ensemble that concerns `one`.
void examine_entry(const ensemble_survey& survey, const surveyed_server& one, diagnosis& found) {
  const auto& name = one.server.name;
  if (one.listed && one.server.addresses.empty() && one.is_distinct()) {
    return found.add(name, one.server.problem, "correct the host name or its DNS entry, or drop it from --servers");
  }
  const auto note = survey.list_note(one);
  if (note.empty()) return;
  if (!one.listed) {
    return found.add("server list", note.substr(std::string_view("the server list ").size()),
                     "list all voters, so that clients can fail over to any of them");
  }
  const char* advice = "remove it from the server list";
  const auto is_unlisted = [](const surveyed_server& other) { return !other.listed; };
  if (one.relation == server_relation::unmatched &&
      std::any_of(survey.servers.begin(), survey.servers.end(), is_unlisted))
    advice =
        "if it is another address of a voter that the list seems to lack, make it work; otherwise list that voter "
        "instead";
  if (one.relation == server_relation::alias)
    advice = "list it only once, or it will get more clients than the other servers";
  if (one.relation == server_relation::removed)
    advice = "remove it from the server list of every client, and then stop it";
  if (one.relation == server_relation::foreign) {
    advice = stray_server_advice;
  }
  found.add(name, note.substr(name.size() + 1), advice);
}

/// Reports the servers whose server.N lines differ. A wildcard address in a server's own line is not a difference.
void examine_membership(const std::vector<server_info>& servers, diagnosis& found) {
  const auto first =
      std::find_if(servers.begin(), servers.end(), [](const auto& one) { return !one.membership.servers.empty(); });
  const auto first_difference = [](const detail::published_config& a, const detail::published_config& b) {
    return std::find_if(a.servers.begin(), a.servers.end(), [&b](const detail::published_server& one) {
      const auto* other = b.find(one.id);
      if (other == nullptr || other->votes != one.votes || other->quorum.port != one.quorum.port) return true;
      return other->quorum.host != one.quorum.host && !other->quorum.is_wildcard() && !one.quorum.is_wildcard();
    });
  };
  for (auto one = first; one != servers.end(); ++one) {
    if (one->membership.servers.empty()) continue;
    auto different = first_difference(one->membership, first->membership);
    if (different == one->membership.servers.end()) {
      different = first_difference(first->membership, one->membership);
      if (different == first->membership.servers.end()) continue;
    }
    found.add(
        one->server.name,
        fmt::format("its zoo.cfg disagrees with that of {} about server.{}", first->server.name, different->id),
        "make the server.N lines the same in all files; add or remove only one server per rolling restart, so that "
        "two quorums cannot form");
  }
}

void examine_certificates(const ensemble_survey& survey, unsigned days, diagnosis& found) {
  for (const auto& one : certificates_of(survey.servers)) {
    const auto owner = one.server.empty() ? "client" : one.server;
    if (one.expired()) {
      found.add(owner, one.text(), "renew it; TLS connections fail until then");
    } else if (one.expires_within(days)) {
      found.warn(owner, one.text(), "renew it before then");
    }
  }
}

/// Whether every server of the ensemble, including the observers, is known and serving.
bool covers_ensemble(const ensemble_survey& survey) {
  const auto members = survey.members();
  const auto serves = [](const surveyed_server& one) { return one.state.serves(); };
  return survey.membership_problem.empty() && std::all_of(survey.servers.begin(), survey.servers.end(), serves) &&
         members.size() == std::max<std::size_t>(1, survey.config.servers.size());
}

void examine_answer(const server_info& one, diagnosis& found) {
  const auto& status = one.state.status;
  if (one.state.silent) {
    found.add(status.address, status.problem,
              "the server is stalled or overloaded; check its host, and restart it only if it has a data directory, "
              "because a zkr server without --data loses its znodes");
  } else if (status.role == member_role::unreachable) {
    found.add(status.address, status.problem, "start the server, or check whether a firewall blocks its port");
  } else if (status.role == member_role::not_serving) {
    found.add(status.address,
              status.problem.empty() ? "is not serving because it is not part of a quorum" : status.problem,
              "check its log; a majority of the servers must be running and able to connect to the ports in the "
              "server.N lines");
  } else if (status.role == member_role::unknown) {
    found.skip(fmt::format("{}: {}", status.address, status.problem));
  }
}

/// Returns the status of each server. A server with an unknown zxid counts as unreachable, so that no lag is computed for
/// it.
std::vector<member_status> statuses_of(const std::vector<server_info>& servers) {
  std::vector<member_status> all;
  all.reserve(servers.size());
  for (const auto& one : servers) all.push_back(one.state.complete ? one.state.status : member_status());
  return all;
}

void examine_quorum(const ensemble_survey& survey, diagnosis& found) {
  const auto members = survey.members();
  const auto together = testing::judge(members);
  if (const auto* const stray = stray_standalone(members)) {
    found.add(stray->address, "is a standalone server, so its data is separate from that of the others",
              stray_server_advice);
  } else if (survey.writes_stall) {
    std::vector<std::string> names;
    for (const auto& one : survey.serving()) names.push_back(one.name);
    found.add(
        "ensemble", survey.verdict(),
        fmt::format("check the disks and the logs of {}, because a write commits only when a quorum has it on disk{}",
                    fmt::join(names, " and "), together.serving < members.size() ? "; start the other servers" : ""));
  } else if (survey.quorum() == quorum_state::lost && members.size() > 1) {
    found.add("ensemble", survey.verdict(),
              "start the servers that are down, each with its own data directory; a quorum that includes an emptied "
              "server can lose committed writes");
  } else if (survey.quorum() == quorum_state::unknown && members.size() > 1) {
    found.skip(survey.verdict());
  } else if (together.leaders > 1) {
    found.add("ensemble", member_verdict(members), "check that the servers can reach each other");
  } else if (!together.leader && together.serving > 0) {
    found.skip("the servers' lag: their leader is not among the servers that could be examined");
  }
  const auto& configured = survey.config.servers;
  const auto voters = std::count_if(configured.begin(), configured.end(), [](const auto& one) { return one.votes; });
  if (configured.size() > 1 && voters < 3) {
    found.warn("ensemble",
               fmt::format("it has only {}, so the failure of one voter stops the service",
                           counted(static_cast<std::size_t>(voters), "voter")),
               "run three voters; observers do not count toward the quorum");
  }
  if (!survey.write_problem.empty()) found.skip("whether writes commit: " + survey.write_problem);
}

void examine_versions(const std::vector<server_info>& servers, diagnosis& found) {
  const auto versions = member_versions(statuses_of(servers));
  if (versions.size() < 2) return;
  found.add("ensemble", fmt::format("versions differ: {}", fmt::join(versions, ", ")),
            "upgrade the older servers to the newest of these versions, one at a time");
}

/// Checks lag and request queues. A short spike means nothing, so it queries the servers again if a value is high.
void examine_load(const check_context& context, diagnosis& found) {
  const auto before = statuses_of(context.servers);
  const auto leader = testing::judge(before).leader;
  const auto lags = member_lags(before);
  const bool behind = std::any_of(lags.begin(), lags.end(), [](const auto& lag) { return lag.value_or(0) > 0; });
  const auto is_full = [](const server_state& one) { return one.outstanding.value_or(0) > many_outstanding; };
  const bool full =
      std::any_of(context.servers.begin(), context.servers.end(), [&](const auto& one) { return is_full(one.state); });
  if (!behind && !full) return;
  std::this_thread::sleep_for(std::min<duration>(context.timeout, std::chrono::seconds(1)));
  std::vector<known_server> servers;
  for (const auto& one : context.servers) {
    servers.push_back(one.server);
    if (!one.state.serves()) servers.back().addresses.clear();  // do not wait for it a second time
  }
  const auto replies = query_servers(servers, {"srvr"}, deadline_after(boot_clock::now(), context.timeout));
  std::vector<member_status> now;
  for (std::size_t i = 0; i < servers.size(); ++i) {
    const auto state = read_state(servers[i], replies[i].front());
    // A server lags if it has still not reached the zxid that the leader had at the first query.
    now.push_back(leader == i ? before[i] : state.status);
    if (is_full(state) && is_full(context.servers[i].state)) {
      found.add(servers[i].name, fmt::format("{} requests are waiting for a reply", *state.outstanding),
                "check its disk and CPU load, and find the busiest clients with zkr top");
    }
  }
  const auto still = member_lags(now);
  for (std::size_t i = 0; i < servers.size(); ++i) {
    if (lags[i].value_or(0) > 0 && still[i].value_or(0) > 0) {
      found.add(servers[i].name, fmt::format("lags {} transactions behind the leader", *still[i]),
                "check its disk, and the network between it and the leader");
    }
  }
}

/// Records the checks that were skipped because a server's replies lack the metric. A missing metric is no sign of
/// health.
void skip_unreported(const server_info& one, diagnosis& found) {
  std::vector<std::string_view> missing;
  if (!value_of(one.figures, "zk_max_fsynctime")) missing.emplace_back("fsync times");
  if (!value_of(one.figures, "zk_open_file_descriptor_count") || !value_of(one.figures, "zk_max_file_descriptor_count"))
    missing.emplace_back("file descriptors");
  if (!missing.empty()) {
    found.skip(
        fmt::format("the {} of {}: its reply to mntr lacks them, as with ZooKeeper 3.5, ClickHouse Keeper or another "
                    "metricsProvider",
                    fmt::join(missing, " and "), one.server.name));
  }
  if (!value_of(one.configuration, "tickTime")) {
    found.skip(fmt::format("whether the session timeout suits {}: its reply to conf has no tickTime", one.server.name));
  }
}

void examine_figures(const server_info& one, diagnosis& found) {
  const auto number = [&one](std::string_view name) { return value_of(one.figures, name).value_or(0); };
  const auto& name = one.server.name;
  if (const auto longest = number("zk_max_fsynctime"); longest > slow_fsync_ms) {
    found.add(
        name,
        fmt::format("its slowest fsync took {:.1f} s; the average since it started is {:.1f} ms", longest / 1000,
                    number("zk_avg_fsynctime")),
        "put its dataLogDir on a dedicated disk: stop the server, and move its log.* files to version-2 in the new "
        "directory before you start it, or it loses their transactions");
  }
  const auto open = number("zk_open_file_descriptor_count");
  if (const auto most = number("zk_max_file_descriptor_count"); most > 0 && open > most * most_descriptors) {
    found.add(name, fmt::format("has {:.0f} of {:.0f} file descriptors open", open, most),
              "raise its limit (ulimit -n, LimitNOFILE), or use zkr sessions to find clients with many connections");
  }
}

/// Returns the total size of a server's snapshots and logs, or 0 if it is unknown. It uses the four-letter command conf instead
/// of dirs, because only conf shows whether snapshots and logs share one directory.
double size_of_data_files(const server_info& one) {
  const auto& conf = one.configuration;
  const auto data = conf.find("dataDir");
  const auto logs = conf.find("dataLogDir");
  const bool are_apart = data != conf.end() && logs != conf.end() && data->second != logs->second;
  return value_of(conf, "dataDirSize").value_or(0) + (are_apart ? value_of(conf, "dataLogSize").value_or(0) : 0);
}

/// Warns if old snapshots and logs pile up. The bundled server reports that directly. For other servers, the size decides.
void examine_data_files(const server_info& one, diagnosis& found) {
  const double bytes = size_of_data_files(one);
  const auto take = [](double size) { return fmt::format("its snapshots and logs take {:.1f} MB", size / 1e6); };
  const double data_bytes = value_of(one.figures, "zk_approximate_data_size").value_or(0);
  if (const auto piled_up = value_of(one.figures, "zk_zkrecipes_piled_up_bytes")) {
    if (*piled_up <= 0) return;
    found.warn(one.server.name, take(bytes > 0 ? bytes : *piled_up) + ", and it never deletes old ones",
               "set autopurge.purgeInterval=1 in zoo.cfg and restart it, or its disk will fill up");
  } else if (bytes > suspicious_file_bytes + plausible_copies_of_data * data_bytes) {
    found.warn(one.server.name, take(bytes) + ", so it may not be deleting old ones",
               "check that zoo.cfg sets autopurge.purgeInterval, and monitor the free space of its disk");
  }
}

void examine_known_defects(const ensemble_survey& survey, diagnosis& found) {
  const auto members = survey.members();
  std::set<std::string> versions;
  for (const auto& one : members) {
    if (one.role != member_role::standalone && testing::can_lose_committed_writes(one.version))
      versions.insert(one.version);
  }
  if (versions.empty() || members.size() < 2) return;
  found.warn(
      "ensemble",
      fmt::format(
          "Apache ZooKeeper {} can lose committed writes when its leader changes, which can give a lock two holders",
          fmt::join(versions, " and ")),
      "upgrade to 3.9.4 or later, unless your vendor has backported the fixes for ZOOKEEPER-4394, 4712 and 4925");
}

void examine_data(const check_context& context, const data_survey& data, diagnosis& found) {
  const auto& compared = data.comparison;
  if (compared.differs()) {
    return found.add(
        "ensemble", compared.text(),
        compared.majority.empty()
            ? "copy the data directory of every server to a safe place, and compare the copies with zkr data dump; "
              "do not delete any server's data yet"
            : fmt::format(
                  "stop {}, wait until zkr status shows a leader, move its version-2 directories to a safe "
                  "place, and start it again; keep those files, which may have the only copy of some committed writes",
                  fmt::join(compared.suspects, " and ")));
  }
  if (!data.uncompared.empty()) {
    found.skip(
        fmt::format("the data of {}: no digest or number of znodes could be compared with a majority at the same zxid",
                    fmt::join(data.uncompared, ", ")));
  }
  if (!data.without_hash.empty()) {
    found.warn(fmt::format("{}", fmt::join(data.without_hash, ", ")),
               "data can be compared only by the number of znodes", "add hash to 4lw.commands.whitelist in zoo.cfg");
  }
  if (!data.without_digests.empty()) {
    found.warn(fmt::format("{}", fmt::join(data.without_digests, ", ")),
               "data can be compared only by the number of znodes", "remove the setting digest.enabled=false");
  }
  // A server counts a mismatch when its digest differs from the leader's. That does not show which of the two is wrong: if
  // the leader's data is damaged, all correct servers count mismatches.
  for (const auto& one : context.servers) {
    if (value_of(one.figures, "zk_digest_mismatches_count").value_or(0) <= 0) continue;
    const char* const what = "its data has differed from a leader's since it started (zk_digest_mismatches_count)";
    if (data.digests_agree) {
      found.warn(one.server.name, what,
                 "the servers now agree on their latest digest, so do not delete any server's data; the counter keeps "
                 "its value until "
                 "this server restarts, and only a further rise shows a new difference");
    } else {
      found.add(one.server.name, what,
                "do not delete any server's data yet; with hash in 4lw.commands.whitelist, run zkr doctor again after "
                "128 more writes "
                "to see which server differs");
    }
  }
}

}  // namespace

void examine_servers(check_context& context, ensemble_survey survey, unsigned certificate_days, diagnosis& found) {
  auto data = survey_data(context.with, survey);
  probe_writes(context.with, survey);
  data = repeat_data_survey(context.with, survey, std::move(data));
  for (const auto& one : survey.servers) {
    examine_entry(survey, one, found);
    if (!one.is_distinct() || one.relation == server_relation::foreign) continue;
    if (one.listed && one.server.addresses.empty()) continue;
    context.servers.push_back({one.server, one.state, {}, {}, {}});
    context.servers.back().state.status = one.shown_status();
    if (one.relation == server_relation::member && !one.may_have_old_config())
      context.servers.back().membership = one.identity.config;
  }
  if (!survey.membership_problem.empty()) found.skip("the server list: " + survey.membership_problem);
  context.complete = covers_ensemble(survey);

  const auto replies =
      query_servers(context.answering(), {"mntr", "conf"}, deadline_after(boot_clock::now(), context.timeout));
  auto next = replies.begin();
  std::vector<std::string> untold;
  for (auto& one : context.servers) {
    if (!one.state.serves()) continue;
    const auto& mntr = next->front();
    const auto& conf = next++->back();
    one.figures = read_values(mntr.text, '\t');
    one.configuration = read_values(conf.text, '=');
    if (!one.state.complete) {
      found.skip(fmt::format("the version, lag, data and request queue of {}: its reply to srvr has an unknown format",
                             one.server.name));
    }
    if (mntr.forbidden() || conf.forbidden()) {
      untold.push_back(one.server.name);
    } else if (!conf.problem.empty()) {
      // conf is sent after mntr, so `conf.problem` also covers a failure of mntr.
      found.skip(fmt::format("the disks, file descriptors and tickTime of {}: {}", one.server.name, conf.problem));
    } else {
      skip_unreported(one, found);
    }
  }
  if (!untold.empty()) {
    found.skip(fmt::format(
        "the disks, file descriptors and tickTime of {}: add mntr and conf to 4lw.commands.whitelist in zoo.cfg",
        fmt::join(untold, ", ")));
  }
  examine_quorum(survey, found);
  examine_membership(context.servers, found);
  examine_certificates(survey, certificate_days, found);
  for (const auto& one : context.servers) examine_answer(one, found);
  examine_versions(context.servers, found);
  examine_known_defects(survey, found);
  examine_data(context, data, found);
  examine_load(context, found);
  for (const auto& one : context.servers) examine_figures(one, found);
  for (const auto& one : context.servers) examine_data_files(one, found);
}

}  // namespace zkr::cli
