#include "cli/manual.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <string_view>

#include "cli/arguments.hpp"
#include "cli/common/command_line.hpp"
#include "cli/files/text_lines.hpp"
#include "cli/help.hpp"
#include "cli/wrapping.hpp"
#include "core/ascii.hpp"

namespace zkr::cli {
namespace {

/// The first clause of a help text, ready to be put between single quotes in zsh or fish.
std::string in_short(std::string_view text) {
  for (const std::string_view end : {". ", ": ", "; ", " (", "\n"}) text = text.substr(0, text.find(end));
  std::string quoted;
  for (const char c : text) {
    if (c == '\'') {
      quoted += R"('\'')";
    } else if (c != '\\' && c != '`') {
      quoted += c;
    }
  }
  return quoted;
}

void add(const CLI::App& of, const std::string& name, std::vector<known_command>& to) {
  known_command one{name, {}};
  for (const auto* option : of.get_options()) {
    const bool takes_value = option->get_items_expected_max() > 0;
    const std::string meaning = in_short(option->get_description());
    const std::string values = fmt::format("{}", fmt::join(offered_values(*option), " "));
    for (const auto& text : option->get_lnames())
      one.words.push_back({"--" + text, meaning, takes_value, false, values});
    for (const auto& text : option->get_snames())
      one.words.push_back({"-" + text, meaning, takes_value, false, values});
  }
  const auto below = subcommands_of(of);
  for (const auto* command : below) {
    one.words.push_back({command->get_name(), in_short(command->get_description()), false, true});
  }
  to.push_back(std::move(one));
  for (const auto* command : below) add(*command, name + (name.empty() ? "" : " ") + command->get_name(), to);
}

std::string options_with_values(const std::vector<known_command>& commands) {
  std::vector<std::string> all;
  for (const auto& command : commands) {
    for (const auto& word : command.words) {
      if (word.takes_value) all.push_back(word.text);
    }
  }
  std::sort(all.begin(), all.end());
  all.erase(std::unique(all.begin(), all.end()), all.end());
  return fmt::format("{}", fmt::join(all, " "));
}

// ---- shells ---------------------------------------------------------------------------------------------------------

// The scripts for bash and zsh look up completions in a table with four kinds of keys. '-' maps to the global options, '+' to
// the commands, 'COMMAND-' to the words that may follow COMMAND, and 'COMMAND OPTION=' to the option's values. To complete a
// znode path, the scripts query the server that the command would use, with a timeout of one second.

constexpr const char* for_bash = R"bash(# bash completion for zkr
_zkr() {
  local -A table=(
@WORDS@  )
  local values=' @VALUES@ ' command= i one value rest=${COMP_LINE-}
  # bash also splits the line at : and =. Join the pieces that have no space between them.
  local -a words=() asked=(zkr)
  for ((i = 0; i <= COMP_CWORD; ++i)); do
    one=${COMP_WORDS[i]}
    if ((i > 0)) && [[ -n $rest && $rest == "$one"* && $rest != [[:space:]]* ]]; then
      words[-1]+=$one
    else
      words+=("$one")
    fi
    rest=${rest#*"$one"}
  done
  local word=${words[-1]} piece=${COMP_WORDS[COMP_CWORD]}
  if [[ $piece == [:=] ]]; then piece=; fi
  for ((i = 1; i < ${#words[@]} - 1; ++i)); do
    one=${words[i]}
    if [[ $one == -- ]]; then
      mapfile -t COMPREPLY < <(compgen -c -- "$word")
      return
    elif [[ $one == --*=* || $values == *" $one "* ]]; then
      if [[ $one == --*=* ]]; then value=${one#*=} one=${one%%=*}; else value=${words[++i]}; fi
      if [[ $value == \"*\" || $value == \'*\' ]]; then value=${value:1:-1}; fi
      if [[ $value =~ ^\$\{?([A-Za-z_][A-Za-z0-9_]*)\}?$ ]]; then value=${!BASH_REMATCH[1]}; fi
      if [[ $value == \~/* ]]; then value=$HOME${value:1}; fi
      if [[ " ${table[-]} " == *" $one "* && $one != --timeout && $one != --version ]]; then asked+=("$one" "$value"); fi
    elif [[ $one == --tls || $one == --kerberos ]]; then
      asked+=("$one")
    elif [[ -n ${table["${command:+$command }$one-"]} ]]; then
      command=${command:+$command }$one
    fi
  done
  if [[ $word == --*=* ]]; then one=${word%%=*} value=${word#*=}; else one=${words[-2]} value=$word; fi
  if [[ -n ${table["$command $one="]} ]]; then
    mapfile -t COMPREPLY < <(compgen -W "${table["$command $one="]}" -- "$value")
    return
  fi
  if [[ $word == /* && -n $command ]]; then
    local folder=${word%/*}
    mapfile -t COMPREPLY < <("${asked[@]}" --timeout 1s ls "${folder:-/}" 2>/dev/null | while IFS= read -r one; do
      one=$folder/$one
      if [[ $one == "$word"* ]]; then printf '%q\n' "${one:${#word}-${#piece}}"; fi
    done)
    compopt -o nospace
    return
  fi
  one=+
  if [[ -n $command ]]; then one=$command-; fi
  mapfile -t COMPREPLY < <(compgen -W "${table[$one]} ${table[-]}" -- "$word")
}
complete -o default -F _zkr zkr
)bash";

constexpr const char* for_zsh = R"zsh(#compdef zkr
_zkr() {
  local -A table=(
@WORDS@  )
  local values=' @VALUES@ ' word=${words[CURRENT]} command= one value
  local -a asked=(zkr) offered
  local -i i
  for ((i = 2; i < CURRENT; ++i)); do
    one=${words[i]}
    if [[ $one == -- ]]; then
      _command_names -e
      return
    elif [[ $one == --*=* || $values == *" $one "* ]]; then
      if [[ $one == --*=* ]]; then value=${one#*=} one=${one%%=*}; else ((++i)); value=${words[i]}; fi
      value=${(Q)value}
      if [[ $value =~ '^\$\{?([A-Za-z_][A-Za-z0-9_]*)\}?$' ]]; then value=${(P)match[1]}; fi
      if [[ $value == \~/* ]]; then value=$HOME${value:1}; fi
      if [[ $'\n'${table[-]} == *$'\n'$one:* && $one != --timeout && $one != --version ]]; then asked+=("$one" "$value"); fi
    elif [[ $one == --tls || $one == --kerberos ]]; then
      asked+=("$one")
    elif [[ -n ${table[${command:+$command }$one-]} ]]; then
      command=${command:+$command }$one
    fi
  done
  if [[ $word == --*=* ]]; then one="$command ${word%%=*}="; else one="$command ${words[CURRENT-1]}="; fi
  if [[ -n ${table[$one]} ]]; then
    if [[ $word == --*=* ]]; then compset -P '*='; fi
    compadd -- ${=table[$one]}
    return
  fi
  if [[ $word == /* && -n $command ]]; then
    local folder=${word%/*}
    offered=(${(f)"$("${asked[@]}" --timeout 1s ls "${folder:-/}" 2>/dev/null)"})
    compadd -Q -S '' -- $folder/${(q)^offered}
    return
  fi
  one=+
  if [[ -n $command ]]; then one=$command-; fi
  offered=(${(f)table[$one]} ${(f)table[-]})
  _describe zkr offered
}
if [[ $funcstack[1] == _zkr ]]; then _zkr "$@"; else compdef _zkr zkr; fi
)zsh";

enum class with_meaning { no, yes };

/// Returns the completion table, with one entry per line.
std::string table_of(const std::vector<known_command>& commands, with_meaning how) {
  const auto line = [how](const std::string& key, const std::string& offered) {
    return how == with_meaning::yes ? fmt::format("    '{}' '{}'\n", key, offered)
                                    : fmt::format("    ['{}']='{}'\n", key, offered);
  };
  const auto entry = [how, &line](const std::string& key, const std::vector<known_word>& words) {
    std::string offered;
    for (const auto& word : words) {
      offered += offered.empty() ? "" : how == with_meaning::yes ? "\n" : " ";
      offered += word.text + (how == with_meaning::yes ? ":" + word.meaning : "");
    }
    return line(key, offered);
  };
  std::string lines;
  for (const auto& command : commands) {
    auto words = command.words;
    if (command.name.empty()) {
      const auto own =
          std::stable_partition(words.begin(), words.end(), [](const auto& word) { return word.is_command; });
      lines += entry("+", {words.begin(), own});
      words.erase(words.begin(), own);
    }
    lines += entry(command.name + "-", words);
    for (const auto& word : words) {
      if (!word.values.empty()) lines += line(fmt::format("{} {}=", command.name, word.text), word.values);
    }
  }
  return lines;
}

std::string filled(std::string text, const std::string& words, const std::string& values) {
  text.replace(text.find("@WORDS@"), 7, words);
  text.replace(text.find("@VALUES@"), 8, values);
  return text;
}

std::string fish_completion(const std::vector<known_command>& commands) {
  std::string text = "# fish completion for zkr\ncomplete -c zkr -f\n";
  for (const auto& command : commands) {
    const auto blank = command.name.find(' ');
    const std::string condition =
        command.name.empty() ? ""
        : blank == std::string::npos
            ? fmt::format(" -n '__fish_seen_subcommand_from {}'", command.name)
            : fmt::format(" -n '__fish_seen_subcommand_from {}; and __fish_seen_subcommand_from {}'",
                          command.name.substr(0, blank), command.name.substr(blank + 1));
    for (const auto& word : command.words) {
      const std::string when = word.is_command && command.name.empty() ? " -n __fish_use_subcommand" : condition;
      const std::string what = word.is_command               ? "-a " + word.text
                               : word.text.starts_with("--") ? "-l " + word.text.substr(2)
                                                             : "-s " + word.text.substr(1);
      const std::string value = !word.values.empty() ? " -x -a '" + word.values + "'" : word.takes_value ? " -r" : "";
      text += fmt::format("complete -c zkr{} {}{} -d '{}'\n", when, what, value, word.meaning);
    }
  }
  std::string forwarded;  // the global options that say how to connect
  for (const auto& word : commands.front().words) {
    if (word.takes_value && word.text != "--timeout") forwarded += " " + word.text;
  }
  return text + "function __zkr_nodes\n  set -l forwarded" + forwarded + R"(
  set -l asked
  set -l previous ''
  for one in (commandline -opc)
    if contains -- $previous $forwarded
      set -a asked $previous $one
    else if contains -- $one --tls --kerberos; or contains -- (string replace -r -- '=.*' = $one) $forwarded=
      set -a asked $one
    end
    set previous $one
  end
  set -l folder (string replace -r '/[^/]*$' '' -- (commandline -ct))
  for one in (zkr $asked --timeout 1s ls (test -n "$folder"; and echo $folder; or echo /) 2>/dev/null)
    echo $folder/$one
  end
end
complete -c zkr -n 'string match -q "/*" -- (commandline -ct)' -a '(__zkr_nodes)'
)";
}

// ---- man(1) ---------------------------------------------------------------------------------------------------------

std::string roff(std::string_view text) {
  std::string safe;
  bool first = true;  // at the start of a line
  for (const char c : text) {
    if (first && (c == '.' || c == '\'')) safe += "\\&";
    if (c == '\\') {
      safe += "\\e";
    } else if (c == '-') {
      safe += "\\-";
    } else {
      safe += c;
    }
    first = c == '\n';
  }
  return safe;
}

std::string options_of(const CLI::App& app) {
  std::string text;
  for (const auto& [title, options] : option_groups(app)) {
    text += fmt::format(".PP\n{}:\n", roff(title));
    for (const auto* option : options) {
      text += fmt::format(".TP\n\\fB{}\\fI{}\\fR\n{}\n", roff(display_name(*option)), roff(value_name(*option)),
                          roff(explanation_of(*option, help_form::man_page)));
    }
  }
  return text;
}

/// The usage line of `command`, or one line for each of its subcommands. `name` is what the user types to reach it.
std::string synopsis_of(const CLI::App& command, const std::string& name) {
  const auto below = subcommands_of(command);
  if (below.empty() || command.get_parent() == nullptr)
    return fmt::format("\\fB{}\\fR {}\n", roff(name), roff(usage_arguments(command)));
  std::string text;
  for (const auto* one : below) text += (text.empty() ? "" : ".br\n") + synopsis_of(*one, name + " " + one->get_name());
  return text;
}

/// Converts text that has the form of a footer. man(1) fills the paragraphs, but not the lists.
std::string roff_blocks(std::string_view blocks) {
  constexpr std::size_t list_columns = 72;
  const std::string wrapped = wrap_footer(blocks, list_columns);
  std::string text;
  for (std::string_view rest = wrapped; !rest.empty();) {
    const auto line = take_first_line(rest);
    if (line.starts_with("## ")) {
      text += ".SH " + roff(detail::ascii_upper(line.substr(3))) + "\n";
    } else {
      text += line.empty() ? ".PP\n" : line.starts_with(' ') ? ".nf\n" + roff(line) + "\n.fi\n" : roff(line) + "\n";
    }
  }
  return text;
}

}  // namespace

std::vector<known_command> all_commands(const CLI::App& app) {
  std::vector<known_command> all;
  add(app, "", all);
  return all;
}

std::string completion_for(const std::string& shell, const std::vector<known_command>& commands) {
  if (shell == "fish") return fish_completion(commands);
  const auto values = options_with_values(commands);
  return shell == "zsh" ? filled(for_zsh, table_of(commands, with_meaning::yes), values)
                        : filled(for_bash, table_of(commands, with_meaning::no), values);
}

std::string manual_page(const CLI::App& app, const std::string& command, const std::string& version) {
  const CLI::App* const what = command.empty() ? &app : find_command(app, command);
  if (what == nullptr) return {};
  const std::string name = command.empty() ? "zkr" : "zkr-" + command;
  const auto below = subcommands_of(*what);
  std::string text = fmt::format(".TH {} 1 \"\" \"zkrecipes {}\"\n.SH NAME\n{} \\- {}\n", roff(name), version,
                                 roff(name), roff(what->get_description()));
  text += ".SH SYNOPSIS\n" + synopsis_of(*what, command.empty() ? "zkr" : "zkr " + command);
  text += ".SH EXAMPLES\n" + roff_blocks(examples_of(*what));
  if (!below.empty()) text += ".SH COMMANDS\n";
  for (const auto& [title, commands] : command_groups(*what)) {
    if (command.empty()) text += fmt::format(".SS {}\n", roff(title));
    for (const auto* one : commands) {
      text += fmt::format(".TP\n\\fB{}\\fR\n{}\n", roff(one->get_name()), roff(one->get_description()));
      if (command.empty()) continue;
      // A subcommand has no page of its own.
      text += ".RS\n" + options_of(*one) + ".PP\n" +
              roff_blocks(notes_of(*one, help_form::man_page) + "\n" + examples_of(*one)) + ".RE\n";
    }
  }
  text += ".SH OPTIONS\n" + options_of(*what);
  if (const auto notes = notes_of(*what, help_form::man_page); !notes.empty())
    text += ".SH NOTES\n" + roff_blocks(notes);
  text += roff_blocks(man_sections(what->get_name())) + ".SH SEE ALSO\n";
  if (!command.empty()) return text + "\\fBzkr\\fR(1)\n";
  std::string pages;
  for (const auto* one : below)
    pages += fmt::format("{}\\fBzkr\\-{}\\fR(1)", pages.empty() ? "" : ", ", roff(one->get_name()));
  return text + pages + "\n";
}

}  // namespace zkr::cli
