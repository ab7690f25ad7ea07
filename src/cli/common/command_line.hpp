#pragma once

#include <CLI/CLI.hpp>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "cli/common/commands.hpp"
#include "cli/common/connection.hpp"
#include "cli/common/signals.hpp"
#include "cli/common/text.hpp"

namespace zkr::cli {

struct command_line {
  connection_settings with;
  inherited_signals signals;
  std::vector<std::string> command;  ///< The COMMAND after `--`, for a command that runs another program.
  std::function<int()> run;          ///< The chosen command; returns the tool's exit status.

  std::vector<const CLI::Option*> typed;  ///< The options that were on the command line itself.

  [[nodiscard]] bool is_typed(const std::string& option) const;
  /// Resets `value` unless the option was on the command line. Use it if a default from a variable or file must not apply.
  template <typename Value>
  void drop_default(const std::string& option, Value& value) const {
    if (!is_typed(option)) value = Value();
  }
  /// Warns that each of `options` on the command line has no effect. This is no error, because existing scripts may pass
  /// such options. Values from the environment or the defaults file cause no warning, because they serve many commands.
  void warn_of_no_effect(std::initializer_list<const char*> options, std::string_view when) const;

  /// Makes `action` the one to run if the user chooses `subcommand`.
  void on(CLI::App* subcommand, std::function<int()> action) {
    subcommand->callback([this, action = std::move(action)] { run = action; });
  }
};

/// Accepts a valid path of a znode.
CLI::Validator path_validator();
/// The positional PATH of most commands.
CLI::Option* add_path(CLI::App& app, std::string& path);

/// The option --acl of the commands that create znodes. Pass its value to `choose_acl` before using it.
CLI::Option* add_acl(CLI::App& app, acl_list& acl);

/// The option --stop-signal of the commands that run a COMMAND.
void add_stop_signal(CLI::App& app, inherited_signals& signals);
/// Makes an option read its value as a decimal number, where the parser would read 010 as octal.
CLI::Option* read_as_decimal(CLI::Option* option);
/// An option or a positional argument whose value is an integer. Its placeholder is N.
template <typename Integer>
CLI::Option* add_integer(CLI::App& app, const std::string& name, Integer& into, const std::string& meaning) {
  return read_as_decimal(app.add_option(name, into, meaning))->type_name("N");
}
/// Adds an option or a positional argument whose value is an integer from `least` to `most`.
template <typename Integer>
CLI::Option* add_integer(CLI::App& app, const std::string& name, Integer& into, std::int64_t least, std::int64_t most,
                         const std::string& meaning) {
  return add_integer(app, name, into, meaning)->check(CLI::Range(least, most).description(""));
}

/// An option whose value `parse` converts. If `parse` returns nothing, the error is "'VALUE' is not " and then `expected`.
template <typename Value, typename Parse>
CLI::Option* add_parsed(CLI::App& app, const std::string& name, Value& into, Parse parse, const std::string& expected,
                        const std::string& meaning) {
  const auto take = [&into, parse](const std::string& text) { into = *parse(text); };
  return app.add_option_function<std::string>(name, take, meaning)->check([parse, expected](const std::string& text) {
    return parse(text) ? std::string() : "'" + printable(text) + "' is not " + expected;
  });
}
/// Declares the values that shell completion offers for an option. It does not check them.
CLI::Option* offer_values(CLI::Option* option, std::vector<std::string> values);
[[nodiscard]] std::vector<std::string> offered_values(const CLI::Option& option);

/// An option whose value is one of the keys of `words`.
template <typename Choice, typename Value>
CLI::Option* add_choice(CLI::App& app, const std::string& name, Value& into, const std::map<std::string, Choice>& words,
                        const std::string& meaning) {
  const auto take = [&into, words](const std::string& word) { into = words.at(word); };
  std::vector<std::string> values;
  values.reserve(words.size());
  for (const auto& word : words) values.push_back(word.first);
  return offer_values(app.add_option_function<std::string>(name, take, meaning), std::move(values))
      ->check(CLI::IsMember(words).description(""));
}

/// Declares that an empty value has a meaning for this option. For all others it is a usage error.
CLI::Option* allow_empty(CLI::Option* option);
[[nodiscard]] bool allows_empty(const CLI::Option& option);

enum class zero { allowed, refused };
/// An option that takes a duration with its unit.
CLI::Option* add_duration(CLI::App& app, const std::string& name, std::function<void(duration)> take,
                          const std::string& meaning, zero what_of_zero = zero::refused);
/// Adds an option that stores a duration in `into`.
template <typename Duration>
CLI::Option* add_duration(CLI::App& app, const std::string& name, Duration* into, const std::string& meaning,
                          zero what_of_zero = zero::refused) {
  return add_duration(
      app, name, [into](duration span) { *into = span; }, meaning, what_of_zero);
}
/// A required option that takes a duration above 0, or `never` for duration::max().
template <typename Duration>
void add_limit(CLI::App& app, const std::string& name, Duration& into, const std::string& meaning) {
  const auto parse = [](const std::string& text) -> std::optional<duration> {
    const auto limit = text == "never" ? duration::max() : parse_duration(text);
    return limit > duration::zero() ? limit : std::nullopt;
  };
  add_parsed(app, name, into, parse, "a duration above 0, such as 30m, or never", meaning)
      ->type_name("DURATION")
      ->required();
}

}  // namespace zkr::cli
