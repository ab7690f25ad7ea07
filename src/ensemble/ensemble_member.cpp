#include "ensemble/ensemble_member.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <fstream>
#include <map>
#include <sstream>

#include "core/ascii.hpp"
#include "core/atomic_file.hpp"
#include "core/files/private_directory.hpp"
#include "core/files/whole_file.hpp"
#include "ensemble/lost_member.hpp"
#include "server/config/properties.hpp"

// The files of a member. member_process.cpp starts and stops its server.
namespace zkr::testing {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view member_folder = "member-";

error failed(const fs::path& file, std::string_view what) {
  return error(errc::io_error, "ensemble", file.string(), std::string(what));
}

std::string first_word(const fs::path& file) {
  std::istringstream from(detail::read_settings_file(file.string()).value_or(std::string()));
  std::string word;
  from >> word;
  return word;
}

/// Returns the ID in a server's file myid, or `number` if the file is lost.
std::int64_t id_of(const member_config& config, std::size_t number) {
  const auto word = first_word(fs::path(config.value("dataDir")) / "myid");
  auto id = static_cast<std::int64_t>(number);
  std::from_chars(word.data(), word.data() + word.size(), id);
  return id;
}

/// Reads the configuration files in all directories member-N.
result<member_configs> read_configs(const fs::path& folder) {
  member_configs known;
  std::error_code none;
  for (fs::directory_iterator one(folder, none); !none && one != fs::end(one); one.increment(none)) {
    const auto name = one->path().filename().string();
    std::size_t number = 0;
    std::from_chars(name.data() + std::min(member_folder.size(), name.size()), name.data() + name.size(), number);
    if (name != fmt::format("{}{}", member_folder, number)) continue;
    const auto file = one->path() / "zoo.cfg";
    auto text = detail::read_whole_file(file);
    std::error_code unreadable;
    if (!text && (fs::exists(file, unreadable) || unreadable)) return failed(file, "cannot read the file");
    if (!text) continue;
    const auto dynamic_text = detail::read_whole_file(member_config::parse(*text, {}).dynamic_file());
    known[number] = member_config::parse(*std::move(text), dynamic_text.value_or(""));
  }
  return known;
}

bool write_file(const fs::path& file, std::string_view text) {
  std::ofstream to(file, std::ios::binary | std::ios::trunc);
  to << text;
  return static_cast<bool>(to.flush());
}

/// Whether the directory `version-2` in `folder` has a file whose name starts with `prefix`, other than `except`.
bool has_version_2_file(const fs::path& folder, std::string_view prefix, std::string_view except = {}) {
  std::error_code none;
  for (fs::directory_iterator one(folder / "version-2", none); !none && one != fs::end(one); one.increment(none)) {
    const auto name = one->path().filename().string();
    if (name.starts_with(prefix) && name != except) return true;
  }
  return false;
}

std::string in_brackets(const std::string& address) {
  return address.find(':') == std::string::npos ? address : "[" + address + "]";
}

std::string configuration(const ensemble_plan& plan, std::size_t which, const fs::path& folder) {
  const member_place& own = plan.members[which];
  const bool tls = !plan.key_store.empty();
  const char* const port_key = tls ? "secureClientPort" : "clientPort";
  std::string text = fmt::format(
      "# Member {} of {}. The servers' files differ only in dataDir, {} and {}Address.\n"
      "\n"
      "# The length of a tick in ms. Session timeouts range from 2 ticks to maxSessionTimeout (default: 20 ticks).\n"
      "tickTime={}\n"
      "# How many ticks a follower may take to connect to the leader and copy its data.\n"
      "initLimit={}\n"
      "# How many ticks a follower may be silent or behind before the leader drops it.\n"
      "syncLimit={}\n"
      "# The directory for transaction logs and snapshots. Its file myid contains this server's number.\n",
      which + 1, plan.members.size(), port_key, port_key, plan.tick_time.count(), plan.init_limit, plan.sync_limit);
  text += backend::format_property("dataDir", (folder / "data").string()) + "\n";
  if (plan.longest_session.count() != 0) text += fmt::format("maxSessionTimeout={}\n", plan.longest_session.count());
  text += fmt::format(
      "# The port and address on which the server accepts clients.\n"
      "{}={}\n"
      "{}Address={}\n"
      "# The servers, as server.N=HOST:QUORUM_PORT:ELECTION_PORT. These lines must be the same in all files.\n",
      port_key, own.client_port, port_key, own.listen.empty() ? own.address : own.listen);
  for (std::size_t i = 0; i < plan.members.size(); ++i) {
    const member_place& one = plan.members[i];
    text += fmt::format("server.{}={}:{}:{}\n", i + 1, in_brackets(one.address), one.quorum_port, one.election_port);
  }
  text +=
      "# Allowed four-letter commands. zkr status needs srvr; other commands also use mntr, conf, cons, dump, hash and "
      "wchp.\n"
      "4lw.commands.whitelist=srvr,stat,mntr,ruok,isro,conf,cons,dump,hash,wchp\n"
      "# The AdminServer is off, because all servers on this host would try to use the same HTTP port.\n"
      "admin.enableServer=false\n"
      "# The maximum number of connections from one address; 0 means no limit.\n"
      "maxClientCnxns=0\n"
      "# Once an hour, delete all but the three newest snapshots.\n"
      "autopurge.snapRetainCount=3\n"
      "autopurge.purgeInterval=1\n"
      "# Allow TTL znodes.\n"
      "extendedTypesEnabled=true\n";
  if (plan.tick_time < shortest_untuned_tick) {
    text += fmt::format(
        "# A failed election would last for initLimit. Give up on a new leader that cannot be reached within this "
        "many\n"
        "# ticks, and stop waiting for a voter that has chosen another leader after this many ms.\n"
        "connectToLearnerMasterLimit={}\n"
        "leader.maxTimeToWaitForEpoch={}\n"
        "# How many ms a follower waits before it tries again to connect to a new leader.\n"
        "leaderConnectDelayDuringRetryMs=50\n"
        "# How many ms a server waits before it repeats a vote that another server was not ready for.\n"
        "fastleader.minNotificationInterval=25\n"
        "# A server reads its current log again before each election, so keep the logs short.\n"
        "snapCount=10000\n"
        "# Java needs a garbage collector with short pauses. zkr ensemble start passes -XX:+UseZGC.\n",
        std::chrono::milliseconds(500) / plan.tick_time, 200);
  }
  if (!tls) return text;
  text +=
      "# TLS with certificates on both sides, for clients (which needs Netty) and between the servers.\n"
      "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory\n"
      "sslQuorum=true\n"
      "# Closing a TLS connection to a stalled server can block the leader, which can give a lock two holders.\n"
      "leader.closeSocketAsync=true\n"
      "learner.closeSocketAsync=true\n";
  for (const std::string prefix : {"ssl.", "ssl.quorum."}) {
    text += backend::format_property(prefix + "keyStore.location", plan.key_store.string()) + "\n";
    text += backend::format_property(prefix + "trustStore.location", plan.trust_store.string()) + "\n";
  }
  return text;
}

}  // namespace

