#include "cli/serve/ensemble_start.hpp"

#include <fmt/format.h>
#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <future>
#include <memory>
#include <set>
#include <string>
#include <thread>

#include "cli/common/connection.hpp"
#include "cli/common/exit_status.hpp"
#include "cli/common/identity.hpp"
#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "cli/inspect/member_table.hpp"
#include "cli/inspect/server_identity.hpp"
#include "cli/serve/apache_files.hpp"
#include "cli/serve/member_releases.hpp"
#include "core/ascii.hpp"
#include "core/descriptor.hpp"
#include "ensemble/host_lookup.hpp"
#include "ensemble/member_answer.hpp"

namespace zkr::cli {
namespace {

/// Returns the path of a key store or trust store, or an empty string if it is not a PEM file.
std::string pem_store(const testing::member_config& config, const std::string& store) {
  const auto file = config.value(store + ".location");
  const auto type = detail::ascii_lower(config.value(store + ".type"));
  return (type.empty() ? detail::ascii_lower(file).ends_with(".pem") : type == "pem") ? file : std::string();
}

std::optional<tls_options> tls_for_member(const testing::member_config& config, const connection_settings& with) {
  tls_options tls = with.tls.value_or(tls_options());
  if (tls.certificate_file.empty()) {
    tls.certificate_file = pem_store(config, "ssl.keyStore");
    tls.key_password = config.value("ssl.keyStore.password");
  }
  if (tls.ca_file.empty() && tls.ca_folder.empty()) {
    tls.ca_file = pem_store(config, "ssl.trustStore");
    if (tls.ca_file.empty()) tls.ca_file = pem_store(config, "ssl.keyStore");
    if (tls.ca_file.empty()) return with.tls;
    // Skip the check of the host name. The query only asks a local process for its role, and the server's certificate need
    // not name the address on which the server listens.
    tls.check_names = false;
  }
  return tls;
}

/// Connects to a port, and sends nothing.
bool accepts_connections(const std::string& host, std::uint16_t port) {
  constexpr int timeout_ms = 2000;
  const auto until = deadline_after(boot_clock::now(), std::chrono::milliseconds(timeout_ms));
  for (const std::string& address : testing::host_lookup(host).get(until).addresses) {
    addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
    addrinfo* raw = nullptr;
    if (::getaddrinfo(address.c_str(), std::to_string(port).c_str(), &hints, &raw) != 0) continue;
    const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> where(raw, &freeaddrinfo);
    const detail::descriptor link(::socket(where->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    if (!link || (::connect(link.get(), where->ai_addr, where->ai_addrlen) != 0 && errno != EINPROGRESS)) continue;
    pollfd polled{link.get(), POLLOUT, 0};
    if (::poll(&polled, 1, timeout_ms) == 1 && polled.revents == POLLOUT) return true;
  }
  return false;
}

/// Connects to all servers at once. Returns how many accept the connection.
std::size_t count_listening(const std::vector<detail::published_server>& servers, bool on_quorum_port) {
  std::vector<std::future<bool>> answers;
  answers.reserve(servers.size());
  for (const auto& one : servers) {
    answers.push_back(std::async(std::launch::async, accepts_connections, one.quorum.host,
                                 on_quorum_port ? one.quorum.port : one.election_port));
  }
  std::size_t positive = 0;
  for (auto& one : answers) positive += one.get() ? 1U : 0U;
  return positive;
}

using testing::ensemble_member;
using testing::member_role;
using testing::member_status;
using members_list = std::vector<ensemble_member>;

bool member_runs(const ensemble_member& one) { return one.process().has_value(); }
bool votes_with_data(const ensemble_member& one) { return one.votes() && one.has_data(); }
bool runs_with_data(const ensemble_member& one) { return votes_with_data(one) && member_runs(one); }
/// Whether a voter has a snapshot but no log. Apache ZooKeeper would serve that snapshot, without the later writes.
bool lacks_logs(const ensemble_member& one) { return one.votes() && one.has_snapshot() && !one.has_log(); }

/// Whether the ensemble's directory was moved or copied. Its zoo.cfg then still has the absolute dataDir that `init` wrote.
bool is_relocated(const std::filesystem::path& folder, const std::filesystem::path& data) {
  std::error_code none;
  const auto origin = data.parent_path();
  return origin.filename() == folder.filename() && exists(folder / data.filename() / "myid", none) &&
         !equivalent(origin, folder, none) && (!exists(data, none) || exists(origin / "zoo.cfg", none));
}

std::string problem_with_files_of(const ensemble_member& one) {
  const std::string problem = apache_problem_with_zoo_cfg(one.log().replace_filename("zoo.cfg"));
  const std::filesystem::path data = one.config().value("dataDir");
  if (problem.empty() && is_relocated(one.directory(), data)) {
    return fmt::format("{} was moved or copied, but its dataDir is still {}; correct the paths in each zoo.cfg",
                       one.directory().string(), data.string());
  }
  for (const char* key : {"dataDir", "dataLogDir"}) {
    const std::string commented = problem_with_directory(key, one.config().value(key));
    // If the member's own directory has a # in its path, a # in dataDir or dataLogDir is not taken for a comment.
    if (problem.empty() && !commented.empty() && one.directory().string().find('#') == std::string::npos)
      return fmt::format("{}/zoo.cfg: {}", one.directory().string(), commented);
  }
  return problem.empty() && !data.empty() ? apache_problem_with_myid(data / "myid") : problem;
}

/// One run of `zkr ensemble start`, with its deadline. Each round polls the state of all members again, because other processes
/// may start and stop members, and because a killed member may take a moment to exit.
class starter {
 public:
  starter(const members_list& members, const member_query& query, std::size_t only, const std::string& folder,
          std::chrono::milliseconds timeout, const std::string& installation, bool is_new)
      : members_(members),
        query_(query),
        folder_(folder),
        until_(std::chrono::steady_clock::now() + timeout),
        releases_(installation),
        is_new_(is_new) {
    for (const auto& one : members) {
      if (only == 0 || only == one.number()) meant_.push_back(&one);
    }
    std::stable_partition(meant_.begin(), meant_.end(), [](const auto* one) { return votes_with_data(*one); });
  }

  int run() {
    for (const auto* one : meant_) {
      if (member_runs(*one)) continue;
      std::string problem = problem_with_files_of(*one);
      if (problem.empty() && one->votes()) problem = problem_with_data_of(*one);
      if (problem.empty()) continue;
      return exit_with(exit_status::failure, "ensemble: {}", printable(problem));
    }
    for (const auto* one : meant_) {
      if (!member_runs(*one)) continue;
      if (const auto same = releases_.check(*one, members_); !same) return print_error(same.error());
    }
    while (true) {
      const auto answers = query_.ask();
      bool all_run = true;
      for (const auto* one : meant_) {
        if (member_runs(*one)) continue;
        all_run = false;
        if (started_.contains(one)) return give_up("a server has exited", answers);
        if (const int tried = try_to_start(*one, answers); tried != exit_status::ok) return tried;
      }
      if (all_run && are_up(answers)) {
        create_logs(answers);
        return print_after_change(report(answers), "the servers are running");
      }
      if (std::chrono::steady_clock::now() > until_)
        return give_up("timed out waiting for all servers to start serving", answers);
      std::this_thread::sleep_for(std::chrono::milliseconds(100));
    }
  }

 private:
  /// When a member without data may start.
  enum class turn { now, later, never };

  [[nodiscard]] std::size_t count(bool (*holds)(const ensemble_member&)) const {
    return static_cast<std::size_t>(std::count_if(members_.begin(), members_.end(), holds));
  }
  [[nodiscard]] std::size_t majority() const { return members_.front().voters() / 2 + 1; }

  /// Whether the voters have a leader, or can elect one during this start. Stopped voters that lack their logs do not count.
  [[nodiscard]] bool others_can_elect() const {
    // A server without data counts only if no voter has data, as in a new ensemble. Otherwise such servers could elect a
    // leader that lacks the committed writes in the missing logs.
    const bool is_unused = count(votes_with_data) == 0;
    const auto here = static_cast<std::size_t>(std::ranges::count_if(members_, [&](const auto& other) {
      const bool starts =
          std::ranges::count(meant_, &other) > 0 && !lacks_logs(other) && (other.has_data() || is_unused);
      return other.votes() && (member_runs(other) || starts);
    }));
    return here >= majority() || reaches_quorum(remote_voters(), majority() - here);
  }

  /// Returns an error message if starting the voter `one` could make the ensemble lose committed writes, and otherwise "".
  [[nodiscard]] std::string problem_with_data_of(const ensemble_member& one) const {
    const std::string data = one.config().value("dataDir");
    // Reject --new if all voters have their data. If the option stayed in a start script, a server that later loses its disk
    // would vote with an empty tree.
    if (is_new_ && count([](const auto& any) { return any.votes() && !(any.has_snapshot() && any.has_log()); }) == 0)
      return fmt::format("member {} has data; start it without --new", one.number());
    if (is_new_) return {};
    if (lacks_logs(one) && !others_can_elect()) {
      return fmt::format(
          "member {} has a snapshot, but no transaction log in {}/version-2, so it may lack committed writes. Mount "
          "the "
          "disk of its logs, {}or restore a backup. To serve the snapshot as it is, because you have restored a backup "
          "without logs or the ensemble has never been used, give --new",
          one.number(), one.log_directory().string(),
          one.voters() > 1 ? "start it once the other voters have a leader, " : "");
    }
    std::error_code none;
    const bool never_ran = exists(one.directory() / "data/initialize", none) && !exists(one.log(), none);
    // Refuse if a quorum of the voters have no data directory. A committed write may have been stored only on those servers,
    // and would then be lost.
    if (one.lacks_data_directory() && !never_ran &&
        count([](const auto& any) { return any.votes() && any.lacks_data_directory(); }) >= majority()) {
      return fmt::format(
          "the data of member {} in {} is missing, and no other server is certain to have a copy; mount its disk, or "
          "restore a backup. To accept the loss, give --new",
          one.number(), data);
    }
    // A server that has only the files of `zkr ensemble init` may belong to a new ensemble, or may have a replaced disk.
    // Without --new, assume a replaced disk, and start the server only if the other voters can form a quorum without it.
    if (!one.needs_data_to_vote() || one.has_snapshot() || !exists(one.initialize_file(), none)) return {};
    const auto here = count([](const auto& any) { return any.votes() && any.has_snapshot(); });
    if (here >= majority() || reaches_quorum(remote_voters(), majority() - here)) return {};
    return fmt::format(
        "member {} has no data, and the other voters have no quorum. If the whole ensemble is new, give --new. If this "
        "server replaces one that has lost its disk, start the others first, because its vote could discard their data",
        one.number());
  }

  /// Starts the member, or leaves that to a later call. @return exit_status::ok, or an error status if it can never
  /// start.
  int try_to_start(const ensemble_member& one, const std::vector<member_status>& answers) {
    if (one.lost()) {
      const bool had_data = one.has_data();
      if (const auto written = one.restore(); !written) return print_error(written.error());
      print_message("ensemble: recreated the {} of member {}{}", had_data ? "configuration" : "missing directory",
                    one.number(),
                    had_data                      ? ""
                    : count(votes_with_data) == 0 ? "; no voter on this host has any data"
                                                  : "; it will copy the data from the other servers");
    }
    const bool awaits_leader = !is_new_ && lacks_logs(one) && !testing::judge(of_running(answers)).leader &&
                               !leads_here() && !has_leader(remote_voters());
    const turn when = awaits_leader ? turn::later : turn_of(one, answers);
    if (when == turn::never) return exit_status::failure;
    if (const auto usable = releases_.check(one, members_); !usable) return print_error(usable.error());
    if (const auto stopped = one.stop_stray(std::chrono::seconds(10)); !stopped) return print_error(stopped.error());
    if (when == turn::later) return exit_status::ok;
    auto started = one.needs_data_to_vote() ? one.set_initialize_file(is_new_) : result<void>();
    if (started) started = releases_.start(one, members_);
    if (!started) return print_error(started.error());
    started_.insert(&one);
    return exit_status::ok;
  }

  /// Decides when the member `next` may start. Members without data must never elect a leader that lacks committed writes,
  /// because the members with data would then discard those writes.
  [[nodiscard]] turn turn_of(const ensemble_member& next, const std::vector<member_status>& answers) const {
    if (!next.votes() || next.has_data()) return turn::now;
    if (testing::judge(of_running(answers)).leader) return turn::now;  // there is a leader, so it can only follow
    const auto with_data = count(votes_with_data);
    if (with_data == 0) return turn::now;
    // This member may have lost its copy of a committed write. Any quorum of the members with data still includes a member
    // that has the write, so wait for them to elect a leader.
    if (with_data >= majority()) return count(runs_with_data) >= majority() ? turn::later : refuse();
    const auto empty = count([](const auto& one) { return one.votes() && !one.has_data() && member_runs(one); });
    if (empty + 1 < majority()) return turn::now;
    return count(runs_with_data) > 0 ? turn::later : refuse();
  }

  [[nodiscard]] turn refuse() const {
    const auto holder = std::find_if(members_.begin(), members_.end(),
                                     [](const auto& one) { return votes_with_data(one) && !member_runs(one); });
    print_message(
        "ensemble: start member {} first; otherwise servers without data could form a quorum and discard its data",
        holder->number());
    return turn::never;
  }

  [[nodiscard]] std::vector<member_status> of_running(const std::vector<member_status>& answers) const {
    std::vector<member_status> running;
    for (std::size_t i = 0; i < members_.size(); ++i) {
      if (member_runs(members_[i])) running.push_back(answers[i]);
    }
    return running;
  }

  [[nodiscard]] const std::vector<detail::published_server>& remote_voters() const {
    return members_.front().remote_voters();
  }

  /// Whether the start is complete. With a quorum, all running servers must be serving. Without one, they only have to respond.
  [[nodiscard]] bool are_up(const std::vector<member_status>& answers) {
    const auto running = of_running(answers);
    const auto together = testing::judge(running);
    const auto voters = count([](const auto& one) { return one.votes() && member_runs(one); });
    const bool hides_leader = count([](const auto& one) { return one.config().value("leaderServes") == "no"; }) > 0;
    const bool only_leader_is_silent = hides_leader && !together.leader && together.serving + 1 == running.size();
    if (remote_voters().empty() && voters >= majority())
      return together.complete(running.size()) || (only_leader_is_silent && together.serving > 0);
    if (std::ranges::count(running, member_role::unreachable, &member_status::role) > 0) return false;
    if (remote_voters().empty() || together.serving == running.size()) return true;
    expects_service_ = expects_service_ || voters >= majority() || reaches_quorum(remote_voters(), majority() - voters);
    return !expects_service_ || (only_leader_is_silent && leads_here());
  }

  /// Whether the leader is on this host, judging by its open quorum port. With leaderServes=no, a leader hides its role.
  [[nodiscard]] bool leads_here() const {
    auto local = members_.front().config().quorum.servers;
    std::erase_if(local, [this](const auto& one) {
      return std::ranges::count(remote_voters(), one.id, &detail::published_server::id) > 0;
    });
    return has_leader(local);
  }

  /// Makes each voter write a transaction log, so that the next start does not mistake an unused server for one that has
  /// lost its logs.
  void create_logs(const std::vector<member_status>& answers) const {
    const auto serving =
        std::ranges::find_if(answers, [](const member_status& one) { return testing::judge({one}).serving > 0; });
    const auto needs_log = [](const ensemble_member& one) { return member_runs(one) && lacks_logs(one); };
    if (serving == answers.end() || count(needs_log) == 0) return;
    query_.cause_transaction(static_cast<std::size_t>(serving - answers.begin()), std::chrono::seconds(10));
    // Wait for the logs. The transaction commits once a quorum has logged it, so a follower may write its log later.
    for (int waits = 0; waits < 100 && count(needs_log) > 0; ++waits)
      std::this_thread::sleep_for(std::chrono::milliseconds(50));
    for (const auto& one : members_) {
      if (!needs_log(one)) continue;
      print_message(
          "ensemble: warning: member {} is running, but has no transaction log in {}/version-2; check that disk",
          one.number(), printable(one.log_directory().string()));
    }
  }

  /// The table of the servers on this host, and what is known of the quorum.
  [[nodiscard]] std::string report(const std::vector<member_status>& answers) const {
    if (remote_voters().empty()) return member_table(answers);
    const auto serving = testing::judge(answers).serving;
    std::string text = member_rows(answers, member_lags(answers));
    if (serving > 0) {
      text += fmt::format("quorum: {} of {} on this host serving; {} on other hosts\n", serving,
                          counted(answers.size(), "server"), counted(remote_voters().size(), "voter"));
    } else if (expects_service_) {
      text += "a quorum of the voters is running, but no server on this host is serving\n";
    } else {
      text += fmt::format("no quorum yet: {} of the {} voters must be running and reachable from this host\n",
                          majority(), members_.front().voters());
    }
    for (const auto* one : meant_) {
      if (!one->needs_data_to_vote() || !member_runs(*one) || one->has_snapshot()) continue;
      text += fmt::format(
          "member {} has no data, so it does not vote, and waits until the other servers have a leader. Only if the "
          "whole ensemble is new, stop the member, and start it with --new\n",
          one->number());
    }
    return text;
  }

  int give_up(const char* why, const std::vector<member_status>& answers) const {
    print_raw(report(answers));
    return exit_with(exit_status::failure, "ensemble: {}; see {}/member-*/log", why, printable(folder_));
  }

  const members_list& members_;
  const member_query& query_;
  const std::string& folder_;
  const std::chrono::steady_clock::time_point until_;
  member_releases releases_;
  const bool is_new_;
  std::vector<const ensemble_member*> meant_;      ///< The members to start, those with data first.
  std::set<const ensemble_member*> started_ = {};  ///< Started by this run. It is a failure if one of them exits.
  bool expects_service_ = false;                   ///< A quorum with voters on other hosts was found.
};

}  // namespace

bool has_leader(const std::vector<detail::published_server>& servers) { return count_listening(servers, true) > 0; }

bool reaches_quorum(const std::vector<detail::published_server>& remote, std::size_t needed) {
  auto leads = std::async(std::launch::async, [&remote] { return has_leader(remote); });
  return count_listening(remote, false) >= needed || leads.get();
}

std::optional<member_query> member_query::prepare(const std::vector<testing::ensemble_member>& members,
                                                  const connection_settings& with, duration timeout) {
  member_query query;
  query.members_ = &members;
  query.timeout_ = timeout;
  for (const auto& one : members) {
    auto& options = query.tls_.emplace_back();
    if (one.port() == 0) {
      query.targets_.push_back({{}, 0, "its zoo.cfg is missing", fmt::format("member-{}", one.number())});
      continue;
    }
    std::shared_ptr<testing::query_tls> tls;
    if (one.tls_only()) {
      options = tls_for_member(one.config(), with);
      if (!options) {
        print_message(
            "ensemble: member {} accepts only TLS, and its zoo.cfg names no PEM files; give --cacert, and --cert if it "
            "requires a client certificate",
            one.number());
        return std::nullopt;
      }
      if (load_tls() != exit_status::ok) return std::nullopt;
      tls = std::make_shared<testing::query_tls>(*options);
    }
    query.targets_.push_back({{}, one.port(), {}, one.address(), std::move(tls)});
  }
  return query;
}

std::vector<testing::member_status> member_query::ask() const {
  auto statuses = testing::ask_members(targets_, timeout_);
  for (std::size_t i = 0; i < statuses.size(); ++i) statuses[i].votes = statuses[i].votes && (*members_)[i].votes();
  return statuses;
}

void member_query::cause_transaction(std::size_t index, duration timeout) const {
  const auto& one = (*members_)[index];
  connection_settings with;
  with.tls = tls_[index];
  auto session = open_probe_session(with, {.name = one.address(), .port = one.port(), .host = one.address()}, timeout);
  // Also send a transaction, because with localSessionsEnabled the servers do not log a new session.
  if (session) (void)session->commit(transaction().check("/", any_version));
}

int start_ensemble(const members_list& members, const member_query& query, std::size_t only, const std::string& folder,
                   std::chrono::milliseconds timeout, const std::string& installation, bool is_new) {
  return starter(members, query, only, folder, timeout, installation, is_new).run();
}

}  // namespace zkr::cli
