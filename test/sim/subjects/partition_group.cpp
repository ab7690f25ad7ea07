#include "zkrecipes/recipes/partition_group.hpp"

#include <array>
#include <list>

#include "sim/subjects/crew.hpp"
#include "sim/subjects/subjects.hpp"
#include "testing/exploration/random_source.hpp"
#include "zkrecipes/recipes/partition_map.hpp"

namespace zkr::testing {
namespace {

constexpr int first_partition_count = 5;
constexpr int last_partition_count = 7;

/// What the owners of one partition have received and written. The reports may arrive in any order.
struct partition_history {
  struct entry {
    std::int64_t token = 0;
    std::int64_t value = 0;
  };
  std::vector<entry> received;  ///< The checkpoint that an owner got.
  std::vector<entry> stored;    ///< A checkpoint that was confirmed. Later ones are larger.
  std::vector<entry> fenced;    ///< The zxid of a write with only_while().
  std::int64_t last_token = 0;

  [[nodiscard]] std::optional<violation> check() const {
    for (const auto& owner : received) {
      for (const auto& one : stored) {
        if (one.token < owner.token && one.value > owner.value) {
          return violation{"no checkpoint is lost", "an owner got " + std::to_string(owner.value) + " after " +
                                                        std::to_string(one.value) + " was stored"};
        }
      }
      for (const auto& one : fenced) {
        if (one.token < owner.token && one.value > owner.token) {
          return violation{"only_while", "a former owner wrote after the next claim"};
        }
      }
    }
    return std::nullopt;
  }
};

struct partition_worker {
  explicit partition_worker(const work_place& place) : at(place), id("m" + std::to_string(place.number)) {}

  work_place at;
  std::string id;
  std::optional<partition_group> group;
  std::optional<partition_observer> routes;
  std::list<partition> owned;
  std::array<bool, last_partition_count> assigned = {};
  std::array<bool, last_partition_count> standby = {};
  int calls = 0;
  bool joined = false;
};

class partition_work final : public exploration_work {
 public:
  partition_work(const simulation& world, const exploration_schedule& in)
      : world_(world), random_(in.world.seed), where_(in.where), standbys_(static_cast<int>(random_.below(2))) {}

  void join(const work_place& at) override {
    auto& one = all_.join(at);
    enter_group(one, {});
  }
  void left(std::size_t who) override {
    all_[who].group.reset();
    all_[who].routes.reset();
    all_[who].owned.clear();
  }

  bool act(std::size_t who, const step& what, const call_options& wait) override {
    auto& one = all_[who];
    if (!one.group) {
      enter_group(one, wait);
    } else if (what.kind == step_kind::write || (!one.owned.empty() && random_.one_in(3))) {
      if (one.owned.empty()) return false;
      use(one, std::next(one.owned.begin(), static_cast<std::ptrdiff_t>(random_.below(one.owned.size()))), wait);
    } else if (what.kind == step_kind::acquire) {
      administer(one, wait);
    } else if (one.joined) {
      leave_group(one, wait);
    }
    return true;
  }

  void look() override {
    if (std::exchange(zxid_, world_.last_zxid()) != zxid_) look_at_checkpoints();
    std::array<bool, last_partition_count> held = {};
    for (const auto* const one : all_) {
      for (const auto& each : one->owned) {
        if (excludes_others(each) && std::exchange(held.at(index_of(each)), true) && where_ == regime::inside) {
          broken_in_any_case("one owner",
                             "two owners of partition " + std::to_string(each.number()) + " at the same time");
        }
      }
    }
  }

