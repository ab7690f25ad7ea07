#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "zkrecipes/recipes/settled_machine.hpp"

namespace zkr::recipes {

/// A new payload for a contender's znode (see contender_data.hpp).
struct contender_write {
  std::string_view operation;  ///< The name for errors; a literal.
  std::string path;
  std::int64_t czxid = 0;
  std::string payload;
  /// The lock holder's only_while() condition. It is empty if the writer is not the holder.
  transaction condition = {};
};

/// Replaces the payload of a contender's znode. `zkr break` may put a mark into the same data, to ask the holder to stop. To
/// preserve that mark, the machine reads the znode and makes its write conditional on the version read. After a conflict or
/// a lost reply, the machine starts again.
class contender_write_machine final : public settled_machine {
 public:
  explicit contender_write_machine(contender_write what)
      : settled_machine(what.operation, what.path), what_(std::move(what)) {}

 private:
  void begin() override;
  void on_session_over() override;
  void on_read(settled<node> seen);
  void on_written(settled<reply_value> written);
  void refused(const error& why);
  [[nodiscard]] bool is_by_holder() const noexcept { return !what_.condition.operations().empty(); }

  const contender_write what_;
  int unanswered_writes_ = 0;
};

}  // namespace zkr::recipes
