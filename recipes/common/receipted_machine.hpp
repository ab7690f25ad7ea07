#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "recipes/common/receipts.hpp"
#include "zkrecipes/recipes/settled_machine.hpp"

namespace zkr::recipes {

/// Where the receipts of a transaction are, and what errors say of it.
struct receipt_settings {
  /// The recipe, for errors; a literal.
  std::string_view recipe;
  std::string path;       ///< For errors.
  std::string directory;  ///< Of a receipt that has to be made.
  acl_list acl = {};      ///< Likewise.
  /// The transaction raises a version that it checks, so the servers cannot apply it twice even without the receipt.
  bool raises_version = false;
};

/// One transaction that finds out whether it was applied: a receipt is written along with it. What it writes, and what a
/// refusal means, is the derived class's. recipes/shared_value/PROTOCOL.md has the table that this class follows.
class receipted_machine : public settled_machine {
 protected:
  receipted_machine(receipt_settings at, std::shared_ptr<receipts> box);

  /// What is to be applied, in front of the receipt.
  [[nodiscard]] virtual transaction writes() = 0;
  /// `results` as commit_once() gives them: the last is the receipt's.
  virtual void on_applied(const committed& results) = 0;
  /// The server has refused it: end the machine, or attempt() again. `at`: which of writes() was refused, or their number:
  /// the receipt.
  virtual void on_refused(const error& why, std::size_t at) = 0;

  void attempt();

 private:
  void begin() final;
  void on_cancel() final {}  // the answer says what has become of the receipt
  void on_end() final;
  void on_committed(settled<committed> results);

  const receipt_settings at_;
  const std::shared_ptr<receipts> box_;
  std::size_t receipt_at_ = 0;      // of the transaction's operations
  std::optional<receipt> receipt_;  // ours, as it is unless `writing_`
  std::string fresh_;               // the path of the receipt that the transaction makes, where there is none
  bool writing_ = false;
};

}  // namespace zkr::recipes
