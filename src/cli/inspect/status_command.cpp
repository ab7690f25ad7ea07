#include <memory>

#include "cli/common/exit_status.hpp"
#include "cli/common/stat_text.hpp"
#include "cli/common/text.hpp"
#include "cli/inspect/four_letter_replies.hpp"
#include "cli/inspect/member_table.hpp"
#include "cli/inspect/operator_commands.hpp"

// `zkr status`: the role of each server, and whether they have a quorum.
namespace zkr::cli {
namespace {

constexpr const char* status_footer =
    R"(Queries each server in HOSTS, or in --servers, with the four-letter command srvr. The last line says whether the
servers have a quorum. The exit status is 0 if one of them is the leader or a standalone server, and 1 otherwise.)";

int show_status(const connection_settings& with, const std::string& hosts, bool as_json) {
  const auto named = named_servers(with, hosts, "status");
  if (!named) return exit_status::usage;
  const auto until = answers_until(with);
  const auto servers = find_servers(with, *named, until);
  const auto replies = query_servers(servers, {"srvr"}, until);
  std::vector<testing::member_status> members;
  for (std::size_t i = 0; i < servers.size(); ++i) members.push_back(read_state(servers[i], replies[i].front()).status);
  const int printed = as_json ? print_json(member_json(members)) : print_raw(member_table(members));
  return testing::judge(members).leader ? printed : exit_status::failure;
}

}  // namespace

void add_status_command(CLI::App& app, command_line& line) {
  struct arguments {
    std::string hosts;
    bool json = false;
  };
  auto* command =
      app.add_subcommand("status", "Show the role and the lag of each server, and whether there is a quorum");
  const auto given = std::make_shared<arguments>();
  add_hosts(*command, given->hosts);
  command->add_flag("--json", given->json, "Print JSON");
  command->footer(status_footer);
  command->callback(
      [&line, given] { line.run = [&line, given] { return show_status(line.with, given->hosts, given->json); }; });
}

}  // namespace zkr::cli