ensemble_plan plan_for_tick(std::chrono::milliseconds tick) {
  using std::chrono::seconds;
  return {.members = {},
          .tick_time = tick,
          .init_limit = std::max<std::size_t>(10, static_cast<std::size_t>(seconds(20) / tick)),
          .sync_limit = tick < shortest_untuned_tick ? 4U : 5U,
          .longest_session = seconds(tick < seconds(2) ? 40 : 0)};
}

result<void> write_ensemble(const fs::path& folder, const ensemble_plan& plan) {
  std::error_code bad;
  const auto place = [&](std::size_t i) {
    return fs::absolute(folder).lexically_normal() / fmt::format("member-{}", i + 1);
  };
  for (std::size_t i = 0; i < plan.members.size(); ++i) {
    if (fs::exists(place(i), bad)) return failed(place(i), "already exists");
  }
  for (std::size_t i = 0; i < plan.members.size(); ++i) {
    bad = detail::make_private_directory(place(i) / "data");
    const bool written = !bad && write_file(place(i) / "zoo.cfg", configuration(plan, i, place(i))) &&
                         write_file(place(i) / "data" / "myid", fmt::format("{}\n", i + 1)) &&
                         write_file(place(i) / "data" / "initialize", "");
    if (written) continue;
    std::error_code ignored;
    for (std::size_t made = 0; made <= i; ++made) fs::remove_all(place(made), ignored);
    return failed(place(i), bad ? bad.message() : "cannot write the server's files");
  }
  return {};
}

