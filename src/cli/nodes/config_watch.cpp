#include "cli/nodes/config_watch.hpp"

#include <fmt/format.h>

#include "cli/common/exit_status.hpp"
#include "cli/common/follow.hpp"
#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "recipes/config_store/config_index.hpp"

namespace zkr::cli {
namespace {

using json = nlohmann::ordered_json;

json value_or_null(const std::optional<std::string>& value) { return value ? json(*value) : json(nullptr); }

std::string text_of(const config_difference& change, config_form how) {
  if (!change.after) return fmt::format("- {}\n", printable(change.key));
  const auto value = how == config_form::keys ? std::string() : '=' + printable(*change.after);
  return fmt::format("{} {}{}\n", change.before ? '~' : '+', printable(change.key), value);
}

/// Prints the differences between each view and the previous one.
class config_printer {
 public:
  explicit config_printer(config_form how) : how_(how) {}

  [[nodiscard]] int print(const config_view& now) {
    const auto problem = now.problem ? now.problem->code() : errc::ok;
    const bool is_new = problem != std::exchange(problem_, problem);
    if (is_new && problem == errc::closed) return complain(*now.problem);
    if (is_new && problem == errc::no_node) {
      print_message("config: there is no configuration at {}; waiting for one", printable(now.problem->path()));
    }
    if (problem == errc::no_auth) return complain(*now.problem);
    if (is_new && problem == errc::data_inconsistency) {
      if (shown_ == 0 && now.problem->detail() == recipes::not_a_config_store) return complain(*now.problem);
      print_message("{}; waiting for an intact configuration", printable(now.problem->message()));
    }
    const bool old = now.state != freshness::fresh && now.from == config_view::source::servers;
    if (old != std::exchange(old_, old)) {
      print_message("{}", old ? "disconnected from the servers; changes will be shown after reconnecting"
                              : "reconnected to a server");
    }
    if (now.generation == shown_ && *now.content == content_) return exit_status::ok;
    const auto changes = diff(content_, *now.content);
    shown_ = now.generation;
    content_ = *now.content;
    return print_changes(shown_, changes, how_);
  }

 private:
  const config_form how_;
  std::uint64_t shown_ = 0;
  config_content content_;
  errc problem_ = errc::ok;
  bool old_ = false;  ///< A configuration was loaded, and it may be stale.
};

}  // namespace

int print_changes(std::uint64_t generation, const std::vector<config_difference>& changes, config_form how) {
  if (how != config_form::json_text) {
    auto text = fmt::format("generation {}\n", generation);
    for (const auto& change : changes) text += text_of(change, how);
    return print_raw(text);
  }
  json all = json::array();
  for (const auto& change : changes) {
    all.push_back(
        {{"key", change.key}, {"before", value_or_null(change.before)}, {"after", value_or_null(change.after)}});
  }
  json object{{"generation", generation}};
  object["changes"] = std::move(all);
  return print_json(object);
}

int watch_config(const connection_settings& with, const std::string& path, config_form how) {
  config_printer printer(how);
  const auto begin = [&path](const client& connected, inbox<config_view>& seen) {
    config_store store(connected, {.path = path});
    auto watching = store.observe([&seen](const config_view& now) { seen.put(now); });
    store.async_start({}, {.timeout = duration::zero()});
    return std::pair(std::move(store), std::move(watching));
  };
  return follow<config_view>(with, begin, [&printer](const config_view& next) { return printer.print(next); });
}

}  // namespace zkr::cli