  /// Everybody joins and nothing is paused or drained. Then all partitions are owned evenly, and the routes say so.
  bool settled() override {
    for (auto* const one : all_) {
      if (!one->group) enter_group(*one, {});
    }
    if (!all_.all([](const partition_worker& one) { return one.joined && one.calls == 0; })) return false;
    auto& first = all_[0];
    if (data_lost() && !world_.find("/g/config")) {
      first.group.reset();  // docs/recipes/partition_group.md: a joining member creates a deleted group again
      return false;
    }
    if (!first.routes) first.routes.emplace(first.at.client, "/g").async_start({});
    const auto map = first.routes->snapshot();
    if (map->paused) admin_of(first).async_resume(answer_for(first), {});
    for (const auto& one : map->members) {
      if (one.draining) admin_of(first).async_undrain(one.id, answer_for(first), {});
    }
    std::size_t weights = 0;
    for (const auto* const one : all_) weights += weight_of(*one);
    std::size_t owned = 0;
    std::ptrdiff_t standbys = 0;
    for (const auto* const one : all_) {
      std::size_t its = 0;
      for (const auto& each : one->owned) {
        if (!each.held()) continue;
        const auto* const owner = map->owner_of(each.number());
        if (owner == nullptr || owner->id != one->id) return false;
        if (map->partitions[index_of(each)].fencing_token != each.fencing_token()) return false;
        ++its;
      }
      const auto share = map->partitions.size() * weight_of(*one);
      if (its < share / weights || its > (share + weights - 1) / weights) return false;
      owned += its;
      standbys += std::count(one->standby.begin(), one->standby.end(), true);
    }
    return owned != 0 && owned == map->partitions.size() && standbys == standbys_ * std::ssize(map->partitions);
  }

 private:
  using owned_partition = std::list<partition>::iterator;

  static std::size_t index_of(const partition& one) { return static_cast<std::size_t>(one.number()); }
  static std::size_t weight_of(const partition_worker& one) { return 1 + one.at.number % 2; }
  static partition_admin admin_of(const partition_worker& one) { return {one.at.client, "/g"}; }

  /// The owner's next checkpoint would hide the loss from the next owner.
  void look_at_checkpoints() {
    for (std::size_t i = 0; i < histories_.size(); ++i) {
      const auto& stored = histories_.at(i).stored;
      if (stored.empty()) continue;
      const auto value = number_at(world_, "/g/checkpoints/" + std::to_string(i));
      if (value >= stored.back().value) continue;
      broken("no checkpoint is lost", "the servers have " + std::to_string(value) + " after " +
                                          std::to_string(stored.back().value) + " was stored");
    }
  }

  handler<void> answer_for(partition_worker& one) {
    ++one.calls;
    return one.at.call<void>("administration", [this, &one](const result<void>& how) {
      --one.calls;
      if (!how) failed(how.error(), {errc::no_node, errc::invalid_argument});
    });
  }

  void enter_group(partition_worker& one, const call_options& wait) {
    one.joined = false;
    one.assigned = one.standby = {};
    one.group.emplace(one.at.client,
                      partition_group_options{.path = "/g",
                                              .id = one.id,
                                              .standbys = standbys_,
                                              .weight = static_cast<int>(weight_of(one)),
                                              .zone = one.at.number < 2 ? "a" : "b",
                                              .drain_timeout = std::chrono::milliseconds(200),
                                              .crash_grace = std::chrono::milliseconds(random_.one_in(4) ? 500 : 0),
                                              .id_wait = std::chrono::seconds(5),
                                              .initial_count = world_.find("/g/config") ? 0 : first_partition_count});
    partition_handlers handlers{
        .on_assigned = [this, &one](partition given) { take(one, std::move(given)); },
        .on_revoked = [this, &one](int number) { give_up(one, number); },
        .on_standby = [&one](int number, bool on) { one.standby.at(static_cast<std::size_t>(number)) = on; }};
    auto joined = [this, &one](const result<void>& how) {
      one.joined = how.has_value();
      if (how) return;
      failed(how.error(), {errc::node_exists, errc::invalid_argument});
      one.group.reset();
    };
    one.group->async_join(std::move(handlers), one.at.call<void>("join", joined), wait);
  }

  void leave_group(partition_worker& one, const call_options& wait) {
    one.joined = false;
    const auto how = random_.below(3);
    if (how == 0) return one.group.reset();
    auto done = one.at.call<void>("leave", [this, &one](const result<void>& left) {
      if (!left) failed(left.error(), {errc::ownership_lost});
      one.group.reset();
    });
    if (how == 1) return one.group->async_drain(std::move(done), wait);
    one.group->async_leave_for_restart(std::chrono::milliseconds(700), std::move(done), wait);
  }

