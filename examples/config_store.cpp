// config_store HOSTS: publishes a configuration, rolls a change back, and reads the result.
#include <iostream>
#include <zkrecipes/recipes/config_store.hpp>

int main(int argc, char** argv) try {
  if (argc != 2) {
    std::cerr << "usage: config_store HOST:PORT[,HOST:PORT...]\n";
    return 2;
  }

  auto client = zkr::client::connect({.hosts = argv[1]}).value();
  // sample
  zkr::config_store store(client, {.path = "/example-settings"});
  const auto first = store.replace({{"colour", "green"}, {"limit", "10"}}).value().generation;
  store.publish({{"limit", "20"}}, first).value();  // fails unless `first` is still current
  store.rollback(first).value();
  // end

  zkr::config_store reading(client, {.path = "/example-settings"});
  reading.start().value();
  const auto snapshot = reading.snapshot();  // keeps the content alive during the loop
  for (const auto& [key, value] : *snapshot->content) std::cout << key << '=' << value << '\n';
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}
