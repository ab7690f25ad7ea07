#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>

namespace zkr::recipes {

/// The nearest contenders that block a waiter. A process may have thousands of waiters, so this takes a single allocation.
class contenders_ahead {
 public:
  static constexpr std::size_t most = 3;

  contenders_ahead() = default;
  /// @param names From one to `most` names, starting with the predecessor's.
  explicit contenders_ahead(std::span<const std::string_view> names) {
    const auto both = names.size() > 1 ? std::string(names[0]).append("/").append(names[1]) : std::string(names[0]);
    names_ = std::make_unique<characters>(both.size() + 1);
    both.copy(names_.get(), both.size());
    if (names.size() > 2) third_ = hash_of(names[2]);
  }

  [[nodiscard]] std::string_view predecessor() const { return text().substr(0, text().find('/')); }
  [[nodiscard]] bool has_second() const { return text().find('/') != std::string::npos; }
  /// Returns the name of the contender before the predecessor, or the predecessor's name if there is no such contender.
  [[nodiscard]] std::string_view second() const { return text().substr(text().find('/') + 1); }
  /// Returns 1 for the predecessor, 2 or 3 for the two before it, and 0 for any other name.
  [[nodiscard]] int distance_to(std::string_view name) const {
    if (name == predecessor()) return 1;
    if (name == second()) return 2;
    return hash_of(name) == third_ ? 3 : 0;
  }

 private:
  using characters = char[];  // NOLINT(*-avoid-c-arrays): a std::string would take 24 bytes more

  [[nodiscard]] std::string_view text() const { return names_ ? names_.get() : ""; }
  [[nodiscard]] static std::size_t hash_of(std::string_view name) { return std::hash<std::string_view>()(name) | 1U; }

  std::unique_ptr<characters> names_;  // The two nearest names, separated by a slash.
  std::size_t third_ = 0;              // The third name's hash, or 0 if there is none. The name is only compared.
};

}  // namespace zkr::recipes
