#include "cli/transfer/copying.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "cli/common/connection.hpp"
#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "cli/transfer/open_znodes.hpp"
#include "cli/transfer/recipe_merges.hpp"

namespace zkr::cli {
namespace {

constexpr const char* counter_consequence =
    "the target would reuse sequence numbers, so sequential creates can fail and applications such as ClickHouse can "
    "lose data";

void warn_about_tokens(const importer& work) {
  constexpr const char* consequence =
      "a resource that checks fencing tokens would reject new lock holders and accept old ones; "
      "see \"Copying, moving and exporting znodes\" in the manual";
  const auto& entries = work.source().entries();
  const auto highest = work.source().highest_token();
  if (highest && *highest > work.target_zxid()) {
    warn_about_copy(work.verb(),
                    fmt::format("fencing tokens can decrease, because SOURCE may have issued tokens up to {} and the "
                                "ensemble of TARGET is at zxid {}; {}",
                                *highest, work.target_zxid(), consequence));
  } else if (!highest && std::any_of(entries.begin(), entries.end(), [](const auto& one) { return one.has_gap(); })) {
    warn_about_copy(work.verb(),
                    fmt::format("if these znodes were used for locks or elections on another ensemble, fencing tokens "
                                "can decrease; {}",
                                consequence));
  }
}

}  // namespace

int refuse_copy(std::string_view verb, std::string_view why, int status) {
  return exit_with(status, "{}: nothing was done: {}", verb, printable(why));
}

int stop_before_writing(std::string_view verb, const error& why, progress& shown) {
  shown.end();
  const bool is_refusal = (why.code() == errc::invalid_state || why.code() == errc::too_large) && why.path().empty();
  return is_refusal ? refuse_copy(verb, why.detail()) : print_error(why);
}

void warn_about_copy(std::string_view verb, std::string_view what) {
  print_message("{}: warning: {}", verb, printable(what));
}

void warn_about_types(const importer& work) {
  if (const std::string warning = work.type_warning(); !warning.empty()) warn_about_copy(work.verb(), warning);
}

result<void> check_counters_and_tokens(importer& work, counter_policy policy) {
  std::int64_t steps = 0;
  std::int64_t most = 0;
  std::string costliest;
  for (const counter_goal& goal : work.counter_goals()) {
    const std::int64_t missing = std::max<std::int64_t>(0, goal.next_sequence - goal.assumed);
    steps += missing;
    if (missing > most) costliest = goal.path;
    most = std::max(most, missing);
  }
  if (policy == counter_policy::automatic && steps > most_counter_steps) {
    return error(
        errc::too_large, work.verb(), {},
        fmt::format("carrying the sequence counters over takes {} increments ({} for {}), and the default limit "
                    "is {}; without the counters, {}; copy the server's data directory instead (see "
                    "\"Copying, moving and exporting znodes\" in the manual), or use --counters carry to wait or "
                    "--counters skip to accept this",
                    steps, most, costliest, most_counter_steps, counter_consequence));
  }
  if (policy == counter_policy::skip) {
    work.skip_counters();
    if (steps > 0) {
      warn_about_copy(work.verb(),
                      fmt::format("the sequence counters are not carried over (for example that of {}); {}; "
                                  "to keep them, use --counters carry or copy the server's data directory",
                                  costliest, counter_consequence));
    }
  } else if (work.source().has_inferred_counters()) {
    warn_about_copy(
        work.verb(),
        "the file does not record sequence counters, so each continues after the highest sequential name in "
        "the file, and the numbers of deleted znodes can be reused; export again to keep the counters");
  }
  warn_about_tokens(work);
  return {};
}

std::string unknown_outcomes(std::size_t writes) {
  return writes == 0 ? "" : fmt::format("the outcome of {} writes is unknown; ", writes);
}

std::string how_to_continue(const importer& work, std::string_view option) {
  std::string needed(option);
  const std::string login = work.login_to_continue();
  if (!login.empty()) needed += (needed.empty() ? "" : " and ") + login;
  const bool needs_key = login.empty() && work.needs_key_to_continue();
  return fmt::format("to continue, run the command again{}{}{}", needed.empty() ? "" : " with ", needed,
                     needs_key ? ", as the same user on this host or with an identity that the ACLs permit" : "");
}

std::string ephemerals_left_out(const node_source& from) {
  return from.ephemerals() > 0 ? fmt::format(", left out {} ephemeral", from.ephemerals()) : "";
}

std::optional<int> make_nodes(importer& work, const copy_settings& how, const copy_purpose& purpose, progress& shown) {
  const std::size_t total = work.source().entries().size();
  if (const auto in_the_way = work.in_the_way(); in_the_way > 0 && how.existing() == existing_nodes::refused) {
    shown.end();
    return refuse_copy(purpose.verb, fmt::format("{} of {} znodes {} (the first is {}); use {}", in_the_way, total,
                                                 purpose.exist, work.first_in_the_way(), purpose.ways));
  }
  auto checked = work.check_lock_parents();
  if (checked) checked = check_target_not_in_use(work);
  if (checked) checked = check_queue_merges(work);
  if (checked) checked = check_store_overwrites(work);
  if (checked) checked = check_open_znodes(work);
  if (checked) checked = work.verify_stores();
  if (checked) checked = check_counters_and_tokens(work, how.counters);
  if (!checked) return stop_before_writing(purpose.verb, checked.error(), shown);
  if (how.dry_run) {
    shown.end();
    const auto plan = work.plan();
    const int printed = print_raw(fmt::format("{}would create {} nodes, set {}\n", plan.lines, plan.created, plan.set));
    const auto whole = work.stores().check(purpose.verb);
    return whole ? printed : print_error(whole.error());
  }
  auto written = work.write();
  shown.end();
  if (written) warn_about_types(work);
  if (written) written = work.stores().check(purpose.verb);
  if (written) return std::nullopt;
  // Suggest the option for a second run, such as --keep, only if this run had neither --keep nor --replace. After a
  // failed run with --replace, a second run with --keep would not overwrite the remaining znodes.
  const std::string_view option = how.existing() == existing_nodes::refused ? purpose.again : "";
  return print_error(written.error(), fmt::format("{}{} of {}; {}", unknown_outcomes(work.unknown_writes()),
                                                  work.done(), total, how_to_continue(work, option)));
}

}  // namespace zkr::cli
