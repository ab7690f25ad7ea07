#include "cli/inspect/ensemble_survey.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <thread>
#include <tuple>
#include <utility>

#include "cli/inspect/operator_commands.hpp"

namespace zkr::cli {
namespace {

using detail::published_config;
using detail::published_server;
using testing::member_role;

bool is_same_host(const known_server& a, const known_server& b) {
  return std::find_first_of(a.addresses.begin(), a.addresses.end(), b.addresses.begin(), b.addresses.end()) !=
             a.addresses.end() ||
         a.name == b.name;
}

bool is_same_address(const known_server& a, const known_server& b) { return a.port == b.port && is_same_host(a, b); }

/// Whether two configurations have a server in common. A server's own line may have a wildcard address.
bool is_same_ensemble(const published_config& a, const published_config& b) {
  return std::any_of(a.servers.begin(), a.servers.end(), [&b](const published_server& one) {
    const auto* other = b.find(one.id);
    if (other == nullptr) return false;
    const bool by_wildcard = b.servers.size() == 2 && (one.quorum.is_wildcard() || other->quorum.is_wildcard());
    if (by_wildcard) return one.quorum.port == other->quorum.port;
    return one.quorum == other->quorum && !one.quorum.is_wildcard();
  });
}

void set_unexamined(surveyed_server& voter, std::string why) {
  voter.state = {};
  voter.state.status = {voter.server.name, member_role::unknown, std::move(why)};
  voter.server.addresses.clear();
}

/// Whether `listed`, a server of the user's list that is not serving, may be `voter` under another address. The voter's address
/// comes from the configuration, and may be on a replication network that this host cannot reach.
bool is_down_alike(const surveyed_server& listed, const surveyed_server& voter) {
  if (voter.listed || voter.server.addresses.empty() || listed.state.serves()) return false;
  if (voter.state.status.role == member_role::unreachable && !voter.state.silent) return true;
  return voter.state.status.role == listed.state.status.role && voter.state.silent == listed.state.silent;
}

/// A server of the ensemble's configuration that has not yet been matched to an entry of the user's server list.
struct sought_server {
  published_server entry;
  std::optional<known_server> address = std::nullopt;
  bool guessed = false;  ///< The port of `address` is not from the configuration.
};

class surveyor {
 public:
  surveyor(const connection_settings& with, std::vector<surveyed_server> listed)
      : with_(with), timeout_(with.timeout.value_or(default_query_timeout)) {
    found_.servers = std::move(listed);
  }

  ensemble_survey run() && {
    find_repeated_addresses();
    identify_listed();
    choose_config();
    if (found_.config.servers.empty()) return std::move(found_);
    match_by_id();
    locate_sought();
    match_by_address();
    examine_unlisted();
    match_by_elimination();
    ask_leader();
    doubt_hidden_leader();
    return std::move(found_);
  }

 private:
  [[nodiscard]] time_point step_deadline() const { return deadline_after(boot_clock::now(), timeout_); }

  static bool is_unidentified(const surveyed_server& one) {
    return one.relation == server_relation::member && !one.identity.id &&
           one.state.status.role != member_role::standalone;
  }

  void find_repeated_addresses() {
    auto& all = found_.servers;
    for (auto one = all.begin(); one != all.end(); ++one) {
      const auto first =
          std::find_if(all.begin(), one, [&](const auto& other) { return is_same_address(one->server, other.server); });
      if (first == one) continue;
      one->relation = server_relation::alias;
      one->same_as = first->server.name;
    }
  }

  void identify_listed() {
    std::vector<surveyed_server*> asked;
    std::vector<known_server> addresses;
    for (auto& one : found_.servers) {
      if (!one.state.serves() || !is_unidentified(one)) continue;
      asked.push_back(&one);
      addresses.push_back(one.server);
    }
    auto identities = identify_servers(with_, addresses, timeout_);
    found_.sessions_stall = !asked.empty() && std::all_of(identities.begin(), identities.end(),
                                                          [](const auto& one) { return one.stalled; });
    for (std::size_t i = 0; i < asked.size(); ++i) asked[i]->identity = std::move(identities[i]);
  }