result<ensemble_member> ensemble_member::from(const fs::path& folder, member_config config,
                                              const detail::published_config& current) {
  const auto file = folder / "zoo.cfg";
  if (const auto& bad = config.settings.bad) return failed(file, fmt::format("line {}: {}", bad->line, bad->what));
  const detail::published_config& quorum = current.version != 0 ? current : config.quorum;
  ensemble_member one = without_config(folder, quorum);
  one.data_ = config.value("dataDir");
  one.data_log_ = config.value("dataLogDir");
  const auto id = id_of(config, one.number());
  const auto* listed = quorum.find(id);
  one.votes_ = listed != nullptr ? listed->votes : current.version == 0;
  one.removed_ = listed == nullptr && current.version != 0 && !config.dynamic_file().empty();

  const auto* line = listed != nullptr ? listed : config.quorum.find(id);
  detail::host_and_port client{config.value("clientPortAddress"), config.port("clientPort")};
  if (client.port == 0 && line != nullptr && line->client) client = *line->client;
  one.tls_only_ = client.port == 0;
  if (one.tls_only_) client = {config.value("secureClientPortAddress"), config.port("secureClientPort")};
  if (client.port == 0 && line != nullptr && line->tls_client) client = *line->tls_client;
  if (client.port == 0 && !one.removed_) {
    return error(errc::invalid_argument, "ensemble", file.string(),
                 "clientPort is missing or invalid, and there is no secureClientPort");
  }
  one.port_ = client.port;
  if (!client.is_wildcard()) {
    one.address_ = client.host;
  } else if (one.tls_only_ && line != nullptr && !line->quorum.is_wildcard()) {
    one.address_ = line->quorum.host;  // The certificate is more likely to match this name than 127.0.0.1.
  }
  one.config_ = std::move(config);
  return one;
}

ensemble_member ensemble_member::without_config(const fs::path& folder, const detail::published_config& current) {
  ensemble_member one(folder);
  for (const auto& server : current.servers) {
    if (server.votes) ++one.voters_;
    if (server.id == static_cast<std::int64_t>(one.number())) one.votes_ = server.votes;
  }
  return one;
}

std::size_t ensemble_member::number() const {
  const auto name = folder_.filename().string();
  std::size_t value = 0;
  std::from_chars(name.data() + std::min(member_folder.size(), name.size()), name.data() + name.size(), value);
  return value;
}

member_status ensemble_member::status() const {
  member_status said = ask_member(address_, port_);
  said.votes = said.votes && votes_;
  return said;
}

bool ensemble_member::has_data() const {
  const auto holds = [](const fs::path& folder) {
    return has_version_2_file(folder, "log.") || has_version_2_file(folder, "snapshot.", "snapshot.0");
  };
  return holds(data_) || (!data_log_.empty() && holds(data_log_));
}

bool ensemble_member::has_snapshot() const { return has_version_2_file(data_, "snapshot."); }

bool ensemble_member::has_log() const { return has_version_2_file(log_directory(), "log."); }

bool ensemble_member::lacks_data_directory() const {
  std::error_code none;
  return !data_.empty() && !fs::exists(data_ / "myid", none) && !fs::exists(data_ / "version-2", none) && !none;
}

result<void> ensemble_member::set_initialize_file(bool exists) const {
  for (const fs::path& directory : {data_, data_log_}) {
    std::error_code bad;
    if (!directory.empty()) fs::remove(directory / initialize_file().filename(), bad);
    if (bad) return failed(directory / initialize_file().filename(), bad.message());
  }
  if (exists && !write_file(initialize_file(), "")) return failed(initialize_file(), "cannot write the file");
  return {};
}

result<void> ensemble_member::prepare_directories() const {
  // Creates the data directories with private permissions, because Apache ZooKeeper would let every user read them.
  const bool creates = detail::ascii_lower(config_.value("datadir.autocreate")) != "false";
  for (const fs::path& directory : {data_, data_log_}) {
    if (!creates || directory.empty()) continue;
    if (const auto bad = detail::make_private_directory(directory / "version-2"))
      return failed(directory, bad.message());
  }
  std::error_code ignored;
  // Deletes epoch files that contain -1. A server writes -1 if it starts without data and is not allowed to vote. Once that
  // server has a snapshot, it would reject the -1 at its next start.
  for (const char* name : {"currentEpoch", "acceptedEpoch"}) {
    if (const auto file = data_ / "version-2" / name; first_word(file) == "-1") fs::remove(file, ignored);
  }
  // Moves the file `initialize` to dataLogDir if that directory is configured, because Apache ZooKeeper looks for it there.
  if (data_log_.empty() || !fs::exists(initialize_file(), ignored)) return {};
  fs::remove(initialize_file(), ignored);
  const auto moved = data_log_ / initialize_file().filename();
  return write_file(moved, "") ? result<void>() : result<void>(failed(moved, "cannot write the file"));
}

