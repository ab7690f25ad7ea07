#pragma once

#include <memory>
#include <optional>
#include <string>

#include "recipes/common/receipted_machine.hpp"

namespace zkr::recipes {

/// What is announced, and where.
struct publication_settings {
  std::string path;      ///< The directory of the notifications.
  std::string prefix;    ///< Of their names.
  std::string receipts;  ///< The directory of receipts.
  std::string data;      ///< The notification's.
  transaction update = {};
  acl_list acl = {};
  acl_list parent_acl = {};
};

/// One change with its notification, applied once. PROTOCOL.md has the rows that it adds to the table of receipts.
class publication_machine final : public receipted_machine {
 public:
  /// Applied; `number` is the transaction's zxid.
  static constexpr int emit_published = 1;

  publication_machine(publication_settings settings, std::shared_ptr<receipts> box);

 private:
  [[nodiscard]] transaction writes() override;
  void on_applied(const committed& results) override;
  void on_refused(const error& why, std::size_t at) override;

  const publication_settings settings_;
  bool made_ = false;  // the directories were asked for
};

}  // namespace zkr::recipes
