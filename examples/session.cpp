// session HOSTS: starts without waiting for a server, creates the chroot, and prints the states of the session.
#include <iostream>
#include <string>
#include <zkrecipes/client.hpp>

int main(int argc, char** argv) try {
  if (argc != 2) {
    std::cerr << "usage: session HOST:PORT[,HOST:PORT...][/CHROOT]\n";
    return 2;
  }

  const std::string hosts = argv[1];
  // sample
  zkr::client_options options{.hosts = hosts};
  options.start = zkr::start_mode::background;   // connect returns at once
  options.chroot = zkr::missing_chroot::create;  // each new session creates a missing chroot
  auto client = zkr::client::connect(options).value();
  // end

  // sample states
  const zkr::subscription watching = client.watch_session([](const zkr::session_info& session) {
    std::cout << "the session is " + std::string(zkr::to_string(session.state)) + '\n';
  });
  // end

  client.exists("/").value();  // waits for the session
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}
