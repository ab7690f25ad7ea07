#pragma once

#include <string>
#include <string_view>

#include "recipes/common/contenders/contender_machine.hpp"
#include "recipes/common/contenders/lock_patterns.hpp"

namespace zkr::recipes {

/// One contender of a shared mutex. It adds to contender_machine the downgrade from a write lock to a read lock.
/// PROTOCOL.md has the state table.
class shared_mutex_machine final : public contender_machine {
 public:
  using contender_machine::contender_machine;

 private:
  [[nodiscard]] std::string own_uuid() const override;
  void on_downgrade() override;
  void on_cancel() override;
  void on_grant_ended() override;
  void on_changed(settled<committed> changed);

  std::string reader_;  // during a downgrade, the path of the znode that replaces the writer's
};

}  // namespace zkr::recipes
