#include "zkrecipes/recipes/scheduled_job.hpp"

#include <map>
#include <set>

#include "recipes/scheduled_job/job_history.hpp"
#include "testing/exploration/dice.hpp"
#include "testing/exploration/subjects.hpp"
#include "testing/exploration/works/crew.hpp"

namespace zkr::testing {
namespace {

constexpr std::chrono::seconds job_period{3};

struct job_host {
  job_host(const work_place& place, scheduled_job_options options) : at(place), job(at.client, std::move(options)) {}

  work_place at;
  scheduled_job job;
  job_run run = {};
  bool busy = false;
  bool finishing = false;
  bool has_run = false;  ///< It has succeeded since the faults ended.
};

/// The hosts start runs, and finish or abandon them. The history has to account for every firing exactly once.
class job_work final : public exploration_work {
 public:
  job_work(const simulation& world, const exploration_schedule& in)
      : world_(world), began_(world.now()), where_(in.where), random_(in.world.seed) {}

  void join(const work_place& at) override {
    // The servers' clock starts at this time too.
    const auto zero = job_time(std::chrono::milliseconds(1'700'000'000'000)) + std::chrono::seconds(random_.below(5));
    const auto clock = [this, zero] {
      return std::chrono::floor<std::chrono::milliseconds>(zero + (world_.now() - began_));
    };
    start(all_.join(at, scheduled_job_options{.path = "/job",
                                              .schedule = job_schedule::every(job_period).value(),
                                              .id = std::to_string(at.number),
                                              .missed = static_cast<missed_firings>(random_.below(3)),
                                              .start_within = job_period,
                                              .retry_delay = std::chrono::milliseconds(200),
                                              .clock = clock}),
          {});
  }
  void left(std::size_t who) override { all_[who].run = {}; }

  bool act(std::size_t who, const step& what, const call_options& wait) override {
    auto& one = all_[who];
    if (one.busy) return false;
    if (!one.run.valid()) {
      start(one, wait);
    } else if (what.kind == step_kind::release && random_.one_in(3)) {
      one.run = {};
    } else {
      finish(one, random_.one_in(4) ? 1 : 0, wait);
    }
    return true;
  }

  void look() override {
    const auto running =
        std::count_if(all_.begin(), all_.end(), [this](const job_host* one) { return excludes_others(one->run); });
    if (running > 1 && where_ == regime::inside) broken_in_any_case("one holder", "two runs at the same time");
  }

  void calm() override { calm_ = true; }

  bool settled() override {
    for (auto* const one : all_) {
      if (one->busy) continue;
      if (one->run.valid()) {
        finish(*one, 0, {});
      } else if (!all_done()) {
        start(*one, {});
      }
    }
    // Hosts that wait for a firing keep waiting, because each firing would end only one of their calls.
    if (!all_done() || !all_.all([](const job_host& one) { return !one.finishing; })) return false;
    if (!data_lost()) check_history();
    return true;
  }

 private:
  [[nodiscard]] bool all_done() const {
    return !all_.all([](const job_host& one) { return !one.has_run; });
  }

  void start(job_host& one, const call_options& wait) {
    one.busy = true;
    const auto started = [this, &one](result<job_run> got) {
      one.busy = false;
      if (!got) return failed(got.error());
      one.run = *std::move(got);
      if (!one.run.held()) return;
      if (confirmed_.contains(one.run.scheduled())) broken("once per firing", "a firing runs again after its success");
      if (!attempts_.emplace(one.run.scheduled(), one.run.attempt()).second || one.run.attempt() > 3) {
        broken("once per firing", "attempt " + std::to_string(one.run.attempt()) + " is one too many");
      }
    };
    one.job.async_start_next(one.at.call<job_run>("start", started), wait);
  }

  void finish(job_host& one, int status, const call_options& wait) {
    one.busy = one.finishing = true;
    if (status == 0) completed_.insert(one.run.fencing_token());
    const auto finished = [this, &one, firing = one.run.scheduled(),
                           token = one.run.fencing_token()](const result<job_outcome>& got) {
      one.busy = one.finishing = false;
      if (!got.has_value()) return failed(got.error(), {errc::ownership_lost});
      if (*got != job_outcome::succeeded) return;
      if (!confirmed_.emplace(firing, token).second) broken("once per firing", "a firing has succeeded twice");
      one.has_run = calm_;
    };
    std::exchange(one.run, {}).async_finish(status, one.at.call<job_outcome>("finish", finished), wait);
  }

  /// The entries that close firings follow each other without a gap or an overlap.
  void check_history() {
    const auto stored = world_.find("/job-runs");
    if (!stored) return broken("history", "there is no history");
    const auto history = recipes::parse_job_history(stored->data).value();
    std::optional<job_time> expected;
    for (std::size_t i = 0; i < std::min(history.records.size(), recipes::job_records_kept - 1); ++i) {
      const auto& one = history.records[i];
      const bool succeeded = one.outcome == job_outcome::succeeded;
      const auto confirmed = confirmed_.find(one.scheduled);
      if (succeeded && !completed_.contains(one.fencing_token)) broken("history", "a success that nobody reported");
      if (confirmed != confirmed_.end() && succeeded != (confirmed->second == one.fencing_token)) {
        broken("history", "a confirmed success is not recorded as such");
      }
      if (!recipes::closes_firing(one)) continue;
      if (expected && one.scheduled != *expected) broken("once per firing", "a gap or an overlap: " + stored->data);
      expected = (one.outcome == job_outcome::missed ? one.first_missed : one.scheduled) - job_period;
    }
  }

  const simulation& world_;
  const time_point began_;
  const regime where_;
  dice random_;
  bool calm_ = false;
  std::set<std::int64_t> completed_;            // the fencing tokens of the runs whose work succeeded
  std::map<job_time, std::int64_t> confirmed_;  // the fencing token of each firing's recorded success
  std::set<std::pair<job_time, std::int32_t>> attempts_;
  crew<job_host> all_;
};

}  // namespace

exploration_subject scheduled_job_subject() {
  return {.name = "scheduled_job",
          .own_nodes = {"/job/"},
          .work = begin_work<job_work>,
          .rare_events = common_events(),
          .trees = {"/job", "/job-runs"}};
}

}  // namespace zkr::testing
