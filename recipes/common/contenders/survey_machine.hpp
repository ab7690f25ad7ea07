#pragma once

#include <string>
#include <vector>

#include "recipes/common/contenders/contender_listing.hpp"
#include "zkrecipes/recipes/leadership.hpp"
#include "zkrecipes/recipes/settled_machine.hpp"

namespace zkr::recipes {

/// Whether to read only the first contender, which leads or holds the lock, or all of them.
enum class survey_scope { leader, everybody };

/// Whether an election's first candidate leads, or has to wait because the election is paused for another ID.
enum class first_candidate { leads, is_held_back };

/// Judges the listing of an election. An error ends the survey.
using election_rule = result<first_candidate> (*)(const std::string& path, const contender_listing& all);

/// Returns the contender that a znode in a queue stands for.
[[nodiscard]] participant participant_of(const node& znode, std::string path, bool leads = false);

/// Lists a directory of contenders, and then reads them with pipelined requests. It writes nothing. A contender that has left
/// since the listing is omitted. If only the leader was read and it has left, the machine lists again to find its successor.
class survey_machine final : public settled_machine {
 public:
  /// @param found  Holds the contenders in queue order when the machine succeeds.
  survey_machine(std::string directory, std::vector<std::string> patterns, survey_scope scope,
                 std::shared_ptr<std::vector<participant>> found, election_rule rule = nullptr);

 private:
  void begin() override;
  void on_listed(settled<child_list> children);
  void on_read(std::size_t which, settled<node> seen);

  const std::vector<std::string> patterns_;
  const survey_scope scope_;
  const std::shared_ptr<std::vector<participant>> found_;
  const election_rule rule_;
  first_candidate first_ = first_candidate::leads;
  std::size_t unread_ = 0;
  bool is_paused_ = false;
  bool others_ = false;  // Only the leader is read, and the listing had other contenders.
};

}  // namespace zkr::recipes
