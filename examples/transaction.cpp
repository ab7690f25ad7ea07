// transaction HOSTS: atomically moves an amount from one znode to another, even if other clients do so concurrently.
#include <iostream>
#include <string>
#include <zkrecipes/client.hpp>

int main(int argc, char** argv) try {
  if (argc != 2) {
    std::cerr << "usage: transaction HOST:PORT[,HOST:PORT...]\n";
    return 2;
  }

  auto client = zkr::client::connect({.hosts = argv[1]}).value();
  // sample
  for (const auto* account : {"/example-anna", "/example-bert"}) {
    const auto created = client.create(account, "100");
    if (!created && created.error().code() != zkr::errc::node_exists) created.value();  // throws
  }

  for (;;) {
    const auto from = client.get("/example-anna").value();
    const auto to = client.get("/example-bert").value();

    zkr::transaction move;
    move.set("/example-anna", std::to_string(std::stoi(from.data) - 10), from.stat.version)
        .set("/example-bert", std::to_string(std::stoi(to.data) + 10), to.stat.version);
    const auto moved = client.commit(std::move(move));
    if (moved) break;
    if (moved.error().code() != zkr::errc::bad_version) moved.value();  // throws; after bad_version, read again
  }
  // end
  std::cout << "moved 10\n";
} catch (const std::exception& problem) {
  // If the connection was lost, the transaction may have been applied. unknown_outcome.cpp shows how to retry safely.
  std::cerr << problem.what() << '\n';
  return 1;
}
