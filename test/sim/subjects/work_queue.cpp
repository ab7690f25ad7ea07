#include "zkrecipes/recipes/work_queue.hpp"

#include <map>
#include <set>

#include "sim/subjects/crew.hpp"
#include "sim/subjects/subjects.hpp"
#include "testing/exploration/quota_keeper.hpp"
#include "testing/exploration/random_source.hpp"

namespace zkr::testing {
namespace {

constexpr std::int32_t queue_attempts = 2;

/// Puts tasks and works on them.
struct queue_member {
  queue_member(const work_place& place, const work_queue_options& options) : at(place), queue(at.client, options) {}

  work_place at;
  work_queue queue;
  std::vector<claimed_task> tasks;
  bool takes = false;
  int calls = 0;  ///< The pending calls other than takes.
  bool owes_a_put = false;
  bool has_left = false;
  bool sets_quota = false;
};

/// Each finish creates a znode /done-DATA-N, so the servers' tree shows how often a task was finished.
class work_queue_work final : public exploration_work {
 public:
  work_queue_work(const simulation& world, const exploration_schedule& in, std::size_t objects = 1)
      : world_(world),
        objects_(objects),
        random_(in.world.seed),
        where_(in.where),
        in_peace_(is_peaceful(in)),
        may_be_half_deleted_(has_step(in, step_kind::delete_tree) && has_step(in, step_kind::restore)) {
    if (in.contenders > 4) options_.capacity *= in.contenders;  // Producers form a line only if the queue has room.
    options_.retry_delay = std::chrono::milliseconds(100 * static_cast<int>(random_.below(3)));
    if (random_.below(4) == 0) options_.task_time_limit = std::chrono::seconds(2);
    has_broken_worker_ = random_.below(3) == 0;
    const bool keeps_quota = !has_step(in, step_kind::restore) && !has_step(in, step_kind::quota);
    if (random_.below(5) == 0 && keeps_quota)
      quota_ = static_cast<std::int64_t>(12 + 3 * objects_ * in.contenders + random_.below(4));
  }

  void join(const work_place& at) override {
    auto place = at;
    for (place.number = at.number * objects_; place.number / objects_ == at.number; ++place.number) {
      auto& one = all_.join(place, options_);
      if (random_.below(2) == 0) put(one, {});
      take(one, {});
    }
  }
  void left(std::size_t who) override {
    for (auto i = who * objects_; i / objects_ == who; ++i) {
      all_[i].has_left = true;
      all_[i].tasks.clear();
    }
  }

  bool act(std::size_t who, const step& what, const call_options& wait) override {
    bool has_acted = false;
    for (auto i = who * objects_; i / objects_ == who; ++i) has_acted = act_as(all_[i], what, wait) || has_acted;
    return has_acted;
  }
  bool act_as(queue_member& one, const step& what, const call_options& wait) {
    const bool ends_a_task = !one.tasks.empty() && what.kind != step_kind::write;
    if (ends_a_task) end_task(one, random_.below(8), wait);
    while (ends_a_task && !one.tasks.empty() && random_.below(3) == 0) end_task(one, plain, wait);
    const bool puts = what.kind == step_kind::write || random_.below(2) == 0;
    if (puts) put(one, wait);
    const bool takes = what.kind == step_kind::acquire && !one.takes;
    if (takes) take(one, wait);
    return ends_a_task || puts || takes;
  }

  void look() override {
    std::set<std::int64_t> held;
    for (const auto* const one : all_) {
      for (const auto& task : one->tasks) {
        if (excludes_others(task) && !held.insert(task.id()).second && where_ == regime::inside)
          broken_in_any_case("one holder", "two workers hold task " + std::to_string(task.id()));
      }
    }
    // The first idle worker and the sweeper watch the head. Every take consumes those watches.
    if (in_peace_ && world_.most_watchers("/q/taken") > 2) broken("no herd", "more than two clients watch the head");
  }

  /// A queue that has lost its tasks is empty, so only new tasks show that it works.
  void calm() override {
    for (auto* const one : all_) one->owes_a_put = data_lost();
  }

  /// Works until the queue is empty, including its dead letters.
  bool settled() override {
    for (auto* const one : all_) {
      while (!one->tasks.empty()) end_task(*one, finishes, {});
      if (!one->takes) take(*one, {});
    }
    if (auto& first = all_[0]; first.calls == 0) {
      for (const auto& path : world_.nodes("/q/dead/")) retry(first, std::stoll(path.substr(path.rfind('/') + 1)));
    }
    for (auto* const one : all_) {
      if (one->owes_a_put && one->calls == 0) put(*one, {});
    }
    // A backup can contain a half-deleted queue. Puts must then succeed or name the damage, but old tasks may be left.
    if (may_be_half_deleted_) return all_.all([](const queue_member& one) { return !one.owes_a_put; });
    if (!all_.all([](const queue_member& one) { return one.calls == 0; })) return false;
    for (const auto* directory : {"/q/tasks/", "/q/taken/", "/q/later/", "/q/dead/"}) {
      if (!world_.nodes(directory).empty()) return false;
    }
    count_finishes();
    return true;
  }

