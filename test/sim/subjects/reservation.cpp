#include <algorithm>
#include <array>

#include "recipes/common/contenders/locking.hpp"
#include "recipes/common/contenders/reservation_name.hpp"
#include "recipes/mutex/mutex_queue.hpp"
#include "sim/subjects/crew.hpp"
#include "sim/subjects/subjects.hpp"
#include "testing/exploration/random_source.hpp"
#include "zkrecipes/path.hpp"

namespace zkr::testing {
namespace of_reservations {
namespace {

constexpr const char* lock_path = "/r";

/// The participants with one ID. Two of them may use a reservation at once, as a pipeline does that retries a step.
struct owner {
  std::string id;
  duration idle_limit{};
  std::size_t releases_begun = 0;
  std::int64_t relied_on = 0;  ///< The token of a reservation that has to exist, or 0.
  time_point until{};
};

struct runner {
  runner(const work_place& place, owner& with) : at(place), of(with) {}

  work_place at;
  owner& of;
  mutex lock{at.client, {.path = lock_path}};
  held_lock held = {};
  bool waits = false;
  bool releases = false;
  bool has_left = false;
  bool had_it = false;  ///< After the last fault.
};

class reservation_work final : public exploration_work {
 public:
  reservation_work(const simulation& world, const exploration_schedule& in)
      : world_(world),
        random_(in.world.seed),
        is_inside_(in.where == regime::inside),
        has_right_clocks_(std::ranges::count(in.steps, step_kind::server_clock, &step::kind) == 0) {
    for (auto& one : owners_) one.idle_limit = random_.below(2) == 0 ? duration::max() : std::chrono::seconds(1);
  }

  void join(const work_place& at) override { start_any(all_.join(at, owners_.at(at.number % owners_.size())), {}); }
  void left(std::size_t who) override {
    auto& one = all_[who];
    one.has_left = true;
    one.releases = false;
    one.held = {};
  }

  bool act(std::size_t who, const step& what, const call_options& wait) override {
    auto& one = all_[who];
    one.held = {};
    if (what.kind == step_kind::release || one.waits || random_.below(4) == 0) release(one, wait);
    if (what.kind != step_kind::release && !one.waits) start_any(one, wait);
    return true;
  }

  void look() override {
    if (!is_inside_) return;
    if (std::exchange(zxid_, world_.last_zxid()) != zxid_) find_reservations();
    int holders = 0;
    for (const auto* const one : all_) {
      if (!excludes_others(one->held)) continue;
      const auto token = one->held.fencing_token();
      if (++holders > 1) broken_in_any_case("one holder", "two steps or holders at the same time");
      const std::pair fence(token, one->held.step());
      if (std::exchange(last_fence_, fence) > fence)
        broken("one holder", "a holder's fencing token or step has gone back");
      if (std::ranges::any_of(reservations_, [token](const auto& name) { return name.token != token; }))
        broken("one holder", "the lock is held although it is reserved for another owner");
    }
    for (const auto& one : owners_) {
      if (one.relied_on == 0 || world_.now() >= one.until) continue;
      if (std::ranges::count(reservations_, one.relied_on, &recipes::reservation_name::token) == 0)
        broken("reservations stay",
               "the reservation of " + one.id + " is gone, without a release and before its limit");
    }
  }

  void calm() override { is_calm_ = true; }

  /// Each participant gets the lock once more. Only a reservation without a limit is released, so the others have to expire.
  bool settled() override {
    find_reservations();
    for (auto* const one : all_) {
      const auto is_its_own = [one](const auto& name) { return name.key == recipes::reservation_key(one->of.id); };
      const bool is_reserved = std::ranges::any_of(reservations_, is_its_own);
      one->had_it = one->had_it || one->held.held();
      one->held = {};
      if (is_reserved && one->of.idle_limit == duration::max()) release(*one, {});
      if (!one->waits && (!one->had_it || is_reserved)) acquire(*one, {});
    }
    return all_.all([](const runner& one) { return one.had_it && !one.waits && !one.releases; }) &&
           world_.nodes("/r/").empty();
  }

 private:
  void find_reservations() {
    reservations_.clear();
    for (const auto& path : world_.nodes("/r/")) {
      if (auto name = recipes::reservation_name::parse(node_name(path))) reservations_.push_back(*std::move(name));
    }
  }

