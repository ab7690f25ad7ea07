#include "testing/exploration/work_player.hpp"

#include <algorithm>
#include <utility>

#include "testing/exploration/stage.hpp"
#include "testing/exploration/worker.hpp"

namespace zkr::testing {
namespace {

class work_player final : public stage {
 public:
  work_player(const exploration_subject& recipe, const exploration_schedule& schedule, const exploration_bounds& bounds)
      : stage(recipe, schedule, bounds), recipe_(recipe), work_(recipe.work(world_, schedule_)) {
    work_->follow(judge_.aftermath());
  }

  exploration_run play() {
    for (std::size_t i = 0; i < schedule_.contenders; ++i) add(i);
    for (std::size_t i = 0; i < schedule_.contenders; ++i) begin_again(i);
    play_steps();
    if (!failed()) calm_down();
    if (!failed()) settle();
    if (!failed()) close_all();
    return finish_run();
  }

 private:
  std::unique_ptr<participant> enter(std::size_t number) override {
    auto one = std::make_unique<worker>(schedule_, world_, record_, number);
    here_.resize(schedule_.contenders);
    here_[number] = one.get();
    return one;
  }
  void begin_again(std::size_t number) override { work_->join(here_[number]->place()); }
  void gone(std::size_t number) override { work_->left(number); }

  bool act(const step& one, participant& who) override {
    auto& whom = static_cast<worker&>(who);
    switch (one.kind) {
      case step_kind::acquire:
      case step_kind::release:
      case step_kind::write: return whom.act(*work_, one);
      case step_kind::withdraw: return whom.withdraw();
      default: return false;
    }
  }
  bool wipe() override { return work_->wiped(); }

  void look() override {
    ++run_.events;
    const bool ended = std::exchange(expirations_, world_.expirations()) != expirations_;
    for (auto* const one : here_) one->look(ended, bounds_.answer);
    work_->look();
    const auto& wrong = work_->violated();
    if (!wrong || std::exchange(has_verdict_, true) || is_excused(wrong->invariant)) return;
    judge_.broken(wrong->invariant, wrong->text);
  }

  /// A workload cannot tell through which servers its holders have renewed their leases.
  [[nodiscard]] bool is_excused(std::string_view invariant) const {
    return (invariant == "one holder" || invariant == "one owner") &&
           std::any_of(here_.begin(), here_.end(), [](const worker* one) { return one->has_excused_lease(); });
  }

  void settle() {
    const auto calm = world_.now();
    std::size_t looks = 0;
    work_->calm();
    // Allow one recovery time for all clients to reconnect, and another for their remaining work.
    if (until([&] { return looks++ % 8 == 0 && work_->settled(); }, 2 * recovery())) {
      run_.recovery = world_.now() - calm;
    } else if (!failed()) {
      no_recovery("the workload did not reach its expected state");
    }
  }

  void close_all() {
    for (std::size_t i = 0; i < here_.size(); ++i) {
      if (here_[i]->close()) work_->left(i);
    }
    clean_up(recipe_.own_nodes);
  }

  const exploration_subject& recipe_;
  const std::unique_ptr<exploration_work> work_;
  std::size_t expirations_ = 0;  ///< The number of session expiries at the previous check.
  bool has_verdict_ = false;     ///< A workload keeps only its first violation.
  std::vector<worker*> here_;
};

}  // namespace

exploration_run play_work(const exploration_subject& recipe, const exploration_schedule& schedule,
                          const exploration_bounds& bounds) {
  return work_player(recipe, schedule, bounds).play();
}

}  // namespace zkr::testing