  /// Chooses the configuration of the ensemble that has most of the listed servers. If its servers report different
  /// configurations, the newest wins, and then the leader's.
  void choose_config() {
    const auto& all = found_.servers;
    const auto rank = [&all](const surveyed_server& one) {
      const auto& config = one.identity.config;
      const auto peers = std::count_if(
          all.begin(), all.end(), [&](const auto& other) { return is_same_ensemble(config, other.identity.config); });
      return std::tuple(!config.servers.empty(), peers, config.version, !one.may_have_old_config(),
                        one.state.status.role == member_role::leader, !one.identity.problem.empty());
    };
    const auto best =
        std::max_element(all.begin(), all.end(), [&rank](const auto& a, const auto& b) { return rank(a) < rank(b); });
    if (best == all.end()) return;
    found_.config = best->identity.config;
    source_ = static_cast<std::size_t>(best - all.begin());
    if (!found_.config.servers.empty()) return;
    const auto failed =
        std::find_if(all.begin(), all.end(), [](const auto& one) { return !one.identity.problem.empty(); });
    if (failed == all.end()) return;
    found_.membership_problem = fmt::format("cannot read the ensemble's configuration from {}: {}", failed->server.name,
                                            failed->identity.problem);
  }

  [[nodiscard]] bool is_foreign(const server_identity& identity) const {
    return !identity.config.servers.empty() && !is_same_ensemble(identity.config, found_.config);
  }

  void match_by_id() {
    auto& all = found_.servers;
    const auto member_with = [&all](std::int64_t id) {
      return std::find_if(all.begin(), all.end(), [id](const auto& one) {
        return one.relation == server_relation::member && one.identity.id == id;
      });
    };
    for (auto one = all.begin(); one != all.end(); ++one) {
      if (&*one != &all[source_] && is_foreign(one->identity)) {
        one->relation = server_relation::foreign;
      } else if (!one->identity.id) {
        continue;
      } else if (found_.config.find(*one->identity.id) == nullptr) {
        one->relation = server_relation::removed;
      } else if (const auto first = member_with(*one->identity.id); first < one) {
        one->relation = server_relation::alias;
        one->same_as = first->server.name;
      }
    }
    // Look for each configured server that the list lacks. If the list has only one address, look for all of them, because
    // that address may be a load balancer, and the server behind it has to be queried at its own address too.
    for (const auto& entry : found_.config.servers) {
      if (all.size() == 1 || member_with(entry.id) == all.end()) sought_.push_back({entry});
    }
  }

  /// The client address that a server has published for itself.
  static std::optional<detail::host_and_port> own_client_address(const surveyed_server& one) {
    const auto* entry = one.identity.id ? one.identity.config.find(*one.identity.id) : nullptr;
    return entry != nullptr ? entry->client : std::nullopt;
  }

  /// Returns the port on which a server probably accepts this client, for a configuration that does not specify it.
  [[nodiscard]] std::optional<std::uint16_t> usual_port() const {
    const auto& all = found_.servers;
    if (const auto own = own_client_address(all.front()); own && all.size() == 1 && !with_.tls) return own->port;
    const auto port = all.front().server.port;
    const bool shared =
        std::all_of(all.begin(), all.end(), [port](const auto& one) { return one.server.port == port; });
    return shared ? std::optional(port) : std::nullopt;
  }

  /// Returns the server's published client address, unless another server publishes the same one. For example, servers behind
  /// sidecar proxies all publish one loopback address, which is useless to this client.
  [[nodiscard]] std::optional<detail::host_and_port> distinct_client_address(const published_server& entry) const {
    const auto& all = found_.config.servers;
    const auto users =
        std::count_if(all.begin(), all.end(), [&entry](const auto& one) { return one.client == entry.client; });
    return users == 1 ? entry.client : std::nullopt;
  }