 private:
  // Values for end_task(). Those below `rejected` are the values of after_failure.
  static constexpr std::uint64_t rejected = 3;
  static constexpr std::uint64_t plain = 4;
  static constexpr std::uint64_t finishes = 7;

  static bool has_step(const exploration_schedule& in, step_kind kind) {
    return std::any_of(in.steps.begin(), in.steps.end(), [kind](const step& one) { return one.kind == kind; });
  }

  /// Without faults and cancellations, no client has a watch left over.
  static bool is_peaceful(const exploration_schedule& in) {
    return in.breaks.empty() && std::all_of(in.steps.begin(), in.steps.end(), [](const step& one) {
             const bool acts =
                 one.kind == step_kind::acquire || one.kind == step_kind::release || one.kind == step_kind::write;
             return acts && one.span == duration::zero();
           });
  }

  /// Like work_place::call(), and counts the call.
  template <typename T, typename Then>
  handler<T> counted(queue_member& one, std::string_view what, Then then) {
    ++one.calls;
    return one.at.call<T>(what, [&one, then = std::move(then)](const result<T>& got) {
      --one.calls;
      then(got);
    });
  }

  /// Some runs have a hard quota from before their first put until their end, under which the queue has to become empty.
  bool has_its_quota(queue_member& one) {
    bool is_everywhere = true;
    for (std::size_t i = 0; quota_ != 0 && i < world_.server_count(); ++i) {
      is_everywhere = is_everywhere && !world_.nodes_of(i, "/zookeeper/quota/q").empty();
    }
    if (!is_everywhere && !std::exchange(one.sets_quota, true)) {
      one.at.client.async_commit(quota_creation("/q", quota_),
                                 [&one](const auto& /*made*/) { one.sets_quota = false; });
    }
    return is_everywhere;
  }
  [[nodiscard]] errc quota_error() const { return quota_ == 0 ? errc::ok : errc::quota_exceeded; }

  void put(queue_member& one, const call_options& wait) {
    if (!has_its_quota(one)) return;
    std::vector<std::string> data(1 + random_.below(2));
    for (auto& each : data) each = std::to_string(++names_);
    const auto judge = [this, &one, data, owed = one.owes_a_put](const result<std::int64_t>& first) {
      const bool names_damage = may_be_half_deleted_ && !first && first.error().code() == errc::data_inconsistency;
      if (owed && (first || names_damage)) one.owes_a_put = false;
      if (!first) failed(first.error(), {errc::overloaded, quota_error()});
      for (std::size_t i = 0; i < data.size(); ++i) {
        if (first || first.error().outcome() == outcome::not_applied) expected_[data[i]] = first ? 1 : 0;
        if (first) name_task(*first + static_cast<std::int64_t>(i), data[i]);
      }
      const auto stored = world_.find("/q/tasks");
      if (stored && static_cast<std::size_t>(stored->stat.num_children) > options_.capacity)
        broken("bounded", "the queue has " + std::to_string(stored->stat.num_children) + " tasks");
    };
    one.queue.async_put_many(data, counted<std::int64_t>(one, "put", judge), wait);
  }

  void name_task(std::int64_t id, const std::string& data) {
    if (data_.emplace(id, data).first->second != data)
      broken("one task per id", "two tasks have ID " + std::to_string(id));
  }

  /// Such a worker fails every task at once, and takes the next one.
  [[nodiscard]] bool is_broken(const queue_member& one) const { return has_broken_worker_ && one.at.number == 1; }

  [[nodiscard]] std::set<std::string> claims_of_others(const queue_member& one) const {
    std::set<std::string> all;
    for (const auto* const other : all_) {
      if (other == nullptr || other == &one) continue;
      for (const auto& task : other->tasks) {
        if (task.held()) all.insert(task.path());
      }
    }
    return all;
  }

  /// @param before The claims that other workers held when the take began.
  void check_last_attempt(const queue_member& one, const claimed_task& task, const std::set<std::string>& before) {
    if (task.attempt() < queue_attempts || where_ != regime::inside) return;
    for (const auto& claim : claims_of_others(one)) {
      if (before.contains(claim))
        broken("attempts are shared",
               "a broken worker has the last attempt of task " + task.data() + " beside " + claim);
    }
  }

  void take(queue_member& one, const call_options& wait) {
    one.takes = true;
    auto keep = [this, &one, busy = claims_of_others(one)](result<std::vector<claimed_task>> got) {
      one.takes = false;
      if (!got) return failed(got.error());
      for (auto& task : *got) {
        name_task(task.id(), task.data());
        if (task.attempt() < 1 || task.attempt() > queue_attempts)
          broken("limited attempts", "task " + task.data() + " is in attempt " + std::to_string(task.attempt()));
        if (task.held() && where_ == regime::inside &&
            std::exchange(tokens_[task.id()], task.fencing_token()) >= task.fencing_token())
          broken("tokens grow", "the token of task " + task.data() + " did not increase");
        if (is_broken(one)) check_last_attempt(one, task, busy);
        one.tasks.push_back(std::move(task));
      }
      if (!is_broken(one) || one.has_left) return;
      while (!one.tasks.empty()) end_task(one, static_cast<std::uint64_t>(after_failure::retry), {});
      take(one, {});
    };
    one.queue.async_take_many(1 + random_.below(3), one.at.call<std::vector<claimed_task>>("take", keep), wait);
  }

