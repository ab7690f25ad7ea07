#pragma once

#include <map>
#include <optional>
#include <string>

#include "zkrecipes/result.hpp"
#include "zkrecipes/testing/exploration.hpp"

namespace zkr::testing {

/// Writes that can be told apart, each by a name, and what their callers were told of them.
class write_book {
 public:
  /// A new one. @return its name, which no other begins with.
  std::string begin() {
    auto name = "w" + std::to_string(told_.size()) + ",";
    told_.emplace(name, std::nullopt);
    return name;
  }
  template <typename T>
  void answered(const std::string& name, const result<T>& how) {
    if (how || how.error().outcome() == outcome::not_applied) told_[name] = how.has_value();
  }
  /// What is wrong if the one of this name was applied so many times.
  [[nodiscard]] std::optional<violation> wrong(const std::string& name, std::size_t times) const {
    const auto told = told_.at(name);
    const auto is = [&](std::string_view what) { return violation{"writes as told", name + " " + std::string(what)}; };
    if (times > 1) return is("was applied more than once");
    if (times == 0 && told == true) return is("was reported as applied, but was not applied");
    if (times == 1 && told == false) return is("was applied, but was reported as not applied");
    return std::nullopt;
  }
  /// Calls `look(name)` for each.
  template <typename Look>
  void each(Look look) const {
    for (const auto& [name, told] : told_) look(name);
  }

 private:
  std::map<std::string, std::optional<bool>> told_;  ///< Whether it was applied, where that is certain.
};

}  // namespace zkr::testing
