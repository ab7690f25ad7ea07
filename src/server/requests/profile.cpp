#include "server/requests/profile.hpp"

namespace zkr {

std::string_view to_string(server_compatibility profile) noexcept {
  switch (profile) {
    case server_compatibility::apache_3_5: return "3.5";
    case server_compatibility::apache_3_8: break;
    case server_compatibility::apache_3_8_4: return "3.8.4";
    case server_compatibility::apache_3_9: return "3.9";
    case server_compatibility::optimized_watches: return "optimized-watches";
    case server_compatibility::keeper_25: return "keeper-25";
    case server_compatibility::keeper_26_1: return "keeper-26.1";
    case server_compatibility::keeper: return "keeper";
  }
  return "3.8";
}

std::optional<server_compatibility> parse_server_compatibility(std::string_view name) noexcept {
  for (const auto profile : server_compatibilities) {
    if (to_string(profile) == name) return profile;
  }
  return std::nullopt;
}

namespace backend {
namespace {

profile keeper_profile() noexcept {
  return {.extended_znodes = false,
          .queries = false,
          .exists_needs_read = true,
          .events_need_read = false,
          .stat_in_multi = true,
          .exact_watch_types = true,
          .keeper = true,
          .feature_flags = "\xff\xe0"};
}

}  // namespace

static_assert(to_backend(server_compatibility::apache_3_9) == compatibility::v3_9);
static_assert(to_backend(server_compatibility::keeper_25) == compatibility::keeper_25);

bool profile::knows(wire::opcode type) const noexcept {
  using wire::opcode;
  switch (type) {
    case opcode::create2: return create2;
    case opcode::create_container:
    case opcode::create_ttl: return extended_znodes;
    case opcode::check_watches:
    case opcode::remove_watches:
    case opcode::set_watches: return remove_watches;
    case opcode::add_watch:
    case opcode::set_watches2: return persistent_watches;
    case opcode::multi_read: return multi_read;
    case opcode::get_ephemerals:
    case opcode::get_all_children_number:
    case opcode::who_am_i: return queries;
    case opcode::sasl: return !keeper;
    default: return true;
  }
}

profile profile_of(compatibility which) noexcept {
  switch (which) {
    case compatibility::v3_8: break;
    case compatibility::v3_5:
      return {.persistent_watches = false, .multi_read = false, .queries = false, .events_need_read = false};
    case compatibility::v3_8_4: return {.exists_needs_read = true, .stat_in_multi = true, .one_mode_per_path = true};
    case compatibility::v3_9:
      return {.exists_needs_read = true,
              .events_have_zxid = true,
              .stat_in_multi = true,
              .exact_watch_types = true,
              .logs_pathless_multi = true,
              .missed_events_need_read = true};
    case compatibility::optimized_watches: return {.rejects_add_watch = true};
    case compatibility::keeper: return keeper_profile();
    case compatibility::keeper_26_1: {
      profile older = keeper_profile();
      older.exists_needs_read = older.add_watch_has_body = false;
      return older;
    }
    case compatibility::keeper_25: {
      profile older = keeper_profile();
      older.exists_needs_read = older.create2 = older.remove_watches = older.persistent_watches = false;
      older.feature_flags = "\xfc";
      return older;
    }
  }
  return {};
}

}  // namespace backend
}  // namespace zkr
