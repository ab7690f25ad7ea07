#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "recipes/common/receipts.hpp"
#include "zkrecipes/recipes/settled_machine.hpp"

namespace zkr::recipes {

/// Settings for a transaction that writes a receipt (a marker znode).
struct receipt_settings {
  /// The recipe's name for errors. It must be a string literal.
  std::string_view recipe;
  std::string path;       ///< For errors.
  std::string directory;  ///< The parent of a new receipt.
  acl_list acl = {};      ///< The ACL of a new receipt.
  /// Whether the transaction checks and raises a znode's version. It then cannot be applied twice, even without a receipt.
  bool raises_version = false;
};

/// Commits a transaction that also writes a receipt, which is a marker znode. After a lost reply, the receipt shows whether
/// the transaction was applied. The derived class supplies the writes and handles a rejection.
/// recipes/shared_value/PROTOCOL.md has the state table.
class receipted_machine : public settled_machine {
 protected:
  receipted_machine(receipt_settings at, std::shared_ptr<receipts> box);

  /// Returns the operations that precede the receipt in the transaction.
  [[nodiscard]] virtual transaction writes() = 0;
  /// `results` come from commit_once(). The last one is the receipt's.
  virtual void on_applied(const committed& results) = 0;
  /// Called if the server rejects the transaction. It must end the machine or call attempt() again. `at` is the index of the
  /// failed operation. The receipt's operation comes after those of writes().
  virtual void on_refused(const error& why, std::size_t at) = 0;

  void attempt();

 private:
  void begin() final;
  void on_cancel() final {}  // Keeps waiting, because only the reply shows the receipt znode's state.
  void on_end() final;
  void on_committed(settled<committed> results);

  const receipt_settings at_;
  const std::shared_ptr<receipts> box_;
  std::size_t receipt_at_ = 0;      // the receipt's index in the transaction
  std::optional<receipt> receipt_;  // Its stat is current unless `writing_` is set.
  std::string fresh_;               // the path of the receipt to create, if there is none yet
  bool writing_ = false;
};

}  // namespace zkr::recipes
