// controller HOSTS ID: a broker that also campaigns to be the controller, as in Kafka, until SIGTERM or SIGINT.
#include <unistd.h>

#include <chrono>
#include <csignal>
#include <iostream>
#include <string>
#include <thread>
#include <zkrecipes/recipes/broker_registry.hpp>
#include <zkrecipes/recipes/claim_election.hpp>
#include <zkrecipes/timer.hpp>

using namespace std::chrono_literals;

namespace {

// sample
// One term as the controller.
void control(zkr::client& client, zkr::broker_registry& registry, const zkr::leadership& term) {
  std::cout << "controller, epoch " << term.epoch() << std::endl;
  {
    // A real controller sends requests here. A broker rejects those with a lower controller epoch than it has seen.
    const zkr::broker_view view = registry.observe([epoch = term.epoch()](const zkr::broker_change& change) {
      for (const auto& [what, broker] : change.events) {
        std::cout << "epoch " << epoch << ": broker " << broker.id << ' ' << to_string(what) << std::endl;
      }
    });
    while (zkr::timer(client).wait_for(1h, {.stop = term.at_risk()})) continue;
  }
  // After a request to stop, remaining() is the time for finishing the requests in flight. Otherwise abort them.
  const bool drains = term.held() && term.cause() == zkr::grant_cause::signal;
  std::cout << (drains ? "draining: " : "aborting: ") << to_string(term.cause()) << std::endl;
}
// end

}  // namespace

int main(int argc, char** argv) try {
  if (argc != 3) {
    std::cerr << "usage: controller HOST:PORT[,HOST:PORT...] ID\n";
    return 2;
  }

  // Block the signals before any thread starts, so that only sigwait() receives them.
  sigset_t signals;
  sigemptyset(&signals);
  for (const int one : {SIGTERM, SIGINT}) sigaddset(&signals, one);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);

  const int id = std::stoi(argv[2]);
  auto client = zkr::client::connect({.hosts = argv[1]}).value();
  zkr::broker_registry registry(client);
  const zkr::broker_info info{.endpoints = {{.listener = "PLAINTEXT", .host = "10.0.0.7", .port = 9092}}};
  const zkr::registration registered = registry.register_broker(id, info).value();

  const auto document = R"({"version":1,"brokerid":)" + std::to_string(id) + R"(,"timestamp":"0"})";
  zkr::claim_election election(client, {.path = "/controller", .id = document});
  zkr::result<void> ended;
  std::jthread candidate([&](const std::stop_token& stop) {
    ended = election.run([&](zkr::leadership& term) { control(client, registry, term); }, {.stop = stop});
    if (!stop.stop_requested()) kill(getpid(), SIGTERM);
  });

  int signal = 0;
  sigwait(&signals, &signal);  // A real broker serves its clients here.
  candidate.request_stop();
  candidate.join();
  if (!ended && ended.error().code() != zkr::errc::cancelled) ended.value();
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}
