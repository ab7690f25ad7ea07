// login: authenticates, and acquires a lock whose ACL admits only that user. Reads ZKR_SERVERS and ZKR_AUTH.
#include <chrono>
#include <iostream>
#include <zkrecipes/recipes/mutex.hpp>

using namespace std::chrono_literals;

int main(int argc, char** /*argv*/) try {
  if (argc != 1) {
    std::cerr << "usage: ZKR_SERVERS=HOST:PORT ZKR_AUTH=digest:USER:PASSWORD login\n";
    return 2;
  }

  // sample
  // Read the options from the environment: ZKR_SERVERS=zk1,zk2,zk3 ZKR_AUTH=digest:USER:PASSWORD.
  // To set the credentials in code instead, use client_options::auth = {{"digest", "USER:PASSWORD"}}.
  auto options = zkr::client_options::from_env().value();
  options.default_acl = zkr::creator_all_acl();  // only this user has any permissions on new znodes
  auto client = zkr::client::connect(options).value();
  zkr::mutex mutex(client, {.path = "/example-private/lock"});
  const zkr::held_lock lock = mutex.acquire({.timeout = 1min}).value();
  std::cout << "locked" << std::endl;
  // end
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}
