#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "cli/common/exit_status.hpp"
#include "cli/transfer/importer.hpp"

// The code shared by the commands that write whole subtrees.
namespace zkr::cli {

/// The options for znodes that already exist, for dry runs and for sequence counters.
struct copy_settings {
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
/// `too_large` mean that the tool itself has refused, and the error's detail is then the whole message.
int stop_before_writing(std::string_view verb, const error& why, progress& shown);
/// Prints "zkr: VERB: warning: WHAT".
void warn_about_copy(std::string_view verb, std::string_view what);

/// Prints importer::type_warning(), unless it is empty. Call it after importer::write().
void warn_about_types(const importer& work);

/// Decides, before the first write, whether `work` copies the sequence counters. Prints warnings about counters and fencing
/// tokens that will not survive the copy.
/// @par Errors too_large: raising the counters would take too long. The detail gives the consequence and the alternatives.
result<void> check_counters_and_tokens(importer& work, counter_policy policy);

/// Describes how far `work` got before a failure, and how to continue.
/// @param option  an option that the second run needs, or "".
[[nodiscard]] std::string how_to_continue(const importer& work, std::string_view option);

/// Returns "the outcome of 3 writes is unknown; ", or "" for none.
[[nodiscard]] std::string unknown_outcomes(std::size_t writes);

/// Returns a text such as ", left out 3 ephemeral", or "".
[[nodiscard]] std::string ephemerals_left_out(const node_source& from);

/// The command-specific words for the messages of make_nodes().
struct copy_purpose {
  std::string_view verb;   ///< The command's name, such as "import".
  std::string_view exist;  ///< What is wrong with conflicting znodes, such as "exist".
  std::string_view ways;   ///< The remedy for them, such as "--keep and --replace".
  std::string_view again;  ///< The option that a second run needs after a failure, such as "--keep", or "".
};

/// Writes the znodes of `work`, or prints the plan in a dry run. Call importer::look() first. If not all znodes can be
/// written, it prints the reason on standard error.
/// @return  the exit status if the command has to end here, after a failure or a dry run.
std::optional<int> make_nodes(importer& work, const copy_settings& how, const copy_purpose& purpose, progress& shown);

}  // namespace zkr::cli
