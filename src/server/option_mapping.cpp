#include "server/option_mapping.hpp"

#include <sys/resource.h>

namespace zkr::backend {

std::optional<error> find_invalid_option(const server_options& options) {
  const auto bad = [](const char* what) { return error(errc::invalid_argument, "start server", {}, what); };
  using std::chrono::milliseconds;
  // The protocol sends a session timeout as a 32-bit count of milliseconds. The default maximum of 20 ticks must fit too.
  constexpr milliseconds longest{0x7fff'ffff};
  if (options.tick_time < milliseconds(1) || options.tick_time > longest / 20)
    return bad("tick_time must be between 1 ms and 29 hours");
  if (options.min_session_timeout &&
      (*options.min_session_timeout < milliseconds(1) || *options.min_session_timeout > longest)) {
    return bad("min_session_timeout must be between 1 ms and 24 days");
  }
  if (options.max_session_timeout && *options.max_session_timeout > longest)
    return bad("max_session_timeout must be at most 24 days");
  const milliseconds least = options.min_session_timeout.value_or(2 * options.tick_time);
  if (options.max_session_timeout.value_or(20 * options.tick_time) < least) {
    return bad("max_session_timeout must not be less than min_session_timeout");
  }
  if (options.reap_interval < milliseconds(1)) return bad("reap_interval must be at least 1 ms");
  if (options.handshake_timeout < milliseconds(1)) return bad("handshake_timeout must be at least 1 ms");
  if (options.snap_count < 1) return bad("snap_count must be at least 1");
  if (options.slow_fsync < milliseconds(0) || options.slow_fsync > longest)
    return bad("slow_fsync must be between 0 and 24 days");
  if (options.snapshots_kept < 1) return bad("snapshots_kept must be at least 1");
  if (options.data_dir.empty() && !options.data_log_dir.empty()) return bad("data_log_dir requires data_dir");
  if (options.max_frame_bytes < 64 || options.max_frame_bytes > 0x7fff'ffff)
    return bad("max_frame_bytes must be between 64 and 2147483647");
  constexpr std::int64_t most = std::int64_t{1} << 62U;
  // A session ID's top byte is the server's ID, so servers 128 to 254 have negative session IDs. Other negative values are
  // reserved in ephemeralOwner: the smallest 64-bit value marks a container, and a top byte of 255 marks a TTL znode.
  const auto id = static_cast<std::uint64_t>(options.first_session_id);
  const bool high_server = id > 0x8000'0000'0000'0000 && id <= 0xfeff'ff00'0000'0000;
  if (id > std::uint64_t{most} && !high_server) {
    return bad("first_session_id must be between 0 and 2^62, or between 0x8000000000000001 and 0xfeffff0000000000");
  }
  if (options.last_zxid < 0 || options.last_zxid > most) return bad("last_zxid must be between 0 and 2^62");
  if (options.last_zxid != 0 && !options.data_dir.empty()) return bad("last_zxid cannot be combined with data_dir");
  if (!options.super_digest.empty() && options.super_digest.find(':') == std::string::npos) {
    return bad("super_digest must have the form user:hash; see digest_id");
  }
  if (options.tls && options.tls->certificate_file.empty()) return bad("tls: a server requires certificate_file");
  if (options.tls && options.certificates != client_certificates::ignored && options.tls->ca_file.empty() &&
      options.tls->ca_folder.empty()) {
    return bad("tls: set ca_file or ca_folder, so that client certificates can be verified");
  }
  if (!options.sasl_users_file.empty() && !profile_of(to_backend(options.compatibility)).knows(wire::opcode::sasl))
    return bad("sasl_users_file cannot be used with a ClickHouse Keeper profile, because Keeper has no SASL");
  if (options.only_tls && !options.tls) return bad("only_tls needs tls");
  if (options.require_sasl && options.sasl_users_file.empty()) return bad("require_sasl needs sasl_users_file");
  return std::nullopt;
}

result<sasl_secrets> users_of(const server_options& options) {
  return options.sasl_users_file.empty() ? sasl_secrets() : read_sasl_users(options.sasl_users_file);
}

processor_options to_processor(const server_options& options, sasl_secrets users) {
  processor_options to;
  to.tick_time = options.tick_time;
  if (options.min_session_timeout) to.min_session_timeout = *options.min_session_timeout;
  if (options.max_session_timeout) to.max_session_timeout = *options.max_session_timeout;
  to.reap_interval = options.reap_interval;
  to.ttl = options.allow_ttl_nodes ? ttl_nodes::enabled : ttl_nodes::disabled;
  to.allow_reconfig = options.allow_reconfig;
  to.quota = options.enforce_quota ? quota_limits::enforced : quota_limits::ignored;
  to.max_multi_read_ops = options.max_multi_read_ops;
  to.super_digest = options.super_digest;
  to.first_session_id = options.first_session_id;
  to.sasl_users = std::move(users);
  to.require_sasl = options.require_sasl;
  to.x509 = options.tls && options.certificates != client_certificates::ignored;
  to.compat = to_backend(options.compatibility);
  to.forgets_at_restart = options.data_dir.empty();
  return to;
}

listener_options to_listener(const server_options& options, const store* disk) {
  listener_options to;
  to.max_connections_per_address = options.max_connections_per_address;
  to.max_connections = options.max_connections;
  to.max_frame_bytes = options.max_frame_bytes;
  to.handshake_timeout = options.handshake_timeout;
  to.four_letter_words =
      options.require_sasl ? without_revealing_wildcard(options.four_letter_words) : options.four_letter_words;
  if (disk != nullptr) {
    to.data_dir = disk->folder().snapshots();
    to.data_log_dir = disk->folder().logs();
    // Connections must leave file descriptors for the next log and snapshot.
    constexpr rlim_t reserved = 32;
    if (rlimit files{}; ::getrlimit(RLIMIT_NOFILE, &files) == 0 && files.rlim_cur > reserved) {
      const std::size_t most = files.rlim_cur - reserved;
      if (to.max_connections == 0 || to.max_connections > most) to.max_connections = most;
    }
  }
  return to;
}

}  // namespace zkr::backend
