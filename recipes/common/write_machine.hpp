#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "recipes/common/receipted_machine.hpp"

namespace zkr::recipes {

struct write_settings {
  /// The recipe's name for errors. It must be a string literal.
  std::string_view recipe;
  std::string path;
  std::string data;
  stat_t seen;        ///< The write is applied only if the node still has this version.
  acl_list acl = {};  ///< The ACL of a new receipt.
};

struct write_progress {
  stat_t written;  ///< The znode's stat after the write. It is set once the write is applied.
};

/// Writes a znode at an expected version. After a lost reply, a marker child (receipt) shows whether the write was applied.
class write_machine final : public receipted_machine {
 public:
  /// The write was applied: see write_progress::written.
  static constexpr int emit_written = 1;
  /// Another client has written since `seen`, so nothing was applied.
  static constexpr int emit_beaten = 2;

  write_machine(write_settings settings, std::shared_ptr<receipts> box, std::shared_ptr<write_progress> progress);

 private:
  [[nodiscard]] transaction writes() override;
  void on_applied(const committed& results) override;
  void on_refused(const error& why, std::size_t at) override;

  const write_settings settings_;
  const std::shared_ptr<write_progress> progress_;
  std::size_t value_operations_ = 0;  // how many operations of the transaction write or check the value
  std::size_t value_at_ = 0;          // the index of the operation whose result has the value's stat
};

}  // namespace zkr::recipes
