// own_election HOSTS [STEPS]: an election with its own protocol and znode names, which uses the lease of zkrecipes.
#include <algorithm>
#include <chrono>
#include <future>
#include <iostream>
#include <memory>
#include <thread>
#include <zkrecipes/client.hpp>
#include <zkrecipes/node_lease.hpp>

using namespace std::chrono_literals;

namespace {

// The application's protocol, which stays as it is: the znode with the smallest name leads.
std::string wait_until_first(zkr::client& client) {
  const std::string parent = "/example-leader";
  const auto made = client.create(parent);
  if (!made && made.error().code() != zkr::errc::node_exists) throw std::runtime_error(made.error().message());
  std::string own =
      client.create(parent + "/lock_request", "", {.mode = zkr::create_mode::ephemeral_sequential}).value().path;
  while (true) {
    const auto changed = std::make_shared<std::promise<void>>();
    const auto change = changed->get_future();
    auto wake = [changed](const zkr::watch_event&) { changed->set_value(); };
    const auto names = client.children(parent, {.watch = std::move(wake)}).value().names;
    const auto position = std::find(names.begin(), names.end(), own.substr(parent.size() + 1));
    if (position == names.end()) throw std::runtime_error("the session has expired");
    if (position == std::min_element(names.begin(), names.end())) return own;
    change.wait();
  }
}

void work(std::int64_t fencing_token) {
  std::cout << "working, fencing token " << fencing_token << std::endl;
  std::this_thread::sleep_for(20ms);
}

}  // namespace

int main(int argc, char** argv) try {
  if (argc != 2 && argc != 3) {
    std::cerr << "usage: own_election HOST:PORT[,HOST:PORT...] [STEPS]\n";
    return 2;
  }
  int steps = argc == 3 ? std::stoi(argv[2]) : 3;
  const auto has_work = [&] { return steps-- > 0; };
  auto client = zkr::client::connect({.hosts = argv[1], .session_timeout = 6s}).value();

  // sample
  const std::string znode = wait_until_first(client);  // sequential
  const zkr::grant lease = zkr::lease_node(client, znode, {.remove_on_release = true}).value();
  while (lease.go_on() && has_work()) work(lease.fencing_token());
  // end
  std::cout << "stopped" << std::endl;
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}
