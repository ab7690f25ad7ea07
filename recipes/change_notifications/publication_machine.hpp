#pragma once

#include <memory>
#include <optional>
#include <string>

#include "recipes/common/receipted_machine.hpp"

namespace zkr::recipes {

struct publication_settings {
  std::string path;      ///< The directory of the notifications.
  std::string prefix;    ///< The prefix of the notifications' names.
  std::string receipts;  ///< The directory of marker znodes, which show whether a write was applied.
  std::string data;      ///< The notification's data.
  transaction update = {};
  acl_list acl = {};
  acl_list parent_acl = {};
};

/// Applies a change and creates its notification, exactly once. PROTOCOL.md has the rows that it adds to the state
/// table of receipted_machine.
class publication_machine final : public receipted_machine {
 public:
  /// The transaction was applied. `number` is its zxid.
  static constexpr int emit_published = 1;

  publication_machine(publication_settings settings, std::shared_ptr<receipts> box);

 private:
  [[nodiscard]] transaction writes() override;
  void on_applied(const committed& results) override;
  void on_refused(const error& why, std::size_t at) override;

  const publication_settings settings_;
  bool made_ = false;  // the creation of the directories has been requested
};

}  // namespace zkr::recipes
