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
  /// The holder's only_while() condition. It is empty if another client writes.
  transaction condition = {};
};

/// Reads the znode and writes at the version that it has read, so that it never erases the mark with which `zkr break` asks
/// the holder to stop. After a conflict or a lost reply, the machine starts again.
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