  void administer(partition_worker& one, const call_options& wait) {
    const auto& id = all_[random_.below(all_.size())].id;
    switch (random_.below(6)) {
      case 0: return admin_of(one).async_pause(answer_for(one), wait);
      case 1: return admin_of(one).async_resume(answer_for(one), wait);
      case 2: return admin_of(one).async_drain(id, answer_for(one), wait);
      case 3:
        return admin_of(one).async_grow(last_partition_count - static_cast<int>(random_.below(2)), answer_for(one),
                                        wait);
      default: return admin_of(one).async_undrain(id, answer_for(one), wait);
    }
  }

  void take(partition_worker& one, partition given) {
    auto& past = histories_.at(index_of(given));
    if (std::exchange(one.assigned.at(index_of(given)), true))
      broken_in_any_case("callbacks alternate", "on_assigned came twice");
    if (given.held() && where_ == regime::inside &&
        std::exchange(past.last_token, given.fencing_token()) >= given.fencing_token()) {
      broken("tokens rise", "the token of partition " + std::to_string(given.number()) + " did not rise");
    }
    const auto checkpoint = given.checkpoint();
    std::int64_t value = 0;
    (void)std::from_chars(checkpoint.data(), checkpoint.data() + checkpoint.size(), value);
    if (value != 0 && value % last_partition_count != given.number())
      broken("no checkpoint is lost", "it is another's");
    note(past, past.received, {given.fencing_token(), value});
    one.owned.push_back(std::move(given));
  }

  /// Some owners hang, and keep the partition until the drain timeout or the end of the lease takes it away.
  void give_up(partition_worker& one, int number) {
    if (!std::exchange(one.assigned.at(static_cast<std::size_t>(number)), false)) {
      broken_in_any_case("callbacks alternate", "on_revoked came without on_assigned");
    }
    const auto last = std::find_if(one.owned.rbegin(), one.owned.rend(),
                                   [number](const partition& each) { return each.number() == number; });
    if (last != one.owned.rend() && (!last->revoked() || !random_.one_in(6))) release(one, std::prev(last.base()));
  }

  void release(partition_worker& one, owned_partition which) {
    const auto value = next_checkpoint(*which);
    if (which->set_checkpoint(std::to_string(value))) which->async_release(when_stored(*which, value));
    one.owned.erase(which);
  }

  void use(partition_worker& one, owned_partition which, const call_options& wait) {
    const auto how = random_.below(4);
    if (how == 0) return release(one, which);
    if (how != 1) {
      const auto value = next_checkpoint(*which);
      return which->async_save_checkpoint(std::to_string(value),
                                          one.at.call<void>("checkpoint", when_stored(*which, value)), wait);
    }
    auto& past = histories_.at(index_of(*which));
    auto written = [this, &past, token = which->fencing_token()](result<std::vector<transaction_result>> done) {
      if (done) note(past, past.fenced, {token, done->back().stat.mzxid});
    };
    transaction writes;
    one.at.client.async_commit(writes.only_while(*which).set("/g", {}), written, wait);
  }

  std::int64_t next_checkpoint(const partition& of) { return ++checkpoints_ * last_partition_count + of.number(); }

  handler<void> when_stored(const partition& of, std::int64_t value) {
    return [this, &past = histories_.at(index_of(of)), token = of.fencing_token(), value](const result<void>& how) {
      how ? note(past, past.stored, {token, value}) : failed(how.error(), {errc::ownership_lost});
    };
  }

  void note(const partition_history& past, std::vector<partition_history::entry>& list, partition_history::entry what) {
    list.push_back(what);
    if (auto wrong = past.check()) broken(wrong->invariant, std::move(wrong->text));
  }

  const simulation& world_;
  random_source random_;
  const regime where_;
  const int standbys_;
  std::int64_t checkpoints_ = 0;
  std::int64_t zxid_ = 0;  ///< At the last look.
  std::array<partition_history, last_partition_count> histories_;
  crew<partition_worker> all_;
};

}  // namespace

exploration_subject partition_group_subject() {
  return {.name = "partition_group",
          .own_nodes = {"/g/owners/", "/g/members/", "/g/routes/", "/g/planner/"},
          .work = begin_work<partition_work>,
          .rare_events = common_events(),
          .trees = {"/g"}};
}

}  // namespace zkr::testing
