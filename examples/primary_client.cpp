// primary_client: follows the primary of examples/primary.cpp, until SIGTERM or SIGINT. It connects to ZKR_SERVERS. See
// docs/getting_started/primary.md.
#include <iostream>
#include <string>
#include <zkrecipes/recipes/leader_election.hpp>
#include <zkrecipes/service.hpp>
#include <zkrecipes/wakeup.hpp>

namespace {

// Put your own work here. A stale view keeps the last primary, which may well be the right one.
void route(const zkr::leader_change& now) {
  if (now.problem) std::cerr << now.problem->message() + '\n';
  if (now.state != zkr::freshness::fresh) return;
  std::cout << "client: the primary is " + (now.leader ? now.leader->id : "missing") + '\n' << std::flush;
}

}  // namespace

// sample
int main() {
  return zkr::run_service([](const std::stop_token& stop) -> zkr::result<void> {
    auto client = zkr::client::connect(zkr::client_options::from_env().value(), {.stop = stop}).value();
    zkr::wakeup changed;
    const auto view = zkr::leader_election(client, {.path = "/service/election"}).observe(changed);
    while (changed.wait({.stop = stop})) route(view.leader());
    return {};
  });
}
// end
