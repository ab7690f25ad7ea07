#include "sim/subjects/subjects.hpp"
#include "zkrecipes/recipes/claim_election.hpp"
#include "zkrecipes/recipes/leader_election.hpp"

namespace zkr::testing {
namespace {

/// The holder's token out of an election's report.
auto token_of(std::function<void(std::int64_t)> report) {
  return [report = std::move(report), last = std::optional<leader_change>()](const leader_change& now) mutable {
    const bool is_same = last && !last->problem && last->leader == now.leader;
    last = now;
    if (!now.problem && !is_same) report(now.leader ? now.leader->fencing_token : 0);
  };
}

void set_leader_data(const operations& /*client*/, grant& held) {
  leadership lead(std::move(held));
  lead.async_set_data("ready", [](const result<void>&) {});
  grant& back = lead;
  held = std::move(back);
}

/// @param of  makes the election of a client and an id.
/// @param most_watchers  see exploration_subject.
template <typename Make>
exploration_subject election_subject(const char* name, Make of, std::size_t most_watchers) {
  return {.name = name,
          .acquire =
              [of](const operations& client, const std::string& id, handler<grant> done, call_options wait) {
                of(client, id).async_campaign(as_grant<leadership>(std::move(done)), std::move(wait));
              },
          .own_nodes = {"/e/"},
          .observe =
              [of](const operations& client, std::function<void(std::int64_t)> report) {
                return of(client, {}).observe(token_of(std::move(report)));
              },
          .most_watchers = most_watchers,
          .rare_events = holder_events(),
          .trees = {"/e"},
          .rewrite = set_leader_data};
}

}  // namespace

exploration_subject leader_election_subject() {
  return election_subject(
      "leader_election",
      [](const operations& client, const std::string& id) { return leader_election(client, {.path = "/e", .id = id}); },
      4);
}

exploration_subject claim_election_subject() {
  auto subject = election_subject(
      "claim_election",
      [](const operations& client, const std::string& id) {
        return claim_election(client, {.path = "/e/c", .id = id, .epoch_path = "/epoch"});
      },
      0);  // all who wait watch the one node
  subject.trees = {"/e", "/epoch"};
  return subject;
}

}  // namespace zkr::testing