  [[nodiscard]] bool is_releasing(const owner& of) const {
    return !all_.all([&of](const runner& one) { return &one.of != &of || !one.releases; });
  }

  void start_any(runner& one, const call_options& wait) {
    switch (random_.below(8)) {
      case 0:
      case 1:
      case 2: return reserve(one, wait);
      case 3: return try_reserve(one, wait);
      case 4: return run_step(one, wait);
      case 5: return try_acquire(one, wait);
      default: return acquire(one, wait);
    }
  }

  /// Returns the function that takes the token of a reservation.
  auto on_reserved(runner& one) {
    const bool is_alone = !is_releasing(one.of);
    return [this, &one, is_alone, releases = one.of.releases_begun, began = world_.now()](std::int64_t token) {
      const bool has_limit = one.of.idle_limit != duration::max();
      if (is_alone && releases == one.of.releases_begun && (has_right_clocks_ || !has_limit)) {
        one.of.relied_on = token;
        one.of.until = has_limit ? began + one.of.idle_limit * 4 / 5 : no_deadline;  // A waiter's clock may be fast.
      }
      if (!one.has_left && !is_calm_ && random_.below(4) != 0) run_step(one, {});
    };
  }

  /// Marks a participant as waiting, and returns the handler that ends the wait.
  template <typename T, typename Then>
  handler<T> waiting(runner& one, std::string_view what, Then then) {
    one.waits = true;
    return one.at.call<T>(what, [this, &one, what, then](result<T> got) {
      one.waits = false;
      if (got.has_value()) return then(*std::move(got));
      if (what != "step" || got.error().code() != errc::ownership_lost) failed(got.error());
    });
  }

  void reserve(runner& one, const call_options& wait) {
    one.lock.async_reserve(one.of.id, one.of.idle_limit, waiting<std::int64_t>(one, "reserve", on_reserved(one)), wait);
  }

  void try_reserve(runner& one, const call_options& wait) {
    const auto then = [take = on_reserved(one)](const maybe<std::int64_t>& token) {
      if (token) take(*token);
    };
    one.lock.async_try_reserve(one.of.id, one.of.idle_limit, waiting<maybe<std::int64_t>>(one, "try_reserve", then),
                               wait);
  }

  static auto keeps(runner& one) {
    return [&one](maybe<held_lock> got) {
      if (got && !one.has_left) one.held = *std::move(got);
    };
  }

  void run_step(runner& one, const call_options& wait) {
    one.lock.async_acquire_reserved(one.of.id, waiting<held_lock>(one, "step", keeps(one)), wait);
  }

  void try_acquire(runner& one, const call_options& wait) {
    one.lock.async_try_acquire(waiting<maybe<held_lock>>(one, "try_acquire", keeps(one)), wait);
  }

  void acquire(runner& one, const call_options& wait) {
    auto queue = recipes::mutex_queue({.path = lock_path});
    queue.marks_from = 0;  // as in a long queue
    recipes::async_acquire(one.at.client, std::move(queue), waiting<held_lock>(one, "acquire", keeps(one)), wait);
  }

  void release(runner& one, const call_options& wait) {
    if (std::exchange(one.releases, true)) return;
    ++one.of.releases_begun;
    one.of.relied_on = 0;
    const auto then = [this, &one](const result<void>& ended) {
      one.releases = false;
      if (!ended) failed(ended.error(), {errc::ownership_lost, errc::invalid_state});
    };
    one.lock.async_release_reserved(one.of.id, one.at.call<void>("release", then), wait);
  }

  const simulation& world_;
  random_source random_;
  const bool is_inside_;
  const bool has_right_clocks_;
  bool is_calm_ = false;
  std::array<owner, 2> owners_{{{"run-0"}, {"run-1"}}};
  crew<runner> all_;
  std::vector<recipes::reservation_name> reservations_;
  std::int64_t zxid_ = 0;  ///< At which `reservations_` was read.
  std::pair<std::int64_t, std::int64_t> last_fence_;
};

}  // namespace
}  // namespace of_reservations

exploration_subject mutex_reservation_subject() {
  return {.name = "mutex_reservation",
          .own_nodes = {"/r/"},
          .work = begin_work<of_reservations::reservation_work>,
          .rare_events = with_wrong_clocks(common_events()),
          .trees = {of_reservations::lock_path}};
}

}  // namespace zkr::testing
