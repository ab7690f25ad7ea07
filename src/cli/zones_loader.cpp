// The tool's own load_time_zone(), which replaces the static library's and loads cctz on demand. If the tool linked cctz, every
// command would load cctz and the shared C++ library at startup.

#include "cli/common/module.hpp"
#include "recipes/scheduled_job/time_zone.hpp"

zkr::recipes::loaded_zone zkr::recipes::load_time_zone(const std::string& name) {
  const auto found = cli::find_in_module("zkr_zones.so", "zkr_load_time_zone");
  if (!found.has_value()) return {.problem = found.error().detail()};
  loaded_zone loaded;
  reinterpret_cast<void (*)(const char*, loaded_zone*)> (*found)(name.c_str(), &loaded);
  return loaded;
}
