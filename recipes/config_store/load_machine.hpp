#pragma once

#include <memory>
#include <string>
#include <vector>

#include "zkrecipes/recipes/settled_machine.hpp"

namespace zkr::recipes {

/// Reads immutable znodes, retrying across sessions. PROTOCOL.md has the state table.
class load_machine final : public settled_machine {
 public:
  /// @param into Receives their data, in the order of `paths`.
  load_machine(std::vector<std::string> paths, std::shared_ptr<std::vector<std::string>> into)
      : settled_machine("config_store", {}), paths_(std::move(paths)), into_(std::move(into)) {
    into_->resize(paths_.size());
  }

 private:
  void begin() override {
    enter("reading");
    missing_ = paths_.size();
    for (std::size_t i = 0; i < paths_.size(); ++i) {
      ask(read_node{paths_[i]}, [this, i](settled<node> found) { on_read(i, found); });
    }
  }

  void on_read(std::size_t which, settled<node> found) {
    if (!found) return fail(error(found.error().code(), "config_store", paths_[which], found.error().detail()));
    into_->at(which) = found->data;
    if (--missing_ == 0) succeed();
  }

  const std::vector<std::string> paths_;
  const std::shared_ptr<std::vector<std::string>> into_;
  std::size_t missing_ = 0;
};

/// Reads a znode after a write barrier, so that the result has every earlier write.
class barrier_read_machine final : public settled_machine {
 public:
  barrier_read_machine(std::string path, std::shared_ptr<node> into)
      : settled_machine("config_store", std::move(path)), into_(std::move(into)) {}

 private:
  void begin() override {
    enter("confirming");
    fence_off();
    ask_behind(read_node{path()}, [this](settled<node> found) {
      if (!found) return fail(found.error());
      *into_ = *found;
      succeed();
    });
  }

  const std::shared_ptr<node> into_;
};

}  // namespace zkr::recipes