bool ensemble_member::lost() const {
  const auto missing = [](const fs::path& file) { return !file.empty() && !fs::exists(file); };
  return missing(folder_ / "zoo.cfg") || missing(data_) || missing(config_.dynamic_file());
}

result<void> ensemble_member::restore() const {
  if (config_.text.empty()) {
    return failed(folder_ / "zoo.cfg",
                  "is missing, and cannot be derived from the other servers' files; recreate it and data/myid");
  }
  const auto dynamic_file = config_.dynamic_file();
  if (!dynamic_file.empty() && config_.dynamic_text.empty()) {
    return failed(dynamic_file, "is missing, and no other server on this host has a copy; restore it");
  }
  if (const auto bad = detail::make_private_directory(data_)) return failed(data_, bad.message());
  const auto write = [](const fs::path& file, std::string_view text) -> result<void> {
    if (file.empty()) return {};
    if (const auto saved = detail::read_whole_file(file); saved && *saved == text) return {};
    // zoo.cfg may contain passwords, so only its owner may read it.
    const auto failure = detail::replace_file(file, text, {.suffix = {}});
    return failure ? result<void>(failed(file, failure->message())) : result<void>();
  };
  if (auto written = write(dynamic_file, config_.dynamic_text); !written) return written;
  if (auto written = write(folder_ / "zoo.cfg", config_.text); !written) return written;
  return fs::exists(data_ / "myid") ? result<void>() : write(data_ / "myid", fmt::format("{}\n", number()));
}

result<std::vector<ensemble_member>> open_ensemble(const fs::path& folder) {
  const auto place = [whole = fs::absolute(folder).lexically_normal()](std::size_t number) {
    return whole / fmt::format("{}{}", member_folder, number);
  };
  const auto known = read_configs(place(1).parent_path());
  if (!known) return known.error();
  if (known->empty()) {
    if (fs::exists(place(1))) return failed(place(1) / "zoo.cfg", "cannot read the file");
    return failed(place(1), "does not exist; create it with zkr ensemble init");
  }
  // Finds the newest configuration. The files can differ, because a server may have been down during a reconfiguration.
  const auto rank = [](const auto& one) {
    return std::pair(one.second.quorum.version, one.second.quorum.servers.size());
  };
  const auto& [model, newest] =
      *std::max_element(known->begin(), known->end(), [&](const auto& a, const auto& b) { return rank(a) < rank(b); });
  std::map<std::size_t, std::optional<member_config>> configs;
  for (const auto& server : newest.quorum.servers) {
    const auto number = static_cast<std::size_t>(server.id);
    const bool exists = std::any_of(known->begin(), known->end(), [&](const auto& one) {
      return one.first == number || id_of(one.second, one.first) == server.id;
    });
    if (exists || server.id < 0 || (!is_local(server, *known) && !fs::exists(place(number)))) continue;
    configs[number] = lost_configuration(place(number).parent_path(), *known, model, number);
  }
  for (const auto& [number, own] : *known) {
    // Apache ZooKeeper does not start if its dynamic configuration file is lost, or does not list the server itself.
    const auto id = id_of(own, number);
    const bool outdated = !own.dynamic_file().empty() && own.quorum.find(id) == nullptr &&
                          newest.quorum.find(id) != nullptr && !newest.dynamic_text.empty();
    configs[number] = outdated ? with_dynamic_file_of(own, place(number), newest) : own;
  }
  std::vector<ensemble_member> members;
  for (auto& [number, config] : configs) {
    if (!config) {
      members.push_back(ensemble_member::without_config(place(number), newest.quorum));
      continue;
    }
    auto one = ensemble_member::from(place(number), *std::move(config), newest.quorum);
    if (!one) return std::move(one).error();
    members.push_back(*std::move(one));
  }
  auto remote = newest.quorum.servers;
  std::erase_if(remote, [&members](const detail::published_server& server) {
    return !server.votes || std::any_of(members.begin(), members.end(), [&server](const ensemble_member& one) {
      return id_of(one.config(), one.number()) == server.id;
    });
  });
  for (auto& one : members) one.remote_voters_ = remote;
  return members;
}

}  // namespace zkr::testing
