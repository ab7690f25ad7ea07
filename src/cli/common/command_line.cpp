#include "cli/common/command_line.hpp"

#include <algorithm>

#include "cli/common/acl_text.hpp"
#include "cli/common/text.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::cli {
namespace {

/// Returns the options that were passed to allow_empty(). CLI::Option has no field for this flag.
std::vector<const CLI::Option*>& options_with_empty_values() {
  static std::vector<const CLI::Option*> all;
  return all;
}

std::map<const CLI::Option*, std::vector<std::string>>& values_for_completion() {
  static std::map<const CLI::Option*, std::vector<std::string>> all;
  return all;
}

}  // namespace

bool command_line::is_typed(const std::string& option) const {
  return std::any_of(typed.begin(), typed.end(), [&option](const CLI::Option* one) { return one->check_name(option); });
}

void command_line::warn_of_no_effect(std::initializer_list<const char*> options, std::string_view when) const {
  for (const char* const option : options) {
    if (is_typed(option)) print_message("warning: {} has no effect {}", option, when);
  }
}

void add_stop_signal(CLI::App& app, inherited_signals& signals) {
  add_parsed(app, "--stop-signal", signals.stop_signal, parse_stop_signal, "TERM, INT, HUP, QUIT, USR1, USR2 or WINCH",
             "Send COMMAND this signal instead of SIGTERM, such as INT for PostgreSQL")
      ->type_name("SIGNAL");
  offer_values(app.get_option("--stop-signal"), {"TERM", "INT", "HUP", "QUIT", "USR1", "USR2", "WINCH"});
}

CLI::Validator path_validator() {
  const auto valid = [](const std::string& text) {
    const auto checked = check_path(text);
    return checked ? std::string() : printable(checked.error().message());
  };
  return CLI::Validator(valid, "");
}

CLI::Option* add_path(CLI::App& app, std::string& path) {
  return app.add_option("PATH", path, "Path of the znode")->required()->check(path_validator())->type_name("");
}

CLI::Option* add_acl(CLI::App& app, acl_list& acl) {
  const auto valid = [](const std::string& text) { return acl_argument_error(text); };
  const auto take = [&acl](const std::vector<std::string>& entries) {
    for (const auto& text : entries) acl.push_back(parse_acl(text).value_or(acl_entry()));
  };
  return app
      .add_option_function<std::vector<std::string>>(
          "--acl", take,
          "ACL entry for every znode that this command creates, such as auth::cdrwa.\n"
          "Repeat the option for more entries (default: the ACL of the nearest\n"
          "existing znode above them, or ZKR_DEFAULT_ACL if that is less public)")
      ->check(CLI::Validator(valid, ""))
      ->expected(1)
      ->allow_extra_args(false)
      ->take_all()
      ->type_name("ENTRY");
}

CLI::Option* read_as_decimal(CLI::Option* option) {
  return option->transform([](std::string value) {
    const std::size_t start = value.find_first_of("+-") == 0 ? 1 : 0;
    if (value.size() > start && value.find_first_not_of("0123456789", start) == std::string::npos) {
      value.erase(start, std::min(value.find_first_not_of('0', start), value.size() - 1) - start);
    }
    return value;
  });
}

CLI::Option* offer_values(CLI::Option* option, std::vector<std::string> values) {
  values_for_completion()[option] = std::move(values);
  return option;
}

std::vector<std::string> offered_values(const CLI::Option& option) {
  const auto found = values_for_completion().find(&option);
  return found == values_for_completion().end() ? std::vector<std::string>() : found->second;
}

CLI::Option* allow_empty(CLI::Option* option) {
  options_with_empty_values().push_back(option);
  return option;
}

bool allows_empty(const CLI::Option& option) {
  const auto& all = options_with_empty_values();
  return std::find(all.begin(), all.end(), &option) != all.end();
}

CLI::Option* add_duration(CLI::App& app, const std::string& name, std::function<void(duration)> take,
                          const std::string& meaning, zero what_of_zero) {
  const auto valid = [what_of_zero](const std::string& text) -> std::string {
    const auto parsed = parse_duration(text);
    if (!parsed)
      return "'" + printable(text) + "' is not a duration; use an integer with a unit, such as 500ms, 10s or 2m";
    if (*parsed == duration::zero() && what_of_zero == zero::refused) return "must be greater than 0";
    return {};
  };
  return app
      .add_option_function<std::string>(
          name,
          [take = std::move(take)](const std::string& text) { take(parse_duration(text).value_or(duration::zero())); },
          meaning)
      ->check(CLI::Validator(valid, ""))
      ->type_name("DURATION");
}

}  // namespace zkr::cli
