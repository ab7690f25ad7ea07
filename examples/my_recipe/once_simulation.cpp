// once_simulation [SEEDS]: checks, under random faults, that no two processes get the same job.
#include <cstdlib>
#include <iostream>
#include <map>
#include <set>
#include <zkrecipes/testing/exploration_work.hpp>

#include "my_recipe/once.hpp"

namespace {

using namespace zkr::testing;

/// Each process asks for one job after another. No job may be given to two processes.
class once_work final : public exploration_work {
 public:
  explicit once_work(const simulation& world) : world_(world) {}

  void join(const work_place& at) override { all_[at.number] = {.at = at}; }

  bool act(std::size_t who, const step& /*what*/, const zkr::call_options& wait) override {
    auto& one = all_[who];
    const auto name = "/job-" + std::to_string(asked_[who]++);
    auto& wanted = jobs_[name];
    one.jobs.insert(&wanted);
    auto done = one.at.call<bool>("take", [this, &wanted, name](const zkr::result<bool>& mine) {
      if (!mine.has_value()) return failed(mine.error());
      if (*mine && std::exchange(wanted.taken, true)) broken("one owner per job", "two processes got " + name);
    });
    my::once(one.at.client, name).async_take(std::move(done), wait);
    return true;
  }

  void left(std::size_t who) override {
    for (auto* const each : all_[who].jobs) each->maybe_lost = true;  // the process may have taken them
  }

  bool settled() override {
    for (const auto& [name, each] : jobs_) {
      if (each.taken && !world_.find(name)) broken("taken jobs stay taken", name + " has lost its marker");
      if (!each.taken && !each.maybe_lost && world_.find(name)) return false;  // an abandoned marker blocks the job
    }
    return true;
  }

 private:
  struct job {
    bool taken = false;
    bool maybe_lost = false;
  };
  struct worker {
    work_place at = {};
    std::set<job*> jobs = {};
  };
  const simulation& world_;
  std::map<std::size_t, worker> all_;
  std::map<std::size_t, int> asked_;
  std::map<std::string, job> jobs_;
};

const exploration_subject once{.name = "once", .work = [](const simulation& world, const exploration_schedule&) {
                                 return std::unique_ptr<exploration_work>(std::make_unique<once_work>(world));
                               }};

}  // namespace

int main(int argc, char** argv) {
  const auto seeds = argc > 1 ? std::strtoull(argv[1], nullptr, 10) : 200;
  // sample
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    const auto run = play(once, draw_schedule(seed));
    if (!run.violated) continue;
    std::cerr << timeline(play(once, shrink(once, run.schedule, run.violated->invariant)));
    return 1;
  }
  // end
  std::cout << seeds << " seeds passed\n";
}
