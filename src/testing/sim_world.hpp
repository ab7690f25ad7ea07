#pragma once

#include <map>
#include <random>
#include <vector>

#include "core/virtual_scheduler.hpp"
#include "core/weak_list.hpp"
#include "server/requests/processor.hpp"
#include "testing/sim_counters.hpp"
#include "zkrecipes/security_options.hpp"

namespace zkr::detail {
class client_core;
}  // namespace zkr::detail

namespace zkr::testing {

/// The shared state of a simulation: the clock, the random generator and the settings, such as message latency.
struct sim_world {
  struct settings {
    duration tick_time;
    duration least_latency;
    duration most_latency;
    server_compatibility compatibility = server_compatibility::apache_3_8;
    std::int64_t first_server_id = 1;
    std::int32_t first_sequence = 0;
    std::vector<server_compatibility> mixed_versions = {};
    bool load_balancer = false;
    std::vector<login_options> users = {};
    std::string super_user = {};
    std::optional<duration> min_session_timeout = std::nullopt;
    std::optional<duration> max_session_timeout = std::nullopt;
    std::size_t bytes_per_second = 0;
    std::size_t max_multi_read_ops = 1000;
  };

  detail::virtual_scheduler clock = detail::virtual_scheduler();
  std::mt19937_64 random;
  settings rules;
  time_point started = clock.now();
  sim_counters counters = sim_counters(rules.first_sequence);
  /// The shortest negotiated timeout of each session that has reconnected to a server with a lower maximum timeout.
  std::map<std::int64_t, duration> shortened_sessions = {};
  /// How far the wall clock of each server is ahead of the true time.
  std::map<std::size_t, duration> wall_offsets = {};
  /// All clients. A pending operation never completes if its process crashes or the simulation ends, so the simulation uses
  /// this list to free such operations.
  detail::weak_list<detail::client_core> clients = {};

  /// The settings of one server.
  [[nodiscard]] backend::processor_options server_options(std::size_t server = 0) {
    backend::processor_options options;
    options.tick_time = std::chrono::duration_cast<std::chrono::milliseconds>(rules.tick_time);
    if (rules.min_session_timeout)
      options.min_session_timeout = std::chrono::ceil<std::chrono::milliseconds>(*rules.min_session_timeout);
    if (rules.max_session_timeout)
      options.max_session_timeout = std::chrono::ceil<std::chrono::milliseconds>(*rules.max_session_timeout);
    options.compat =
        backend::to_backend(server < rules.mixed_versions.size() ? rules.mixed_versions[server] : rules.compatibility);
    options.server_number = rules.first_server_id;
    options.max_multi_read_ops = rules.max_multi_read_ops;
    options.quota = backend::quota_limits::enforced;
    for (const auto& [user, password] : rules.users) {
      options.sasl_users[user] = backend::digest_md5_secret(user, backend::sasl_realm, password);
    }
    if (!rules.super_user.empty()) options.super_digest = digest_id(rules.super_user);
    if (rules.first_sequence != 0) {
      options.numbering = [this](std::string_view parent, std::int32_t creations) {
        return counters.number(parent, creations, clock.now());
      };
    }
    return options;
  }

  /// The time by a wall clock that is `offset` ahead of the true time.
  [[nodiscard]] backend::instant instant_now(duration offset = {}) const {
    constexpr std::int64_t first_wall_ms = 1'700'000'000'000;
    const auto since = std::chrono::floor<std::chrono::milliseconds>(clock.now() - started + offset);
    return {clock.now(), first_wall_ms + since.count()};
  }
  /// The time by a server's own wall clock, which stamps its transactions and ages its TTL znodes. Session IDs come
  /// from the true time, so that they never repeat.
  [[nodiscard]] backend::instant instant_of(std::size_t server) const {
    const auto found = wall_offsets.find(server);
    return instant_now(found == wall_offsets.end() ? duration::zero() : found->second);
  }
  /// A random duration between `least` and `most`, inclusive.
  [[nodiscard]] duration between(duration least, duration most) {
    const auto spread = static_cast<std::uint64_t>((most - least).count()) + 1;
    return least + duration(static_cast<std::int64_t>(random() % spread));
  }
  [[nodiscard]] duration latency() { return between(rules.least_latency, rules.most_latency); }
};

}  // namespace zkr::testing