  void locate_sought() {
    // Whether this client can use the client ports in the configuration. Those ports accept TLS only with
    // client.portUnification. That setting must be on if TLS has already worked on the configured port of a listed server.
    const bool port_suits =
        !with_.tls || std::any_of(found_.servers.begin(), found_.servers.end(), [](const auto& one) {
          const auto own = own_client_address(one);
          return own && own->port == one.server.port;
        });
    const auto usual = usual_port();
    std::vector<transport::server_name> names;
    std::vector<sought_server*> named;
    for (auto& one : sought_) {
      const auto& entry = one.entry;
      const auto client_address = distinct_client_address(entry);
      auto address = client_address.value_or(entry.quorum);
      one.guessed = !client_address || !port_suits;
      if (one.guessed) {
        const auto on_host = std::count_if(found_.config.servers.begin(), found_.config.servers.end(),
                                           [&](const auto& other) { return other.quorum.host == entry.quorum.host; });
        if (!usual || on_host > 1) continue;
        address.port = *usual;
      }
      if (address.is_wildcard()) continue;
      // A name that could not be resolved for the server list is not waited for a second time.
      const auto& all = found_.servers;
      const auto failed = std::find_if(all.begin(), all.end(), [&](const auto& listed) {
        return listed.server.host == address.host && listed.server.addresses.empty();
      });
      if (failed != all.end()) {
        known_server& same = one.address.emplace(failed->server);
        same.port = address.port;
        same.name = shown_name({address.host, address.port});
        continue;
      }
      names.push_back({address.host, address.port});
      named.push_back(&one);
    }
    if (names.empty()) return;
    // These DNS lookups get the time that the lookups for the server list have left over, but at least a tenth of the timeout.
    const auto left = std::max(timeout_ - found_.servers.back().server.lookup_time, timeout_ / 10);
    for (auto& server : find_servers(with_, names, deadline_after(boot_clock::now(), left))) {
      auto& address = named[server.entry]->address;
      if (address) {  // One server can have several addresses.
        address->addresses.push_back(server.addresses.front());
      } else {
        server.name = shown_name(names[server.entry]);
        address = std::move(server);
      }
    }
  }

  void match_by_address() {
    auto& all = found_.servers;
    std::erase_if(sought_, [&](sought_server& sought) {
      if (all.size() == 1 && all.front().identity.id == sought.entry.id) {
        found_.load_balancer = sought.address && !is_same_address(*sought.address, all.front().server);
        return !found_.load_balancer;
      }
      const auto same = std::find_if(all.begin(), all.end(), [&](const auto& one) {
        return sought.address && is_same_address(*sought.address, one.server);
      });
      if (same == all.end()) return !sought.entry.votes && !has_unidentified();
      if (!is_unidentified(*same)) {  // Another server is at this address.
        sought.address.reset();
        return false;
      }
      same->identity.id = sought.entry.id;
      return true;
    });
  }

  [[nodiscard]] bool has_unidentified() const {
    return std::any_of(found_.servers.begin(), found_.servers.end(), is_unidentified);
  }

  /// Adds the voters that the server list lacks. Observers are left out, because clients may have reasons to avoid them.
  void examine_unlisted() {
    auto& all = found_.servers;
    const auto listed = all.size();
    std::vector<std::size_t> asked;
    std::vector<bool> guessed(listed);
    for (const auto& one : sought_) {
      if (!one.entry.votes) continue;
      auto& voter = all.emplace_back();
      voter.server = one.address.value_or(known_server{.name = fmt::format("server.{}", one.entry.id)});
      voter.identity.id = one.entry.id;
      voter.listed = false;
      guessed.push_back(one.guessed);
      if (!one.address) {
        set_unexamined(voter, fmt::format("the configuration does not give its {} port", with_.tls ? "TLS" : "client"));
      } else if (one.address->addresses.empty()) {
        set_unexamined(voter, one.address->problem);
      } else {
        asked.push_back(all.size() - 1);
      }
    }
    if (!asked.empty()) query_unlisted(std::move(asked), guessed);
    if (found_.load_balancer) prefer_own_address();
  }

  void query_unlisted(std::vector<std::size_t> asked, const std::vector<bool>& guessed) {
    auto& all = found_.servers;
    // Query the listed servers again, because computing the lag needs the zxids of all servers from the same moment.
    for (std::size_t i = 0; i < all.size(); ++i) {
      if (all[i].listed && all[i].state.serves()) asked.push_back(i);
    }
    std::vector<known_server> addresses;
    addresses.reserve(asked.size());
    for (const auto i : asked) addresses.push_back(all[i].server);
    const auto replies = query_servers(addresses, {"srvr", "conf"}, step_deadline());
    for (std::size_t k = 0; k < asked.size(); ++k) {
      auto& one = all[asked[k]];
      one.state = read_state(one.server, replies[k][0]);
      one.server.prefer_address_of(replies[k][0]);
      if (one.listed) continue;
      auto identity = identity_in(replies[k][1].text);
      if (one.state.status.role == member_role::standalone || is_foreign(identity) ||
          (identity.id && identity.id != one.identity.id)) {
        set_unexamined(one, "another server answers at this address");
      } else if (guessed[asked[k]] && !replies[k][0].accepted) {
        set_unexamined(one, one.state.status.problem + "; the configuration does not confirm this port");
      } else {
        one.identity.config = std::move(identity.config);
      }
    }
  }

