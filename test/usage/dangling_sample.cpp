// dangling_sample HOSTS: a loop over a temporary snapshot. samples_test.py must find that it reads freed memory.
#include <iostream>
#include <zkrecipes/recipes/config_store.hpp>

int main(int /*argc*/, char** argv) {
  auto client = zkr::client::connect({.hosts = argv[1]}).value();
  zkr::config_store(client, {.path = "/example-settings"}).replace({{"colour", "green"}, {"limit", "10"}}).value();
  zkr::config_store reading(client, {.path = "/example-settings"});
  reading.start().value();
  // NOLINTNEXTLINE(readability-redundant-smartptr-get): get() lets this deliberate mistake compile
  for (const auto& [key, value] : *reading.snapshot().get()->content) std::cout << key << '=' << value << '\n';
}
