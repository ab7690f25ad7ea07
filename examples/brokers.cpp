// brokers HOSTS ID PORT SESSION_FILE: a broker that registers, follows the other brokers, and may become the controller.
// See docs/getting_started/broker.md.
// sample
#include <chrono>
#include <csignal>
#include <iostream>
#include <stop_token>
#include <string>
#include <thread>
#include <zkrecipes/idempotent.hpp>
#include <zkrecipes/recipes/broker_registry.hpp>
#include <zkrecipes/recipes/claim_election.hpp>
#include <zkrecipes/tree.hpp>

using namespace std::chrono_literals;

namespace {

void say(const std::string& line) { std::cout << line + '\n' << std::flush; }

// Call this before any other thread starts, because threads inherit the blocked signals.
std::stop_source stop_on_signal() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGINT);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  std::stop_source stopping;
  std::thread([signals, stopping]() mutable {
    int signal = 0;
    sigwait(&signals, &signal);
    stopping.request_stop();
  }).detach();
  return stopping;
}

// One term as the controller. It stores a new plan whenever the brokers have changed.
void control(const zkr::client& client, const zkr::leadership& lead, const zkr::broker_view& view) {
  std::string stored;
  while (lead.held() && !lead.at_risk().stop_requested()) {
    const zkr::broker_list now = view.brokers();  // reads memory
    std::string plan = "brokers";
    for (const zkr::broker& broker : now.brokers) plan += ' ' + std::to_string(broker.id);

    if (now.freshness == zkr::freshness::fresh && !now.problem && plan != stored) {
      zkr::transaction write;
      write.only_while(lead).set("/cluster/plan", plan);
      const auto written =
          zkr::idempotent_commit(client, std::move(write), {"/cluster"}, {.timeout = 1min, .stop = lead.lost()});
      if (!written) {
        std::cerr << written.error().message() + '\n';
        return;  // resigns, so that this write cannot overwrite a later plan
      }
      stored = plan;
      say("controller: the plan has " + plan);
    }
    std::this_thread::sleep_for(100ms);
  }
}

}  // namespace

int main(int argc, char** argv) try {
  if (argc != 5) {
    std::cerr << "usage: brokers HOST:PORT[,HOST:PORT...] ID PORT SESSION_FILE\n";
    return 2;
  }
  const std::string name = std::string("broker ") + argv[2];
  std::stop_source stopping = stop_on_signal();
  const zkr::call_options until_stopped{.stop = stopping.get_token()};

  const zkr::client_options options{
      .hosts = argv[1], .session_timeout = 40s, .close_on_crash = true, .session_file = argv[4]};
  auto client = zkr::client::connect(options, until_stopped).value();
  zkr::ensure_path(client, "/cluster/plan").value();

  // Start listening on the port before you register. The endpoint gets this host's name.
  zkr::broker_registry registry(client);
  const zkr::broker_info info{.endpoints = {{.port = std::stoi(argv[3])}}};
  auto registered = registry.register_broker(std::stoi(argv[2]), info, until_stopped).value();
  const zkr::subscription own = registered.observe([&](const zkr::registration_status& now) {
    if (now.presence == zkr::presence::present) say(name + ": registered, epoch " + std::to_string(now.czxid));
    if (now.presence == zkr::presence::ended) stopping.request_stop();
  });

  const zkr::broker_view view = registry.observe([&](const zkr::broker_change& change) {
    for (const auto& [what, broker] : change.events) {
      say(name + ": broker " + std::to_string(broker.id) + ' ' + std::string(to_string(what)));
    }
  });

  zkr::claim_election election(client, {.path = "/controller", .id = argv[2]});
  const auto term = [&](zkr::leadership& lead) {
    say(name + ": controller, fencing token " + std::to_string(lead.fencing_token()));
    control(client, lead, view);
  };
  const auto end = election.run(term, until_stopped);
  if (end.error().code() != zkr::errc::cancelled) end.value();  // throws

  const zkr::registration_status last = registered.status();
  if (last.presence == zkr::presence::ended && last.problem) throw zkr::exception(*last.problem);
} catch (const zkr::exception& problem) {
  if (problem.error().code() == zkr::errc::cancelled) return 0;  // by a signal during the startup
  std::cerr << problem.what() << '\n';
  return 1;
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}
// end