  void end_task(queue_member& one, std::uint64_t how, const call_options& wait) {
    auto task = std::move(one.tasks.back());
    one.tasks.pop_back();
    if (how < rejected) {
      const auto judge = [this](const result<void>& given_up) {
        if (!given_up) failed(given_up.error(), {errc::ownership_lost, quota_error()});
      };
      return task.async_fail("by choice", static_cast<after_failure>(how), counted<void>(one, "failure", judge), wait);
    }
    if (how == plain) return finish_without_writes(one, task, wait);
    const auto mark = "/done-" + task.data() + '-' + std::to_string(++names_);
    transaction writes;
    writes.create(mark);
    if (how == rejected) writes.check("/missing");
    const auto judge = [this, mark, how, data = task.data()](const result<void>& finished) {
      if (finished) confirm_finish(data);
      if (!finished) failed(finished.error(), {errc::ownership_lost, how == rejected ? errc::no_node : errc::ok});
      if (finished || finished.error().outcome() == outcome::not_applied) marks_[mark] = finished.has_value();
    };
    task.async_finish(std::move(writes), counted<void>(one, "finish", judge), wait);
  }

  /// Such finishes share transactions. They leave no znode, so only their results count.
  void finish_without_writes(queue_member& one, claimed_task& task, const call_options& wait) {
    ++in_doubt_[task.data()];  // a killed process never gets the result
    const auto judge = [this, data = task.data()](const result<void>& finished) {
      if (finished || finished.error().outcome() == outcome::not_applied) --in_doubt_[data];
      if (!finished) return failed(finished.error(), {errc::ownership_lost});
      ++plain_finishes_[data];
      confirm_finish(data);
    };
    task.async_finish({}, counted<void>(one, "finish", judge), wait);
  }

  void confirm_finish(const std::string& data) {
    if (!finished_.insert(data).second) broken("finished once", "task " + data + " was finished twice");
  }

  void retry(queue_member& one, std::int64_t id) {
    one.queue.async_retry(id, counted<void>(one, "retry", [this](const result<void>& retried) {
                            if (!retried) failed(retried.error(), {errc::no_node, quota_error()});
                          }));
  }

  void count_finishes() {
    auto counts = plain_finishes_;
    for (const auto& path : world_.nodes("/done-")) {
      const auto data = path.substr(6, path.rfind('-') - 6);
      if (++counts[data] > 1) broken("finished once", "task " + data + " was finished twice");
    }
    for (const auto& [data, times] : expected_) {
      if (counts[data] + in_doubt_[data] < times)
        broken("no task lost", "task " + data + " was put, but never finished");
      if (counts[data] > times) broken("outcomes are true", "task " + data + " was finished although its put failed");
    }
    for (const auto& [mark, applied] : marks_) {
      if (world_.find(mark).has_value() != applied)
        broken("outcomes are true", "finish misreported the write of " + mark);
    }
  }

  const simulation& world_;
  const std::size_t objects_;  ///< The work_queue objects of each process, which all act at once.
  random_source random_;
  const regime where_;
  const bool in_peace_;
  const bool may_be_half_deleted_;
  work_queue_options options_{.path = "/q",
                              .capacity = 6 * objects_,
                              .max_attempts = queue_attempts,
                              .max_retry_delay = std::chrono::seconds(1)};
  bool has_broken_worker_ = false;
  std::int64_t quota_ = 0;  ///< The hard limit of znodes, or 0.
  crew<queue_member> all_;
  int names_ = 0;
  std::map<std::string, int> expected_;  ///< How often each task must be finished, if its put has a known outcome.
  std::map<std::string, bool> marks_;    ///< Whether each finish with a known outcome was applied.
  std::map<std::string, int> plain_finishes_;  ///< The successful finishes without writes.
  std::map<std::string, int> in_doubt_;        ///< Those whose outcome is not known.
  std::set<std::string> finished_;
  std::map<std::int64_t, std::string> data_;
  std::map<std::int64_t, std::int64_t> tokens_;
};

}  // namespace

exploration_subject work_queue_subject() {
  auto events = with_wrong_clocks(common_events());
  events.push_back(step_kind::quota);
  return {.name = "work_queue",
          .own_nodes = {"/q/workers/", "/q/idle/", "/q/producers/", "/q/offers/"},
          .work = begin_work<work_queue_work>,
          .rare_events = std::move(events),
          .trees = {"/q"}};
}

exploration_subject work_queue_crowd_subject() {
  auto subject = work_queue_subject();
  subject.name = "work_queue_crowd";
  subject.work = [](const simulation& world, const exploration_schedule& in) {
    return std::make_unique<work_queue_work>(world, in, 3);
  };
  return subject;
}

}  // namespace zkr::testing
