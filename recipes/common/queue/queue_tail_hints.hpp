#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "zkrecipes/recipes/machine.hpp"

namespace zkr::recipes {

/// Who stands last behind a turn that a client is just giving back, by directory. Whoever of this client lines up there now
/// comes right behind that one, unless somebody else was faster, and finds it without a list.
///
/// A hint: where it is wrong it costs a request, no more. All machines of a client have it together (per_client.hpp), on the
/// client's inner strand.
class line_ends {
 public:
  /// A turn is being given back: at least two wait behind it, `last` behind all others.
  void leave(const std::string& directory, contender last) { all_.insert_or_assign(directory, std::move(last)); }
  /// The node of that turn is gone: who comes now may find nobody any more.
  void left(const std::string& directory) { all_.erase(directory); }
  /// For one who lines up now; the next will stand behind this one.
  [[nodiscard]] std::optional<contender> take(const std::string& directory) {
    auto found = all_.extract(directory);
    return found ? std::optional(std::move(found.mapped())) : std::nullopt;
  }

  /// Counts a contender of this client, until part().
  void join(const std::string& directory) { ++crowds_[directory].contenders; }
  void part(const std::string& directory) {
    if (--crowds_.at(directory).contenders == 0) crowds_.erase(directory);
  }
  [[nodiscard]] std::size_t contenders(const std::string& directory) const { return crowds_.at(directory).contenders; }
  /// Records the znode that a counted contender has just created, and returns the one recorded before it.
  [[nodiscard]] std::optional<contender> exchange_newest(const std::string& directory, contender created) {
    return std::exchange(crowds_.at(directory).newest, std::move(created));
  }

 private:
  struct crowd {
    std::size_t contenders = 0;
    std::optional<contender> newest;
  };

  std::map<std::string, contender> all_;
  std::map<std::string, crowd> crowds_;
};

}  // namespace zkr::recipes
