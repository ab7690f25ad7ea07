// A program whose global object uses its client after main() has returned. It exits with 0 if that works.
#include <cstdlib>
#include <optional>

#include "zkrecipes/client.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/server.hpp"

namespace {

struct application {
  ~application() {
    if (!works("/at-exit")) std::_Exit(1);
  }
  bool works(const std::string& path) {
    return client.create(path, "").has_value() && zkr::mutex(client, {.path = path}).acquire().has_value();
  }

  std::optional<zkr::server> server;
  zkr::client client;
} global;

}  // namespace

int main() {
  global.client =
      zkr::client::connect({.hosts = global.server.emplace(zkr::server::start().value()).connect_string()}).value();
  return global.works("/in-main") ? 0 : 1;
}
