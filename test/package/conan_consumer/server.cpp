// Runs the bundled server on a free port until the process is terminated.

#include <unistd.h>

#include <iostream>
#include <zkrecipes/server.hpp>

int main() {
  const auto server = zkr::server::start();
  if (!server) {
    std::cerr << server.error().message() << '\n';
    return 1;
  }
  std::cout << "listening on " << server->connect_string() << '\n' << std::flush;
  ::pause();
}
