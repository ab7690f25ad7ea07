// primary HOSTS NAME: one replica of a service that has a single primary. See docs/getting_started/primary.md.
// sample
#include <chrono>
#include <csignal>
#include <iostream>
#include <stop_token>
#include <string>
#include <thread>
#include <zkrecipes/recipes/leader_election.hpp>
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

// One term as the primary. Put your own work here, in short steps.
void serve(zkr::client& client, const zkr::leadership& lead, const std::string& name) {
  say(name + ": primary, fencing token " + std::to_string(lead.fencing_token()));
  while (lead.held() && !lead.at_risk().stop_requested()) {
    zkr::transaction write;
    write.only_while(lead).set("/service/state", "written by " + name);
    const auto written = client.commit(std::move(write), {.stop = lead.lost()});
    if (!written && lead.held()) std::cerr << written.error().message() + '\n';
    std::this_thread::sleep_for(200ms);
  }
  say(name + ": no longer primary");
}

}  // namespace

int main(int argc, char** argv) try {
  if (argc != 3) {
    std::cerr << "usage: primary HOST:PORT[,HOST:PORT...] NAME\n";
    return 2;
  }
  const std::string name = argv[2];
  const std::stop_source stopping = stop_on_signal();
  const zkr::call_options until_stopped{.stop = stopping.get_token()};

  const zkr::client_options options{.hosts = argv[1], .session_timeout = 40s, .close_on_crash = true};
  auto client = zkr::client::connect(options, until_stopped).value();
  zkr::ensure_path(client, "/service/state").value();
  zkr::leader_election election(client, {.path = "/service/election", .id = name});

  // The handler runs on a library thread, and must not block.
  const zkr::subscription following = election.observe([&](const zkr::leader_change& now) {
    if (now.leader && now.state == zkr::freshness::fresh) say(name + ": requests go to " + now.leader->id);
  });

  const auto term = [&](zkr::leadership& lead) { serve(client, lead, name); };
  election.run(term, until_stopped).value();  // always ends with an error, which is thrown
} catch (const zkr::exception& problem) {
  if (problem.error().code() == zkr::errc::cancelled) return 0;  // by a signal
  std::cerr << problem.what() << '\n';
  return 1;
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}
// end
