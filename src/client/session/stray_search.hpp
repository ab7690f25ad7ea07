#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "client/session/ephemeral_budget.hpp"
#include "client/session/recipe_znodes.hpp"

namespace zkr::detail {

/// Finds and deletes *strays*: ephemeral znodes of the session that a recipe has created and no longer uses. They exist
/// because the servers have applied a create late, or have returned to an earlier state. A search is valid only on one
/// connection. The class does no I/O and is not synchronized. See docs/design/sessions.md.
class stray_search {
 public:
  stray_search(const ephemeral_budget& owned, const recipe_znodes& of_recipes) noexcept
      : owned_(owned), of_recipes_(of_recipes) {}

  /// Records that the reply to a deletion was lost. The next search reads the znode to find out whether it is gone.
  void deletion_in_doubt(std::string_view path);
  void session_over();

  /// Starts a search, if there is anything to look for. Answers to the questions of an earlier search must be dropped.
  void begin();
  void stop();
  /// Identifies the current search.
  [[nodiscard]] std::uint64_t number() const noexcept { return number_; }
  /// The next request to send, if any. Each must be answered by one call of take_answer(), unless the search is stopped.
  [[nodiscard]] std::optional<ephemeral_query> next_query();
  /// Returns false if the search has stopped, and should begin again later.
  [[nodiscard]] bool take_answer(const ephemeral_query& asked, const ephemeral_answer& found);
  [[nodiscard]] bool is_idle() const noexcept { return stage_ == stage::idle; }
  /// Whether the client must send no other requests. Otherwise a recipe could recreate a leftover znode between its check
  /// and its deletion, and the search would delete the new znode.
  [[nodiscard]] bool needs_silence() const noexcept { return stage_ == stage::deleting; }

 private:
  enum class stage : std::uint8_t { idle, fencing, looking, deleting };

  void look();
  void consider(std::string path);
  void judge(const std::string& path, const ephemeral_answer& found);

  const ephemeral_budget& owned_;
  const recipe_znodes& of_recipes_;
  std::set<std::string, std::less<>> in_doubt_;
  stage stage_ = stage::idle;
  std::uint64_t number_ = 0;
  std::deque<ephemeral_query> to_ask_;
  std::size_t asked_ = 0;
  std::set<std::string> suspects_;
};

}  // namespace zkr::detail
