#include "zkrecipes/recipes/double_barrier.hpp"

#include <set>

#include "sim/subjects/crew.hpp"
#include "sim/subjects/subjects.hpp"

namespace zkr::testing {
namespace {

const std::string directory = "/b";

struct walker {
  walker(const work_place& where, int members)
      : at(where), round(at.client, {.path = directory, .member_count = members, .id = std::to_string(at.number)}) {}

  work_place at;
  double_barrier round;
  barrier_member place = {};  ///< Where it is inside.
  std::int64_t czxid = 0;     ///< Of its node.
  bool inside = false;
  bool busy = false;
  bool had_a_round = false;  ///< At last.
};

/// Everybody enters and leaves, again and again. What is in the directory says who is in.
class double_barrier_work final : public exploration_work {
 public:
  double_barrier_work(const simulation& world, const exploration_schedule& in)
      : world_(world), members_(static_cast<int>(in.contenders)) {}

  void join(const work_place& at) override { enter(all_.join(at, members_), {}); }

  bool act(std::size_t who, const step& what, const call_options& wait) override {
    auto& one = all_[who];
    if (one.busy) return false;
    if (!one.inside) {
      enter(one, wait);
    } else if (what.kind == step_kind::release) {
      one.inside = false;
      one.place = {};
    } else {
      leave(one, wait);
    }
    return true;
  }

  /// A round goes on from when enough are in until all of those have gone.
  void look() override {
    const auto now = world_.find(directory);
    if (!now || now->stat == changed_) return;
    changed_ = now->stat;
    auto there = world_.nodes(directory + "/");
    there.erase(std::remove(there.begin(), there.end(), directory + "/ready"), there.end());
    // Those that went while others came, in one event, were in together for a moment.
    std::set<std::string> together(there.begin(), there.end());
    together.insert(in_.begin(), in_.end());
    const bool goes_on = std::any_of(in_.begin(), in_.end(), [&](const auto& one) { return round_.contains(one); });
    if (goes_on) last_round_ = world_.now();
    if (together.size() >= static_cast<std::size_t>(members_)) {
      round_ = std::move(together);
      last_round_ = world_.now();
    }
    in_ = std::move(there);
  }

  void calm() override {
    for (auto* const one : all_) one->had_a_round = false;
  }

  /// Until each has had a round, all go on: one needs the others.
  bool settled() override {
    const bool enough = all_.all([](const walker& one) { return one.had_a_round; });
    for (auto* const one : all_) {
      if (one->busy) continue;
      if (one->inside) {
        leave(*one, {});
      } else if (!enough) {
        enter(*one, {.stop = stop_.get_token()});
      }
    }
    if (enough) stop_.request_stop();
    return enough && in_.empty() && all_.all([](const walker& one) { return !one.busy && !one.inside; });
  }

 private:
  void enter(walker& one, const call_options& wait) {
    one.busy = true;
    auto done = one.at.call<barrier_member>("enter", [this, &one, began = world_.now()](result<barrier_member> in) {
      one.busy = false;
      if (!in) return failed(in.error());
      look();
      const bool goes_on = std::any_of(in_.begin(), in_.end(), [&](const auto& it) { return round_.contains(it); });
      if (!goes_on && last_round_ < began)
        broken("begin together", "a member started before enough members had entered the barrier");
      one.place = *std::move(in);
      one.inside = true;
      const auto own = world_.find(one.place.path());
      one.czxid = own ? own->stat.czxid : 0;
    });
    one.round.async_enter(std::move(done), wait);
  }

  void leave(walker& one, call_options wait) {
    // Who has replaced a member may wait for one that waits for the next round (barrier_member::leave()).
    if (!wait.timeout) wait.timeout = std::chrono::seconds(2);
    one.busy = true;
    one.inside = false;
    auto done = one.at.call<void>("leave", [this, &one](const result<void>& left) {
      one.busy = false;
      if (!left) return failed(left.error(), {errc::ownership_lost});
      one.had_a_round = true;
      // Of those who came after it its server may not know yet.
      for (const auto* const other : all_) {
        if (other->inside && other->czxid < one.czxid && world_.find(other->place.path())) {
          broken("end together", "a member finished leaving while an earlier member was still inside the barrier");
        }
      }
    });
    one.place.async_leave(std::move(done), std::move(wait));
  }

  const simulation& world_;
  const int members_;
  crew<walker> all_;
  stat_t changed_;               ///< The directory, at the last look.
  std::vector<std::string> in_;  ///< Whose nodes are there.
  std::set<std::string> round_;  ///< Whose were, when enough were in.
  time_point last_round_{};      ///< When one of those was last there.
  std::stop_source stop_;
};

}  // namespace

exploration_subject double_barrier_subject() {
  return {.name = "double_barrier",
          .work = begin_work<double_barrier_work>,
          .rare_events = common_events(),
          .trees = {directory}};
}

}  // namespace zkr::testing
