#include "zkrecipes/recipes/config_value.hpp"

#include "sim/subjects/crew.hpp"
#include "sim/subjects/freshness_referee.hpp"
#include "sim/subjects/subjects.hpp"

namespace zkr::testing {
namespace {

struct configured {
  explicit configured(const work_place& place) : at(place) {}

  work_place at;
  config_value<int> value{at.client, {.path = "/limit", .parse = config_number<int>(0, 1'000'000)}};
  bool writes = false;
  bool wrote = false;  ///< At last.
  int last = -1;       ///< Shown.
  subscription watching = {};
};

constexpr const char* nonsense = "nonsense";

/// Everybody writes numbers and nonsense, and follows the value.
class config_value_work final : public exploration_work {
 public:
  config_value_work(const simulation& world, const exploration_schedule& /*in*/) : world_(world) {}

  void join(const work_place& at) override {
    auto& one = all_.join(at);
    one.watching = one.value.observe([this, &one](const config_snapshot<int>& now) { see(one, now); });
    one.value.async_start({}, {.timeout = duration::zero()});
    write(one, std::to_string(++numbers_), {});
  }

  bool act(std::size_t who, const step& what, const call_options& wait) override {
    auto& one = all_[who];
    if (one.writes) return false;
    if (what.kind == step_kind::release) {
      remove(one, wait);
    } else {
      ++numbers_;
      write(one, what.kind == step_kind::write ? std::to_string(numbers_) : nonsense, wait);
    }
    return true;
  }

  bool wiped() override { return true; }

  void calm() override {
    for (auto* const one : all_) one->wrote = false;
    freshness_.calm();
  }

  void look() override {
    if (!freshness_.is_due()) return;
    for (const auto* const one : all_) freshness_.check(one->at, [this, one] { return is_stale(*one); });
  }

  /// Each has written a number once more; all show the last one.
  bool settled() override {
    for (auto* const one : all_) {
      if (!one->writes && !one->wrote) write(*one, std::to_string(++numbers_), {});
    }
    if (!all_.all([](const configured& one) { return one.wrote && !one.writes; })) return false;
    const auto found = world_.find("/limit");
    // A write whose client was closed may come true behind all others: then somebody writes a number once more.
    if (found && found->data == nonsense) {
      all_[0].wrote = false;
      return false;
    }
    return all_.all([&](const configured& one) {
      const auto now = one.value.snapshot();
      return found && now->state == freshness::fresh && !now->problem && now->stat.mzxid == found->stat.mzxid &&
             std::to_string(*now->value) == found->data;
    });
  }

 private:
  /// A fresh snapshot has the number that is stored, or a problem if there is none.
  [[nodiscard]] bool is_stale(const configured& one) const {
    const auto now = one.value.snapshot();
    if (now->state != freshness::fresh) return false;
    const auto stored = number_at(world_, "/limit");
    return stored < 0 ? !now->problem : now->problem || *now->value != stored;
  }

  void write(configured& one, const std::string& data, const call_options& wait) {
    one.writes = true;
    one.wrote = false;
    auto done = one.at.call<stat_t>("set", [this, &one, data](const result<stat_t>& how) {
      one.writes = false;
      one.wrote = how.has_value() && data != nonsense;
      if (!how && how.error().code() == errc::no_node) return create(one, data);
      if (!how) failed(how.error(), {errc::connection_loss, errc::session_moved});
    });
    one.at.client.async_set("/limit", data, any_version, std::move(done), wait);
  }

  void create(configured& one, const std::string& data) {
    one.writes = true;
    auto done = one.at.call<created>("create", [this, &one, data](const result<created>& how) {
      one.writes = false;
      one.wrote = how.has_value() && data != nonsense;
      if (!how) failed(how.error(), {errc::connection_loss, errc::session_moved, errc::node_exists});
    });
    one.at.client.async_create("/limit", data, {}, std::move(done));
  }

  void remove(configured& one, const call_options& wait) {
    one.writes = true;
    one.wrote = false;
    auto done = one.at.call<void>("remove", [this, &one](const result<void>& how) {
      one.writes = false;
      if (!how) failed(how.error(), {errc::connection_loss, errc::session_moved, errc::no_node});
    });
    one.at.client.async_remove("/limit", any_version, std::move(done), wait);
  }

  void see(configured& one, const config_snapshot<int>& now) {
    if (now.value == nullptr && one.last >= 0)
      broken_in_any_case("the last good value stays", "the value disappeared after " + std::to_string(one.last));
    if (now.value == nullptr) return;
    one.last = *now.value;
    if (one.last < 1 || one.last > numbers_)
      broken_in_any_case("no value that nobody wrote", "the reader sees the value " + std::to_string(one.last));
  }

  const simulation& world_;
  crew<configured> all_;
  /// The longest chain follows a delete and a create: a request in flight, a failed read, an exists and another read.
  freshness_referee freshness_{
      world_, 4, [this](std::string what) { broken_in_any_case(freshness_referee::invariant, std::move(what)); }};
  int numbers_ = 0;
};

}  // namespace

exploration_subject config_value_subject() {
  return {.name = "config_value",
          .work = begin_work<config_value_work>,
          .rare_events = common_events(),
          .trees = {"/limit"}};
}

}  // namespace zkr::testing