  /// Handles a server that has two entries, one for a load balancer's address and one for its own. If its own address works,
  /// the load balancer's entry becomes an alias. Otherwise the entry with its own address is removed.
  void prefer_own_address() {
    auto& all = found_.servers;
    const auto own = std::find_if(all.begin() + 1, all.end(),
                                  [&all](const auto& one) { return one.identity.id == all.front().identity.id; });
    if (own == all.end()) return;
    if (own->state.serves()) {
      all.front().relation = server_relation::alias;
      all.front().same_as = own->server.name;
    } else {
      all.erase(own);
    }
  }

  /// Gives each listed server that did not report its ID the ID of a configured server that is still unaccounted for.
  void match_by_elimination() {
    auto& all = found_.servers;
    for (std::size_t i = 0; i < all.size(); ++i) {
      if (!is_unidentified(all[i])) continue;
      if (all[i].state.serves() && !all[i].identity.problem.empty()) {
        found_.membership_problem = fmt::format("cannot identify {}: {}", all[i].server.name, all[i].identity.problem);
      }
      auto voter = std::find_if(all.begin(), all.end(), [&](const auto& one) { return is_down_alike(all[i], one); });
      if (voter == all.end()) {
        voter = std::find_if(all.begin(), all.end(),
                             [](const auto& one) { return !one.listed && one.server.addresses.empty(); });
      }
      const auto observer =
          std::find_if(sought_.begin(), sought_.end(), [](const auto& one) { return !one.entry.votes; });
      all[i].presumed = true;
      if (voter != all.end() && all[i].state.status.role != member_role::observer) {
        all[i].identity.id = voter->identity.id;
        all.erase(voter);
      } else if (observer != sought_.end()) {
        all[i].identity.id = observer->entry.id;
        sought_.erase(observer);
      } else {
        all[i].relation = server_relation::unmatched;
      }
    }
  }

  /// If servers are serving but no leader was found, sets the role of each server that is not serving to unknown. Such a server
  /// may be the leader, because a leader with leaderServes=no replies like a server outside the quorum.
  void doubt_hidden_leader() {
    const auto together = testing::judge(found_.members());
    if (together.leader || together.serving == 0) return;
    for (auto& one : found_.servers) {
      auto& status = one.state.status;
      if (status.role != member_role::not_serving || !status.problem.empty()) continue;
      status.role = member_role::unknown;
      status.problem = "serves no clients; it is either outside the quorum, or the leader with leaderServes=no";
    }
  }

  /// Asks the leader about voters that the server list lacks and that this host cannot reach, for example due to a firewall.
  void ask_leader() {
    auto& all = found_.servers;
    const auto is_out_of_reach = [](const surveyed_server& one) {
      const auto role = one.state.status.role;
      return !one.listed && !one.state.silent && (role == member_role::unknown || role == member_role::unreachable);
    };
    const auto leader = std::find_if(all.begin(), all.end(), [](const auto& one) {
      return one.relation == server_relation::member && one.state.status.role == member_role::leader;
    });
    if (leader == all.end() || std::none_of(all.begin(), all.end(), is_out_of_reach)) return;
    const auto mntr = read_values(query_servers({leader->server}, {"mntr"}, step_deadline())[0][0].text, '\t');
    // zk_synced_followers includes servers that were removed but are still running, so subtract them.
    const auto followers = value_of(mntr, "zk_synced_followers").value_or(0) -
                           value_of(mntr, "zk_synced_non_voting_followers").value_or(0);
    const auto& entries = found_.config.servers;
    const auto voters = std::count_if(entries.begin(), entries.end(), [](const auto& one) { return one.votes; });
    if (followers + 1 != static_cast<double>(voters)) return;
    for (auto& one : all) {
      if (!is_out_of_reach(one)) continue;
      set_unexamined(one, one.state.status.problem);
      one.in_sync = true;
    }
  }

