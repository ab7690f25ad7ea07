// Calls remove_tree() with its default options, for in_use_test.py. Usage: tree_remover SERVERS PATH

#include <iostream>

#include "zkrecipes/client.hpp"
#include "zkrecipes/tree.hpp"

int main(int argc, char** argv) {
  if (argc != 3) return 2;
  const auto client = zkr::client::connect({.hosts = argv[1]});
  const auto removed = client ? zkr::remove_tree(*client, argv[2]) : client.error();
  if (!removed) std::cerr << removed.error().message() << '\n';
  return removed ? 0 : 1;
}
