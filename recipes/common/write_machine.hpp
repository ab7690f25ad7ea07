#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "recipes/common/receipted_machine.hpp"

namespace zkr::recipes {

/// What is written where, and over what.
struct write_settings {
  /// The recipe, for errors; a literal.
  std::string_view recipe;
  std::string path;
  std::string data;
  stat_t seen;        ///< The write is applied only if the node still has this version.
  acl_list acl = {};  ///< Of a receipt that has to be made.
};

struct write_progress {
  stat_t written;  ///< Of the node after the write, once it was applied.
};

/// One conditional write that finds out whether it was applied. Its receipts are children of the node.
class write_machine final : public receipted_machine {
 public:
  /// The write was applied: see write_progress::written.
  static constexpr int emit_written = 1;
  /// Somebody else has written since `seen`; nothing was applied.
  static constexpr int emit_beaten = 2;

  write_machine(write_settings settings, std::shared_ptr<receipts> box, std::shared_ptr<write_progress> progress);

 private:
  [[nodiscard]] transaction writes() override;
  void on_applied(const committed& results) override;
  void on_refused(const error& why, std::size_t at) override;

  const write_settings settings_;
  const std::shared_ptr<write_progress> progress_;
  std::size_t value_operations_ = 0;  // how many operations of the transaction write or check the value
  std::size_t value_at_ = 0;          // the one whose result has its metadata
};

}  // namespace zkr::recipes
