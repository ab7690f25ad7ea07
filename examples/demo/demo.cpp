// The processes of scripts/demo: a ZooKeeper server, and the candidates of a leader election. Each runs until SIGTERM or SIGINT.
//
//   demo server                    starts the bundled server, and prints its address
//   demo leader_election HOSTS ID  leads whenever it can, and prints the events of each term for scripts/check-terms
//   demo claim_election HOSTS ID   does the same with the other election recipe
#include <unistd.h>

#include <chrono>
#include <future>
#include <iomanip>
#include <iostream>
#include <string>
#include <zkrecipes/recipes/claim_election.hpp>
#include <zkrecipes/recipes/leader_election.hpp>
#include <zkrecipes/server.hpp>
#include <zkrecipes/service.hpp>

using namespace std::chrono_literals;

namespace {

constexpr auto election_path = "/demo/leader";
constexpr auto tick_time = 200ms;  // Short times keep the demo short. A session timeout should be at least 8 ticks.
constexpr auto session_timeout = 10 * tick_time;

zkr::result<void> serve(const std::stop_token& stop) {
  const auto server = zkr::server::start({.tick_time = tick_time}).value();
  std::cout << "listening on " << server.connect_string() << std::endl;
  std::promise<void> stopped;
  const std::stop_callback on_stop(stop, [&] { stopped.set_value(); });
  stopped.get_future().wait();
  return {};
}

// One term of a leader. A real leader would do a step of its work where this one prints the renewals of its lease.
void lead(const zkr::leadership& term, const std::string& id) {
  zkr::time_point lease_end = term.valid_until();
  const auto print = [&](const char* event, zkr::time_point at, const char* reason = "") {
    std::cout << R"({"event":")" << event << R"(","path":")" << election_path << R"(","id":)" << std::quoted(id)
              << R"(,"pid":)" << getpid() << R"(,"token":)" << term.fencing_token() << R"(,"at_ns":)"
              << at.time_since_epoch().count() << R"(,"valid_until_ns":)" << lease_end.time_since_epoch().count()
              << R"(,"reason":")" << reason << "\"}" << std::endl;
  };

  const auto elected_at = zkr::boot_clock::now();
  if (!term.held()) return;
  print("granted", elected_at);
  // go_on() compares the lease with the clock, so it is right even if this process has just been paused.
  while (term.go_on(10ms)) {
    const auto new_end = term.valid_until();
    if (new_end == lease_end || !term.held()) continue;
    const char* event = new_end > lease_end ? "renewed" : "shortened";
    lease_end = new_end;
    print(event, zkr::boot_clock::now());
  }
  const bool resigns = term.held();
  const auto now = zkr::boot_clock::now();
  print("ended", now, resigns ? "resigned" : now >= lease_end ? "expired" : "lost");
}

template <typename Election>
zkr::result<void> campaign(const std::string& hosts, const std::string& id, const std::stop_token& stop) {
  // With close_on_crash, a companion process closes the session as soon as this process has died. Leave it off
  // if a program starts child processes, because they could still be working when the successor begins.
  const zkr::client_options options{.hosts = hosts, .session_timeout = session_timeout, .close_on_crash = true};
  auto client = zkr::client::connect(options, {.stop = stop}).value();
  Election election(client, {.path = election_path, .id = id});

  // run() waits for the leadership, calls the function, and resigns when it returns. It repeats this until stopped.
  return election.run([&](const zkr::leadership& term) { lead(term, id); }, {.stop = stop});
}

}  // namespace

int main(int argc, char** argv) {
  const std::string mode = argc > 1 ? argv[1] : "";
  if (argc == 2 && mode == "server") return zkr::run_service(serve);
  if (argc != 4 || (mode != "leader_election" && mode != "claim_election")) {
    std::cerr << "usage: demo server\n       demo leader_election|claim_election HOST:PORT[,HOST:PORT...] ID\n";
    return 2;
  }
  return zkr::run_service([&](const std::stop_token& stop) {
    return mode == "leader_election" ? campaign<zkr::leader_election>(argv[2], argv[3], stop)
                                     : campaign<zkr::claim_election>(argv[2], argv[3], stop);
  });
}
