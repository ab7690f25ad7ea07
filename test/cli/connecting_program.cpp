// An application for secrets_test.py and variables_test.py. Usage: connecting_program [GOOD_SERVERS]
//
// Without an argument, it connects with client_options::from_env(), and prints its identities or the error.
// With one, it tries the string in ZKR_SERVERS in every way to connect, and prints each result and the client's log.

#include <chrono>
#include <cstdlib>
#include <future>
#include <iostream>
#include <memory>
#include <string>
#include <vector>

#include "zkrecipes/client.hpp"
#include "zkrecipes/stderr_observer.hpp"

namespace {

using namespace std::chrono_literals;

template <typename Value>
bool report(const char* way, const zkr::result<Value>& outcome) {
  std::cout << way << ": " << (outcome ? "ok" : outcome.error().message()) << std::endl;
  return outcome.has_value();
}

void connect_in_every_way(zkr::client_options options) {
  options.observer = std::make_shared<zkr::stderr_observer>(zkr::log_level::debug);
  options.operation_timeout = 10s;
  report("validate", options.validate());
  report("connect", zkr::client::connect(options));

  const auto promise = std::make_shared<std::promise<zkr::result<zkr::client>>>();
  zkr::client::async_connect(options,
                             [promise](zkr::result<zkr::client> made) { promise->set_value(std::move(made)); });
  report("async_connect", promise->get_future().get());

  options.start = zkr::start_mode::background;
  if (auto client = zkr::client::connect(options); report("background", client)) report("exists", client->exists("/"));
}

int try_string(const std::string& text, const std::string& good_servers) {
  connect_in_every_way({.hosts = text});
  if (const auto options = zkr::client_options::from_uri(text); report("from_uri", options))
    connect_in_every_way(*options);
  if (const auto options = zkr::client_options::from_env(); report("from_env", options)) connect_in_every_way(*options);
  auto client = zkr::client::connect({.hosts = good_servers});
  if (!report("connect to the good servers", client)) return 1;
  report("set_servers", client->set_servers(text));
  return 0;
}

int connect_from_environment() {
  const auto options = zkr::client_options::from_env();
  if (!report("from_env", options)) return 1;
  auto client = zkr::client::connect(*options);
  if (!report("connect", client)) return 1;
  std::cout << "session timeout: " << client->session().timeout / 1s << "s\n";
  for (const auto& one : client->who_am_i().value_or(std::vector<zkr::identity>()))
    std::cout << "identity: " << one.scheme << ':' << one.name << '\n';
  return 0;
}

}  // namespace

int main(int argc, char** argv) {
  const char* const text = std::getenv("ZKR_SERVERS");
  if (text == nullptr) return 2;
  return argc > 1 ? try_string(text, argv[1]) : connect_from_environment();
}
