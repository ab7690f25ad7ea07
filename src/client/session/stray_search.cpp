#include "client/session/stray_search.hpp"

#include <utility>

#include "client/calls/classify.hpp"
#include "client/session/write_barrier_reply.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::detail {
namespace {

constexpr std::size_t stray_questions_in_flight = 64;
/// If more reads than this are needed, the search lists all ephemeral znodes of the session instead. Apache 3.5 does
/// not know that request, and closes the connection.
constexpr std::size_t few_places = 16;

bool is_passing_failure(errc code) noexcept { return is_temporary(code) || code == errc::bad_version; }

}  // namespace

void stray_search::deletion_in_doubt(std::string_view path) {
  if (of_recipes_.is_of_a_recipe(path) && owned_.may_own(path)) in_doubt_.emplace(path);
}

void stray_search::session_over() {
  stop();
  in_doubt_.clear();
}

void stray_search::stop() {
  ++number_;
  stage_ = stage::idle;
  to_ask_.clear();
  asked_ = 0;
  suspects_.clear();
}

// The search begins with a write barrier. Otherwise a lagging server could still show a znode that a request of an earlier
// connection has deleted.
void stray_search::begin() {
  stop();
  if (in_doubt_.empty() && !of_recipes_.has_forgotten() && of_recipes_.places().empty()) return;
  stage_ = stage::fencing;
  to_ask_.push_back({ephemeral_query::kind::write_barrier, "/"});
}

void stray_search::look() {
  using kind = ephemeral_query::kind;
  stage_ = stage::looking;
  for (const auto& path : in_doubt_) to_ask_.push_back({kind::exists, path});
  const auto places = of_recipes_.places();
  if (places.size() > few_places || of_recipes_.has_forgotten()) return to_ask_.push_back({kind::ephemerals, "/"});
  to_ask_.insert(to_ask_.end(), places.begin(), places.end());
}

std::optional<ephemeral_query> stray_search::next_query() {
  if (to_ask_.empty() || asked_ == stray_questions_in_flight) return std::nullopt;
  auto next = std::move(to_ask_.front());
  to_ask_.pop_front();
  ++asked_;
  return next;
}

bool stray_search::take_answer(const ephemeral_query& asked, const ephemeral_answer& found) {
  using kind = ephemeral_query::kind;
  --asked_;
  if (asked.what == kind::write_barrier ? !is_barrier_committed(found.code) : is_passing_failure(found.code)) {
    stop();
    return false;
  }
  if (asked.what == kind::write_barrier) {
    look();
  } else if (asked.what == kind::ephemerals) {
    for (const auto& path : found.names) consider(path);
    if (found.code != errc::ok) {
      for (auto& place : of_recipes_.places()) to_ask_.push_back(std::move(place));
    }
  } else if (asked.what == kind::children) {
    for (const auto& name : found.names) consider(join_path(asked.path, name));
  } else if (asked.what == kind::exists) {
    in_doubt_.erase(asked.path);
    judge(asked.path, found);
  }
  if (asked_ != 0 || !to_ask_.empty()) return true;
  stage_ = suspects_.empty() ? stage::idle : stage::deleting;
  for (const auto& path : std::exchange(suspects_, {})) to_ask_.push_back({kind::exists, path});
  return true;
}

void stray_search::consider(std::string path) {
  if (!of_recipes_.may_return(path)) return;
  // Skip a znode that the session may still use, unless a recipe may have recreated the znode since. That test needs the
  // znode's czxid, which is not known yet, so assume 0. judge() repeats the test with the real czxid.
  if (owned_.may_own(path) && !of_recipes_.is_superseded(path, 0)) return;
  to_ask_.push_back({ephemeral_query::kind::exists, std::move(path)});
}

// Decides from a read whether the znode is a leftover. Replies arrive in order, so `owned_` already includes any create
// that was sent before the read, and a new znode cannot be mistaken for a leftover.
void stray_search::judge(const std::string& path, const ephemeral_answer& found) {
  if (!found.is_ours || !of_recipes_.may_return(path)) return;
  if (owned_.may_own(path) && !of_recipes_.is_superseded(path, found.stat.czxid)) return;
  if (stage_ == stage::deleting) return to_ask_.push_back({ephemeral_query::kind::remove, path, found.stat.version});
  suspects_.insert(path);
}

}  // namespace zkr::detail
