#include "zkrecipes/recipes/barrier.hpp"

#include "sim/subjects/crew.hpp"
#include "sim/subjects/subjects.hpp"

namespace zkr::testing {
namespace {

struct waiter {
  explicit waiter(const work_place& place) : at(place) {}

  work_place at;
  barrier gate{at.client, {.path = "/gate"}};
  std::optional<time_point> set = std::nullopt;  ///< When it began to set the barrier that it waits behind next.
  bool busy = false;
  bool lifts = false;
  time_point lifted = {};  ///< When its last lift ended.
  bool passed = false;
};

/// Everybody sets the barrier and waits behind it, and now and then somebody lifts it. Who has set it himself knows that it is
/// there: he passes only after somebody has lifted it.
class barrier_work final : public exploration_work {
 public:
  barrier_work(const simulation& world, const exploration_schedule& /*in*/) : world_(world) {}

  void join(const work_place& at) override { go_on(all_.join(at), {}); }
  void left(std::size_t who) override {
    lifted_ = std::max({lifted_, all_[who].lifted, all_[who].lifts ? world_.now() : time_point()});
  }

  bool act(std::size_t who, const step& what, const call_options& wait) override {
    auto& one = all_[who];
    if (what.kind == step_kind::release ? one.lifts : one.busy) return false;
    if (what.kind == step_kind::release) {
      lift(one, wait);
    } else {
      go_on(one, wait);
    }
    return true;
  }

  void calm() override {
    for (auto* const one : all_) one->passed = false;
  }

  bool settled() override {
    for (auto* const one : all_) {
      if (!one->busy && !one->passed) go_on(*one, {});
      if (!one->lifts && one->busy && one->set) lift(*one, {});
    }
    return all_.all([](const waiter& one) { return one.passed && !one.busy && !one.lifts; });
  }

 private:
  void go_on(waiter& one, const call_options& wait) {
    one.busy = true;
    one.passed = false;
    if (one.set) return pass(one, wait);
    const auto began = world_.now();
    auto done = one.at.call<void>("set", [this, &one, began](const result<void>& how) {
      one.busy = false;
      if (!how) return failed(how.error(), {errc::connection_loss, errc::session_moved});
      one.set = began;
    });
    one.gate.async_set(std::move(done), wait);
  }

  void pass(waiter& one, const call_options& wait) {
    auto done = one.at.call<void>("wait", [this, &one](const result<void>& how) {
      one.busy = false;
      if (!how) return failed(how.error());
      one.passed = true;
      const auto since = *std::exchange(one.set, std::nullopt);
      const bool lifted =
          std::any_of(all_.begin(), all_.end(), [&](auto* each) { return each->lifts || each->lifted >= since; });
      if (!lifted && std::max(lifted_, *last_success_) < since)
        broken("nobody passes early", "a client passed a barrier that had not been lifted");
    });
    one.gate.async_wait(std::move(done), wait);
  }

  void lift(waiter& one, const call_options& wait) {
    one.lifts = true;
    auto done = one.at.call<void>("lift", [this, &one](const result<void>& how) {
      one.lifts = false;
      one.lifted = world_.now();
      if (!how) failed(how.error(), {errc::connection_loss, errc::session_moved});
    });
    // A client that is being closed finishes its lift, so that call can end after its participant has left.
    one.gate.async_lift(
        [done = std::move(done), &world = world_, ended = last_success_](const result<void>& how) mutable {
          if (how) *ended = world.now();
          done(how);
        },
        wait);
  }

  const simulation& world_;
  crew<waiter> all_;
  time_point lifted_{};  ///< By those who have left, at the latest.
  const std::shared_ptr<time_point> last_success_ = std::make_shared<time_point>();  ///< Of any lift.
};

}  // namespace

exploration_subject barrier_subject() {
  return {.name = "barrier",
          .own_nodes = {"/gate/", "/_guard_"},
          .work = begin_work<barrier_work>,
          .rare_events = common_events(),
          .trees = {"/gate"}};
}

}  // namespace zkr::testing
