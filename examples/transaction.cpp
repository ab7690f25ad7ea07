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
  for (const auto* account : {"/example-anna", "/example-bert"}) {
    const auto created = client.create(account, "100");
    if (!created && created.error().code() != zkr::errc::node_exists) {
      std::cerr << created.error().message() << '\n';
      return 1;
    }
  }

  for (;;) {
    // sample
    const auto from = client.get("/example-anna").value();
    const auto to = client.get("/example-bert").value();

    zkr::transaction move;
    move.set("/example-anna", std::to_string(std::stoi(from.data) - 10), from.stat.version)
        .set("/example-bert", std::to_string(std::stoi(to.data) + 10), to.stat.version);
    const auto moved = client.commit(std::move(move));
    // end

    if (moved) {
      std::cout << "moved 10\n";
      return 0;
    }
    // Another client wrote first, so nothing was changed. Read again.
    if (moved.error().code() == zkr::errc::bad_version) continue;

    // If the connection was lost, error::outcome() is unknown and the transaction may have been applied. Do not simply
    // start over in that case; unknown_outcome.cpp shows how to retry safely.
    std::cerr << moved.error().message() << '\n';
    return 1;
  }
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}
