// primary HOSTS NAME SESSION_FILE: one replica of a service with one primary. See docs/getting_started/primary.md.
// sample
#include <chrono>
#include <iostream>
#include <stdexcept>
#include <string>
#include <zkrecipes/recipes/leader_election.hpp>
#include <zkrecipes/service.hpp>
#include <zkrecipes/tree.hpp>

using namespace std::chrono_literals;

namespace {

void say(const std::string& line) { std::cout << line + '\n' << std::flush; }

// Put your own work here.
void step(zkr::client& client, const zkr::leadership& lead, const std::string& name) {
  zkr::transaction write;
  write.only_while(lead).set("/service/state", "written by " + name);
  const auto written = client.commit(std::move(write), {.stop = lead.lost()});
  if (!written) std::cerr << written.error().message() + '\n';
}

}  // namespace

int main(int argc, char** argv) {
  return zkr::run_service([&](const std::stop_token& stop) {
    if (argc != 4) throw std::invalid_argument("usage: primary HOST:PORT[,HOST:PORT...] NAME SESSION_FILE");
    const zkr::client_options options{.hosts = argv[1], .close_on_crash = true, .session_file = argv[3]};
    auto client = zkr::client::connect(options, {.stop = stop}).value();
    zkr::ensure_path(client, "/service/state", {}, {.stop = stop}).value();  // for step()
    zkr::leader_election election(client, {.path = "/service/election", .id = argv[2]});
    const auto term = [&](zkr::leadership& lead) {
      say(argv[2] + (": primary, fencing token " + std::to_string(lead.fencing_token())));
      do {
        step(client, lead, argv[2]);
      } while (lead.go_on(200ms));
    };
    return election.run(term, {.stop = stop});
  });
}
// end
