#pragma once

#include <string>

#include "zkrecipes/recipes/settled_machine.hpp"

namespace zkr::recipes {

/// Waits until a node is not there. PROTOCOL.md has the table that this class follows.
class barrier_machine final : public settled_machine {
 public:
  explicit barrier_machine(std::string path) : settled_machine("barrier", std::move(path)) {}

 private:
  /// By a read, whose watch is left only where there is a node. It needs the right to read the node, without which servers
  /// tell of no change either (CVE-2024-23944).
  void begin() override {
    enter("looking");
    ask(read_node{path(), true}, &barrier_machine::on_looked, &barrier_machine::begin);
  }

  void on_looked(settled<node> found) {
    if (found) return go_on("waiting");
    if (found.is(errc::no_node)) return succeed();
    fail(own_error(found.error()));
  }
};

}  // namespace zkr::recipes
