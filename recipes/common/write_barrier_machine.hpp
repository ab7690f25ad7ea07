#pragma once

#include <string>

#include "zkrecipes/recipes/settled_machine.hpp"

namespace zkr::recipes {

/// Sends one write barrier. After it, this client's reads and watch events reflect everything committed before it.
class write_barrier_machine final : public settled_machine {
 public:
  explicit write_barrier_machine(std::string path) : settled_machine("fence", std::move(path)) {}

 private:
  void begin() override {
    enter("fencing");
    ask(fence{path()}, [this](settled<no_data> agreed) { agreed ? succeed() : fail(agreed.error()); });
  }
};

}  // namespace zkr::recipes
