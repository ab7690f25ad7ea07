#include <map>
#include <optional>

#include "sim/subjects/crew.hpp"
#include "sim/subjects/freshness_referee.hpp"
#include "sim/subjects/subjects.hpp"
#include "testing/exploration/random_source.hpp"
#include "zkrecipes/recipes/node_cache.hpp"
#include "zkrecipes/recipes/tree_cache.hpp"

namespace zkr::testing {
namespace {

const std::string root = "/t";

/// What a cache shows: path to data and the transaction that wrote it.
using contents = std::map<std::string, std::pair<std::string, std::int64_t>>;

void add(contents& to, const cached_node& one, const std::string& path) {
  to[path] = {one.node->data, one.node->stat.mzxid};
  for (const auto& child : one.children) add(to, *child, path + "/" + child->name);
}

/// A cache of one node, as that of a tree.
struct one_node {
  explicit one_node(const work_place& at) : cache(at.client, {.path = root}) {}
  static constexpr std::size_t deepest = 0;
  /// After a delete and a create: a request in flight, a failed read, an exists and another read.
  static constexpr int dependent_reads = 4;
  node_cache cache;

  [[nodiscard]] contents shown_if_fresh(const contents& otherwise) const {
    const auto now = cache.snapshot();
    return now.state == freshness::fresh ? flat(now) : otherwise;
  }
  [[nodiscard]] static contents flat(const node_snapshot& now) {
    if (now.node == nullptr) return {};
    return {{root, {now.node->data, now.node->stat.mzxid}}};
  }
};

/// For every other process by a watch for each node: where the depth is bounded, though nothing is deeper.
struct whole_tree {
  explicit whole_tree(const work_place& at) : cache(at.client, options(at.number % 2 != 0)) {}
  static constexpr std::size_t deepest = 2;
  /// Up to 7 znodes with a read and a listing each, of which as few as 2 are in flight.
  static constexpr int dependent_reads = 8;
  tree_cache cache;

  [[nodiscard]] contents shown_if_fresh(const contents& otherwise) const { return fresh_contents(cache, otherwise); }
  [[nodiscard]] static contents fresh_contents(const tree_cache& of, const contents& otherwise) {
    const auto now = of.snapshot();
    return now->state == freshness::fresh ? flat(*now) : otherwise;
  }
  [[nodiscard]] static tree_cache_options options(bool bounded) {
    tree_cache_options how{.path = root, .max_in_flight = 3};
    if (bounded) how.max_depth = deepest;
    return how;
  }

  [[nodiscard]] static contents flat(const tree_snapshot& now) {
    contents all;
    if (now.root) add(all, *now.root, now.path);
    return all;
  }
};

template <typename Kind>
struct reader {
  explicit reader(const work_place& place) : at(place), cached(at) {}

  work_place at;
  Kind cached;
  /// A second cache of the same path that comes and goes. Its watch mode differs from that of `cached`.
  std::optional<tree_cache> neighbour = {};
  bool writes = false;
  bool started = false;
  bool busy = false;  ///< Compares with the servers.
  bool compared = false;
  std::int64_t as_of = 0;
  contents shown = {};
  bool fresh = false;
  subscription watching = {};
};

/// Everybody writes, and has a cache.
template <typename Kind>
class cache_work final : public exploration_work {
 public:
  cache_work(const simulation& world, const exploration_schedule& in) : world_(world), random_(in.world.seed) {}

  void join(const work_place& at) override {
    auto& one = all_.join(at);
    one.watching = one.cached.cache.observe([this, &one](const auto& now) { this->see(one, now); });
    start(one);
  }

  bool act(std::size_t who, const step& what, const call_options& wait) override {
    auto& one = all_[who];
    if (one.writes) return false;
    if (random_.below(3) == 0) toggle_neighbour(one);
    one.writes = true;
    auto path = root;
    for (auto depth = random_.below(Kind::deepest + 1); depth > 0; --depth)
      path += "/" + std::to_string(random_.below(2));
    auto client = one.at.client;
    const auto data = std::to_string(++numbers_);
    const auto done = [this, &one](const error* why) {
      one.writes = false;
      if (why != nullptr)
        failed(*why, {errc::connection_loss, errc::session_moved, errc::no_node, errc::node_exists, errc::not_empty});
    };
    if (what.kind == step_kind::release) {
      client.async_remove(
          path, any_version,
          one.at.template call<void>("remove", [done](const result<void>& how) { done(how ? nullptr : &how.error()); }),
          wait);
    } else if (what.kind == step_kind::acquire) {
      client.async_create(path, data, {},
                          one.at.template call<created>(
                              "create", [done](const result<created>& how) { done(how ? nullptr : &how.error()); }),
                          wait);
    } else {
      client.async_set(path, data, any_version,
                       one.at.template call<stat_t>(
                           "set", [done](const result<stat_t>& how) { done(how ? nullptr : &how.error()); }),
                       wait);
    }
    return true;
  }

