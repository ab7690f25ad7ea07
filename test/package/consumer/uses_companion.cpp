#include <iostream>
#include <zkrecipes/client.hpp>

// connect() finds and starts the companion before it looks for a server.
int main() {
  const auto connected =
      zkr::client::connect({.hosts = "127.0.0.1:1", .start = zkr::start_mode::background, .close_on_crash = true});
  if (!connected) std::cerr << connected.error().message() << '\n';
  return connected ? 0 : 1;
}
