#pragma once

#include <string>

#include "zkrecipes/recipes/settled_machine.hpp"

namespace zkr::recipes {

/// Waits until a znode does not exist. PROTOCOL.md has the state table.
class barrier_machine final : public settled_machine {
 public:
  explicit barrier_machine(std::string path) : settled_machine("barrier", std::move(path)) {}

 private:
  /// Reads the barrier's znode after a write barrier, so that even a lagging server shows every set() that has succeeded.
  ///
  /// Unlike `exists`, a read sets no watch on a missing znode. A read needs the READ permission, but so do watch events
  /// (CVE-2024-23944).
  void begin() override {
    enter("looking");
    fence_off();
    ask_behind(read_node{path(), true}, &barrier_machine::on_looked, &barrier_machine::look_again);
  }

  void look_again() {
    enter("looking");
    ask(read_node{path(), true}, &barrier_machine::on_looked, &barrier_machine::look_again);
  }

  void on_looked(settled<node> found) {
    if (found) return go_on("waiting");
    if (found.is(errc::no_node)) return succeed();
    fail(own_error(found.error()));
  }
};

}  // namespace zkr::recipes
