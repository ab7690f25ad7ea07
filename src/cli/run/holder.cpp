#include "cli/run/holder.hpp"

#include "cli/common/exit_status.hpp"
#include "cli/common/follow.hpp"
#include "cli/common/runnable.hpp"
#include "cli/run/crash_options.hpp"
#include "cli/run/holder_loop.hpp"

namespace zkr::cli {

int run_holder(const connection_settings& connection, const holder_settings& settings,
               const inherited_signals& signals) {
  if (const int status = prepare_crash_options(connection); status != exit_status::ok) return status;
  return with_supervisor(settings.command, signals, [&](supervisor* runner) {
    return holder_loop(connection, settings, runner).run(settings.warn_before);
  });
}

int run_observe(const connection_settings& connection, const holder_settings& settings, election_kind kind) {
  struct observation {
    leader_change change;
    time_point at;
  };
  event_printer printer(settings.events ? event_printer::style::events : event_printer::style::text,
                        event_printer::output::standard, settings.acquisition, settings.path, {});
  const auto begin = [&](const client& connected, inbox<observation>& seen) {
    any_election election(connected, kind, settings);
    auto watching = election.observe([&seen](const leader_change& change) { seen.put({change, boot_clock::now()}); });
    return std::pair(std::move(election), std::move(watching));
  };
  return follow<observation>(connection, begin, [&printer](const observation& next) {
    if (next.change.problem) return complain(*next.change.problem);
    printer.leads(next.change.leader, next.at);
    return printer.works() ? exit_status::ok : exit_status::failure;
  });
}

}  // namespace zkr::cli
