// unknown_outcome HOSTS: places an order, and does so only once even if the server's reply is lost.
#include <iostream>
#include <string>
#include <utility>
#include <zkrecipes/client.hpp>
#include <zkrecipes/idempotent.hpp>

namespace {

// sample
enum class verdict { applied, not_applied, unknown };

verdict place_order(const zkr::client& client, const std::string& order_path) {
  zkr::transaction order;
  order.create(order_path, "3 apples");
  const auto placed = zkr::idempotent_commit(client, std::move(order));  // retries after a lost reply
  if (placed) return verdict::applied;
  // The outcome stays unknown if the session or the call ends first.
  return placed.error().outcome() == zkr::outcome::unknown ? verdict::unknown : verdict::not_applied;
}
// end

}  // namespace

int main(int argc, char** argv) try {
  if (argc != 2) {
    std::cerr << "usage: unknown_outcome HOST:PORT[,HOST:PORT...]\n";
    return 2;
  }

  auto client = zkr::client::connect({.hosts = argv[1]}).value();
  // This program places one order per session, so the session ID makes its name unique.
  const std::string order_path = "/example-order-" + std::to_string(client.session().id);
  switch (place_order(client, order_path)) {
    case verdict::applied: std::cout << "the order was placed\n"; return 0;
    case verdict::not_applied: std::cerr << "the order was not placed; it is safe to try again\n"; return 1;
    case verdict::unknown: break;
  }
  std::cerr << "the order may have been placed; its znode is " << order_path << '\n';
  return 1;
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}