  void calm() override {
    freshness_.calm();
    neighbours_.calm();
  }

  void look() override {
    if (!freshness_.is_due()) return;
    for (const auto* const one : all_) {
      freshness_.check(one->at, [this, one] {
        const auto expected = there();
        return one->cached.shown_if_fresh(expected) != expected;
      });
      neighbours_.check(one->at, [this, one] {
        const auto expected = there();
        return one->neighbour && whole_tree::fresh_contents(*one->neighbour, expected) != expected;
      });
    }
  }

  bool wiped() override {
    history_lost_ = true;
    return true;
  }

  /// Nobody writes any more, each has compared, and shows what is there.
  bool settled() override {
    if (!all_.all([](const auto& one) { return !one.writes; })) return false;
    for (auto* const one : all_) {
      if (!one->busy && !one->started) start(*one);
      if (!one->busy && one->started && !one->compared) compare(*one);
    }
    return all_.all([&](const auto& one) { return one.compared && !one.busy && one.fresh && one.shown == there(); });
  }

 private:
  static void toggle_neighbour(reader<Kind>& one) {
    if (one.neighbour) return one.neighbour.reset();
    one.neighbour.emplace(one.at.client, whole_tree::options(Kind::deepest > 0 && one.at.number % 2 == 0));
    one.neighbour->async_start({});
  }

  void stale(std::string what) { broken_in_any_case(freshness_referee::invariant, std::move(what)); }

  void start(reader<Kind>& one) {
    one.busy = true;
    one.cached.cache.async_start(one.at.template call<void>("start", [this, &one](const result<void>& how) {
      one.busy = false;
      one.started = how.has_value();
      if (!how) failed(how.error());
    }));
  }

  void compare(reader<Kind>& one) {
    one.busy = true;
    one.cached.cache.async_refresh(one.at.template call<void>("refresh", [this, &one](const result<void>& how) {
      one.busy = false;
      one.compared = how.has_value();
      if (!how) failed(how.error());
    }));
  }

  template <typename Snapshot>
  void see(reader<Kind>& one, const Snapshot& now) {
    one.shown = Kind::flat(now);
    one.fresh = now.state == freshness::fresh;
    if (history_lost_) return;
    if (now.as_of < one.as_of)
      broken("never back", "as_of went back from " + std::to_string(one.as_of) + " to " + std::to_string(now.as_of));
    one.as_of = now.as_of;
    for (const auto& [path, what] : one.shown) {
      const auto [known, first] = written_.emplace(std::pair(path, what.second), what.first);
      if (!first && known->second != what.first) broken("whole nodes", path + " has data that does not match its stat");
    }
  }

  [[nodiscard]] contents there() const {
    contents all;
    for (const auto& path : world_.nodes(root)) {
      const auto found = world_.find(path);
      all[path] = {found->data, found->stat.mzxid};
    }
    return all;
  }

  const simulation& world_;
  random_source random_;
  crew<reader<Kind>> all_;
  freshness_referee freshness_{world_, Kind::dependent_reads, [this](std::string what) { stale(std::move(what)); }};
  freshness_referee neighbours_{world_, whole_tree::dependent_reads,
                                [this](std::string what) { stale(std::move(what)); }};
  int numbers_ = 0;
  bool history_lost_ = false;  ///< By the server: its transactions are numbered anew.
  std::map<std::pair<std::string, std::int64_t>, std::string> written_;  ///< What anybody has seen.
};

}  // namespace

exploration_subject node_cache_subject() {
  return {
      .name = "node_cache", .work = begin_work<cache_work<one_node>>, .rare_events = common_events(), .trees = {root}};
}
exploration_subject tree_cache_subject() {
  return {.name = "tree_cache",
          .work = begin_work<cache_work<whole_tree>>,
          .rare_events = common_events(),
          .trees = {root}};
}

}  // namespace zkr::testing
