// A plugin that leads once, and destroys its client while handlers are pending.
#include "zkrecipes/client.hpp"
#include "zkrecipes/recipes/leader_election.hpp"

extern "C" bool lead_once(const char* hosts) {
  constexpr int reads = 20;
  int completed = 0;
  bool has_led = false;
  {
    auto client = zkr::client::connect({.hosts = hosts}).value();
    const auto lead = zkr::leader_election(client, {.path = "/plugin"}).campaign().value();
    has_led = lead.held();
    for (int i = 0; i < reads; ++i) client.async_get("/", [&](const zkr::result<zkr::node>&) { ++completed; });
  }
  return has_led && completed == reads;
}
