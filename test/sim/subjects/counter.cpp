#include "zkrecipes/recipes/counter.hpp"

#include <set>

#include "sim/subjects/crew.hpp"
#include "sim/subjects/subjects.hpp"

namespace zkr::testing {
namespace {

constexpr std::int64_t block = 3;

/// Who counts, and takes ids: one addition and one block at a time.
struct counting {
  explicit counting(const work_place& place) : at(place) {}

  work_place at;
  counter sum{at.client, {.path = "/c/sum", .format = counter_format::text}};
  counter ids{at.client, {.path = "/c/ids", .format = counter_format::text}};
  bool adds = false;
  bool takes = false;
  bool added_at_last = false;
};

class counter_work final : public exploration_work {
 public:
  counter_work(const simulation& world, const exploration_schedule&) : world_(world) {}

  void join(const work_place& at) override { add(all_.join(at), {}); }

  bool act(std::size_t who, const step& what, const call_options& wait) override {
    auto& one = all_[who];
    if (what.kind == step_kind::write ? one.adds : one.takes) return false;
    if (what.kind == step_kind::write) {
      add(one, wait);
    } else {
      take(one, wait);
    }
    return true;
  }

  void calm() override {
    for (auto* const one : all_) one->added_at_last = false;
  }

  bool settled() override {
    for (auto* const one : all_) {
      if (!one->adds && !one->added_at_last) add(*one, {});
    }
    if (!all_.all([](const counting& one) { return one.added_at_last && !one.adds && !one.takes; })) return false;
    const auto sum = number_at(world_, "/c/sum");
    const auto most = begun_ - refused_;
    if (sum < static_cast<std::int64_t>(sums_.size()) || sum > most) {
      broken("counted once", "the sum is " + std::to_string(sum) + ", after " + std::to_string(sums_.size()) +
                                 " confirmed additions; the largest possible sum is " + std::to_string(most));
    }
    return true;
  }

 private:
  void add(counting& one, const call_options& wait) {
    one.adds = true;
    ++begun_;
    one.sum.async_add(1,
                      one.at.call<std::int64_t>("addition",
                                                [this, &one](const result<std::int64_t>& sum) {
                                                  one.adds = false;
                                                  one.added_at_last = sum.has_value();
                                                  if (sum && !sums_.insert(*sum).second)
                                                    broken("counted once",
                                                           "two additions both returned " + std::to_string(*sum));
                                                  if (!sum) failed(sum.error());
                                                  if (!sum && sum.error().outcome() == outcome::not_applied) ++refused_;
                                                }),
                      wait);
  }

  void take(counting& one, const call_options& wait) {
    one.takes = true;
    one.ids.async_allocate(block,
                           one.at.call<id_block>("allocation",
                                                 [this, &one](const result<id_block>& ids) {
                                                   one.takes = false;
                                                   if (!ids) return failed(ids.error());
                                                   for (auto id = ids->first; id < ids->first + ids->count; ++id) {
                                                     if (!given_.insert(id).second)
                                                       broken("no id twice",
                                                              "id " + std::to_string(id) + " was issued twice");
                                                   }
                                                 }),
                           wait);
  }

  const simulation& world_;
  crew<counting> all_;
  std::int64_t begun_ = 0;
  std::int64_t refused_ = 0;      ///< Additions that were not applied for certain.
  std::set<std::int64_t> sums_;   ///< What those gave that are certain.
  std::set<std::int64_t> given_;  ///< Ids.
};

}  // namespace

exploration_subject counter_subject() {
  return {.name = "counter",
          .own_nodes = {"/c/sum/", "/c/ids/"},
          .work = begin_work<counter_work>,
          .rare_events = common_events(),
          .trees = {"/c"}};
}

}  // namespace zkr::testing
