#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "zkrecipes/recipes/settled_machine.hpp"

namespace zkr::recipes {

/// What Curator's Revoker writes into the node of a contender that is asked to give up the lock.
inline constexpr std::string_view revocation_message = "__REVOKE__";

/// Writes that message into one contender's node, at the version that it has just read, unless it stands there. Who wrote it
/// does not matter: whenever a write leaves something open, it reads again.
class revocation_machine final : public settled_machine {
 public:
  /// @param czxid  of the contender's node.
  revocation_machine(std::string path, std::int64_t czxid)
      : settled_machine("request_revocation", std::move(path)), czxid_(czxid) {}

 private:
  void begin() override;
  void on_read(settled<node> seen);
  void on_written(settled<stat_t> written);
  void refused(const error& why);

  const std::int64_t czxid_;
  int unanswered_writes_ = 0;
};

}  // namespace zkr::recipes