  const connection_settings& with_;
  const duration timeout_;
  ensemble_survey found_;
  std::size_t source_ = 0;  ///< The server whose configuration was chosen.
  std::vector<sought_server> sought_;
};

testing::data_summary znode_count_of(const testing::member_status& status) {
  return {status.address, {{status.zxid, static_cast<std::int64_t>(status.nodes)}}};
}

}  // namespace

std::vector<surveyed_server> query_states(const connection_settings& with,
                                          const std::vector<transport::server_name>& named) {
  const auto servers = find_servers(with, named, answers_until(with));
  const auto replies = query_servers(servers, {"srvr"}, answers_until(with));
  std::vector<surveyed_server> states;
  states.reserve(servers.size());
  for (std::size_t i = 0; i < servers.size(); ++i) {
    states.push_back({servers[i], read_state(servers[i], replies[i][0])});
    states.back().server.prefer_address_of(replies[i][0]);
  }
  return states;
}

ensemble_survey survey_ensemble(const connection_settings& with, std::vector<surveyed_server> listed) {
  return surveyor(with, std::move(listed)).run();
}

data_survey survey_data(const connection_settings& with, const ensemble_survey& survey) {
  std::vector<known_server> members;
  std::vector<testing::data_summary> counts;
  for (const auto& one : survey.servers) {
    if (one.relation != server_relation::member || !one.state.serves()) continue;
    if (one.state.status.role == member_role::standalone) continue;
    members.push_back(one.server);
    if (one.state.complete) counts.push_back(znode_count_of(one.state.status));
  }
  data_survey found;
  if (members.size() < 2) return found;
  const auto size = survey.members().size();

  // A server that has no digest yet, or is older than 3.6, closes the connection without a reply.
  const auto hashes = query_servers(members, {"hash"}, answers_until(with));
  std::vector<testing::data_summary> digests;
  for (std::size_t i = 0; i < members.size(); ++i) {
    if (hashes[i][0].forbidden()) found.without_hash.push_back(members[i].name);
    digests.push_back({members[i].name, testing::read_digests(hashes[i][0].text)});
    // With digest.enabled=false, a server reports every digest as 0.
    if (std::erase_if(digests.back().by_zxid, [](const auto& entry) { return entry.second == 0; }) > 0)
      found.without_digests.push_back(members[i].name);
  }
  found.comparison = testing::compare_data(digests, size);
  if (found.comparison.differs()) return found;
  found.digests_agree = !found.comparison.majority.empty();

  // A server reads its zxid and its number of znodes at different moments, so a difference counts only if it is seen twice.
  const auto first = testing::compare_data(counts, size);
  for (const auto& one : members) {
    const auto is_in = [&one](const auto& names) { return std::count(names.begin(), names.end(), one.name) > 0; };
    if (!is_in(found.comparison.majority) && !is_in(first.majority)) found.uncompared.push_back(one.name);
  }
  if (!first.differs()) return found;
  const auto replies = query_servers(members, {"srvr"}, answers_until(with));
  counts.clear();
  for (std::size_t i = 0; i < members.size(); ++i) {
    const auto state = read_state(members[i], replies[i][0]);
    if (state.serves() && state.complete) counts.push_back(znode_count_of(state.status));
  }
  if (const auto second = testing::compare_data(counts, size); second == first) {
    found.comparison = second;
    found.digests_agree = false;
  }
  return found;
}

data_survey repeat_data_survey(const connection_settings& with, ensemble_survey survey, data_survey found) {
  const auto until = answers_until(with);
  std::erase_if(survey.servers, [](const auto& one) { return one.relation != server_relation::member; });
  for (int left = 10; left > 0 && !found.uncompared.empty() && !found.comparison.differs(); --left) {
    if (boot_clock::now() >= until) break;
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
    const auto replies = query_servers(survey.serving(), {"srvr"}, answers_until(with));
    auto next = replies.begin();
    for (auto& one : survey.servers) {
      if (!one.state.serves()) continue;
      if (auto now = read_state(one.server, next++->front()); now.serves()) one.state = std::move(now);
    }
    found = survey_data(with, survey);
  }
  return found;
}

}  // namespace zkr::cli
