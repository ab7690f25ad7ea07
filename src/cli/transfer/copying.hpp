#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "cli/common/exit_status.hpp"
#include "cli/transfer/importer.hpp"

// What commands that make whole trees share.
namespace zkr::cli {

/// What the command line says of nodes that exist, and whether anything is to be done.
struct copy_wishes {
  bool keep = false;
  bool replace = false;
  bool dry_run = false;
  counter_policy counters = counter_policy::automatic;

  [[nodiscard]] existing_nodes existing() const noexcept {
    return replace ? existing_nodes::replaced : keep ? existing_nodes::kept : existing_nodes::refused;
  }
};

/// Prints "zkr: VERB: nothing was done: WHY". @return `status`.
int refuse_copy(std::string_view verb, std::string_view why, int status = exit_status::failure);
/// Reports why a command has stopped before its first write, and returns the exit status. The codes `invalid_state` and
/// `too_large` stand for a refusal of the tool itself, whose detail says everything.
int stop_before_writing(std::string_view verb, const error& why, progress& shown);
/// Prints "zkr: VERB: warning: WHAT".
void warn_about_copy(std::string_view verb, std::string_view what);

/// Prints the `type_warning` of an importer that has written, if it has one.
void warn_about_types(const importer& work);

/// Decides, before the first write, whether `work` carries the sequence counters over. Prints warnings about counters and
/// fencing tokens that will not survive the copy.
/// @par Errors  too_large: the counters would take too long. The detail gives the consequence and the alternatives.
result<void> check_counters_and_tokens(importer& work, counter_policy policy);

/// Describes how far `work` got before a failure, and how to continue.
/// @param option  an option that the second run needs, or "".
[[nodiscard]] std::string how_to_continue(const importer& work, std::string_view option);

/// Returns "the outcome of 3 writes is unknown; ", or "" for none.
[[nodiscard]] std::string unknown_outcomes(std::size_t writes);

/// ", left out 3 ephemeral", or "".
[[nodiscard]] std::string ephemerals_left_out(const node_source& from);

/// What the nodes are made for.
struct copy_purpose {
  std::string_view verb;   ///< "import": of which standard error speaks.
  std::string_view exist;  ///< "exist": what is wrong with nodes that are in the way,
  std::string_view ways;   ///< and what could be done: "--keep and --replace".
  std::string_view again;  ///< "--keep", or "": what a second run after a failure needs.
};

/// Makes the nodes of an importer that has looked. Standard error says why not, where not all could be made.
/// @return  the exit status, where the command ends with that: of a failure, or of a dry run.
std::optional<int> make_nodes(importer& work, const copy_wishes& how, const copy_purpose& purpose, progress& shown);

}  // namespace zkr::cli
