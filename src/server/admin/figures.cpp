#include "server/admin/figures.hpp"

#include <sys/resource.h>

#include <cmath>
#include <filesystem>
#include <iterator>

#include "server/admin/add_text.hpp"

namespace zkr::backend {

namespace {

std::int64_t whole(std::uint64_t number) noexcept { return static_cast<std::int64_t>(number); }

std::int64_t open_descriptors_limit() {
  rlimit limit{};
  return getrlimit(RLIMIT_NOFILE, &limit) == 0 ? whole(limit.rlim_cur) : -1;
}

/// Counts the descriptors of the whole process, as Apache does. Returns -1 if they cannot be listed.
std::int64_t open_descriptors() {
  std::error_code failed;
  std::int64_t count = -1;  // do not count the iterator's own descriptor
  std::filesystem::directory_iterator one("/proc/self/fd", failed);
  for (; !failed && one != std::filesystem::directory_iterator(); one.increment(failed)) ++count;
  return count;
}

void add_head(std::string& to, std::string_view name, std::string_view type, std::string_view help) {
  add_text(to, "# HELP {} {}\n# TYPE {} {}\n", name, help, name, type);
}

void add_latencies(std::string& to, const processor_statistics& counted) {
  constexpr std::string_view name = "zkrecipes_request_latency_seconds";
  add_head(to, name, "histogram", "Time from receiving a request to sending its reply.");
  std::uint64_t so_far = 0;
  for (std::size_t i = 0; i < histogram::bounds.size(); ++i) {
    so_far += counted.latencies.in_slot(i);
    add_text(to, "{}_bucket{{le=\"{}\"}} {}\n", name, std::chrono::duration<double>(histogram::bounds.at(i)).count(),
             so_far);
  }
  add_text(to, "{}_bucket{{le=\"+Inf\"}} {}\n", name, counted.latency.count);
  add_text(to, "{}_sum {}\n{}_count {}\n", name, std::chrono::duration<double>(counted.latency.sum).count(), name,
           counted.latency.count);
}

}  // namespace

double average_ms(const timing& of) {
  constexpr double digits = 10'000;
  return std::round(of.average_ms() * digits) / digits;
}

std::int64_t whole_ms(duration of) noexcept {
  return std::chrono::duration_cast<std::chrono::milliseconds>(of).count();
}

std::size_t node_count(const processor& server) noexcept { return server.state().nodes().size() + 1; }

std::vector<figure> figures_of(const processor& server, const server_facts& facts, instant at) {
  using enum figure::kind;
  const processor_statistics& counted = server.statistics();
  const tree& nodes = server.state().nodes();
  const journal_figures disk = server.log() != nullptr ? server.log()->figures() : journal_figures();
  return {
      {"ephemerals_count", gauge, "Ephemeral znodes.", whole(nodes.ephemerals())},
      {"num_alive_connections", gauge, "Open connections, including one that runs the mntr command.",
       whole(server.connections().size())},
      {"avg_latency", gauge, "Average time from receiving a request to sending its reply, in ms.",
       average_ms(counted.latency)},
      {"min_latency", gauge, "Shortest time from receiving a request to sending its reply, in ms.",
       whole_ms(counted.latency.shortest)},
      {"max_latency", gauge, "Longest time from receiving a request to sending its reply, in ms.",
       whole_ms(counted.latency.longest)},
      {"packets_received", counter, "Requests received, handshakes included.", whole(counted.received)},
      {"packets_sent", counter, "Replies and events sent.", whole(counted.sent)},
      {"outstanding_requests", gauge, "Requests whose replies have not been sent yet.", whole(server.outstanding())},
      {"znode_count", gauge, "Number of znodes. The root counts twice, as in Apache ZooKeeper.",
       whole(node_count(server))},
      {"watch_count", gauge, "Registered watches.", whole(server.watch_count())},
      {"approximate_data_size", gauge, "Total size of all znode data and paths, in bytes.",
       whole(static_cast<std::uint64_t>(nodes.approximate_bytes()))},
      {"global_sessions", gauge, "Open sessions.", whole(server.sessions().size())},
      {"local_sessions", gauge, "Always 0: there are no local sessions.", 0},
      {"open_file_descriptor_count", gauge, "Open file descriptors.", open_descriptors()},
      {"max_file_descriptor_count", gauge, "Limit on open file descriptors.", open_descriptors_limit()},
      {"stale_sessions_expired", counter, "Sessions that expired.", whole(counted.expired_sessions)},
      {"uptime", gauge, "Time since the server started, in ms.", at.wall_ms - facts.started_ms},
      {"auth_failed_count", counter, "Authentications that failed.", whole(counted.failed_auths)},
      {"connection_rejected", counter, "Connections closed at once because there were too many.",
       whole(counted.rejected_connections)},
      {"connection_request_count", counter, "Handshakes, for both new and resumed sessions.",
       whole(counted.handshakes)},
      {"connection_drop_count", counter, "Connections that were closed by the client or lost.",
       whole(counted.left_by_clients)},
      {"bytes_received_count", counter, "Bytes of the requests received.", whole(counted.received_bytes)},
      {"response_bytes", counter, "Bytes of the replies and events sent.", whole(counted.sent_bytes)},
      {"fsynctime", gauge, "Time spent syncing the transaction log to disk, in ms.", disk.syncs},
      {"snapshottime", gauge, "Time spent writing snapshots, in ms.", disk.snapshots},
      // Only an ensemble has these, but alert rules and templates written for Apache expect them from every server.
      {"election_time", gauge, "Always 0: there are no elections.", timing()},
      {"looking_count", counter, "Always 0: there are no elections.", 0},
      {"commit_count", counter, "Always 0: there are no followers.", 0},
      {"diff_count", counter, "Always 0: there are no followers.", 0},
      {"snap_count", counter, "Always 0: there are no followers.", 0},
      {"revalidate_count", counter, "Always 0: there are no followers.", 0},
      {"connection_revalidate_count", counter, "Always 0: there are no followers.", 0},
      {"zkrecipes_slow_fsyncs", counter, "Number of fsync calls that took longer than fsync.warningthresholdms.",
       whole(disk.slow_syncs)},
      {"zkrecipes_piled_up_bytes", gauge,
       "Size of the snapshots and logs if they pile up because the server does not purge, and otherwise 0.",
       whole(disk.piled_up_bytes)},
      {"zkrecipes_sessions_created", counter, "Sessions created.", whole(counted.created_sessions)},
      {"zkrecipes_last_zxid", gauge, "The zxid of the last transaction.", server.state().last_zxid()},
  };
}

nlohmann::ordered_json monitor(const processor& server, const server_facts& facts, instant at) {
  nlohmann::ordered_json shown = {{"version", server_version}, {"server_state", "standalone"}};
  for (const figure& one : figures_of(server, facts, at)) {
    const std::string name(one.name);
    if (const auto* times = std::get_if<timing>(&one.value)) {
      shown["avg_" + name] = average_ms(*times);
      shown["min_" + name] = whole_ms(times->shortest);
      shown["max_" + name] = whole_ms(times->longest);
      shown["cnt_" + name] = times->count;
      shown["sum_" + name] = whole_ms(times->sum);
    } else if (const auto* real = std::get_if<double>(&one.value)) {
      shown[name] = *real;
    } else {
      shown[name] = std::get<std::int64_t>(one.value);
    }
  }
  return shown;
}

std::string metrics(const processor& server, const server_facts& facts, instant at) {
  std::string text;
  for (const figure& one : figures_of(server, facts, at)) {
    if (const auto* times = std::get_if<timing>(&one.value)) {
      add_head(text, one.name, "summary", one.help);
      add_text(text, "{}_sum {}\n{}_count {}\n", one.name, timing::ms(times->sum), one.name, times->count);
      continue;
    }
    add_head(text, one.name, one.type == figure::kind::counter ? "counter" : "gauge", one.help);
    if (const auto* real = std::get_if<double>(&one.value)) {
      add_text(text, "{} {}\n", one.name, *real);
    } else {
      add_text(text, "{} {}\n", one.name, std::get<std::int64_t>(one.value));
    }
  }
  add_latencies(text, server.statistics());
  return text;
}

}  // namespace zkr::backend
