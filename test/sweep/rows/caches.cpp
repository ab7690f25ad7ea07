// node_cache, tree_cache, config_value, config_store and change_notifications.

#include <algorithm>

#include "sweep/rows/rows.hpp"
#include "zkrecipes/recipes/change_notifications.hpp"
#include "zkrecipes/recipes/config_store.hpp"
#include "zkrecipes/recipes/config_value.hpp"
#include "zkrecipes/recipes/tree_cache.hpp"

namespace zkr::sweep {
namespace of_caches {
namespace {

constexpr const char* leaf = "/c/leaf";

std::function<std::string()> leaf_data(party& p) {
  return [&p] { return p.world.data(leaf); };
}

/// What a snapshot shows of the leaf.
struct sight {
  std::shared_ptr<const node> found;
  freshness state;

  [[nodiscard]] std::string text() const { return state != freshness::fresh ? "stale" : found ? found->data : ""; }
};

sight in(const node_snapshot& now) { return {now.node, now.state}; }
sight in(const tree_snapshot& now) {
  const auto* const found = now.find(leaf);
  return {found == nullptr ? nullptr : found->node, now.state};
}
sight in(const snapshot_ptr<tree_snapshot>& now) { return in(*now); }

/// The operations that both caches have.
template <typename Cache, typename Snapshot>
table rows_of_cache(const recipe& on, const std::string& name, const std::string& path) {
  const auto start = [path](party& p) {
    auto& cache = p.keep(Cache(p.client, {.path = path}));
    cache.async_start(p.done(), p.wait);
    p.eventually("the cache is up to date", [&p, &cache] { return in(cache.snapshot()).text() == p.world.data(leaf); });
  };
  const auto started = [name, start](party& p) { p.run({name + ".start", {}, start}); };
  const auto note_zxid = [](party& p) { return p.number = p.world.sim.find(leaf)->stat.mzxid; };
  const auto has_caught_up = [](party& p) {
    if (!p.has<Cache>()) return false;
    const auto seen = in(p.get<Cache>().snapshot());
    return seen.found && seen.found->stat.mzxid >= p.number;
  };
  const auto refresh = [note_zxid](party& p) {
    note_zxid(p);
    p.get<Cache>().async_refresh(p.done(), p.wait);
  };
  // The zxid of a write elsewhere, which the cache cannot learn from its watch.
  const auto write_elsewhere = [started](party& p) {
    started(p);
    p.world.who("x").run(set_znode("/elsewhere"));
  };
  const auto wait_for = [note_zxid](party& p) {
    const auto zxid = std::max(note_zxid(p), p.world.sim.find("/elsewhere")->stat.mzxid);
    p.get<Cache>().async_wait_for(zxid, p.done(), p.wait);
  };
  const auto observe = [path](party& p) {
    auto& cache = p.keep(Cache(p.client, {.path = path}));
    p.keep(cache.observe([&p, see = reports(p, leaf_data(p))](const Snapshot& now) {
      p.expect(!in(now).text().empty(), "a fresh snapshot has the leaf");
      see(in(now).text());
    }));
    cache.async_start({}, p.wait);
  };
  const auto set = set_znode(leaf);
  return {
      {on, {name + ".start", {}, start, {}, has_caught_up}, {set}},
      {on, {name + ".refresh", started, refresh, {}, has_caught_up}, {set}},
      {on, {name + ".wait_for", write_elsewhere, wait_for, {}, has_caught_up}, {set}},
      {on, {name + ".observe", {}, observe}, {set}},
  };
}

// ---- config_value ----

using text_value = config_value<std::string>;

text_value& new_value(party& p) {
  return p.keep(text_value(p.client, {leaf, [](const std::string& data) { return result<std::string>(data); }}));
}

void start_value(party& p) {
  auto& value = new_value(p);
  value.async_start(p.done(), p.wait);
  p.eventually("the value is up to date", [&p, &value] {
    const auto now = value.value();
    return now && *now == p.world.data(leaf);
  });
}

void observe_value(party& p) {
  auto& value = new_value(p);
  p.keep(value.observe(
      [see = reports(p, leaf_data(p))](const config_snapshot<std::string>& now) { see(now.value ? *now.value : ""); }));
  value.async_start({}, p.wait);
}

// ---- config_store ----

config_store& store_of(party& p) {
  return p.object<config_store>(config_store_options{.path = "/store", .part_bytes = 64});
}

/// The lines of the store's index that describe generations, starting with the current one.
std::vector<std::string> generations(scene& world) {
  std::vector<std::string> lines;
  const auto index = world.data("/store");
  for (auto end = index.find('\n'); end != std::string::npos && end + 1 < index.size();
       end = index.find('\n', end + 1)) {
    lines.push_back(index.substr(end + 1, index.find('\n', end + 1) - end - 1));
  }
  return lines;
}

/// The first piece of a generation.
std::string text_of(scene& world, const std::string& line) {
  const auto uuid = line.find(' ') + 1;
  return world.data("/store/data-" + line.substr(uuid, line.find(' ', uuid) - uuid) + "-0");
}

/// Counts the generations in which the party's key has appeared.
int own_publications(party& p) {
  int times = 0;
  bool in_newer = false;
  for (const auto& line : generations(p.world)) {
    const bool in_this = contains(text_of(p.world, line), p.token());
    times += static_cast<int>(in_this && !in_newer);
    in_newer = in_this;
  }
  return times;
}

handler<config_published> publishes(party& p) {
  return p.done<config_published>(
      [&p](config_published& end) { p.world.once("generation " + std::to_string(end.generation) + " was published"); });
}

/// The long value needs a second piece.
void publish(party& p) {
  store_of(p).async_publish({{p.token(), "1"}, {"z", std::string(64, 'z')}}, {}, publishes(p), p.wait);
}
void replace(party& p) { store_of(p).async_replace({{p.token(), "1"}}, {}, publishes(p), p.wait); }
/// Each call has a generation of its own, because a rollback to the current content publishes nothing.
void roll_back(party& p) {
  store_of(p).async_rollback(static_cast<std::uint64_t>(p.index) + 1, {}, publishes(p), p.wait);
}

void publish_generations(scene& world, std::initializer_list<const char*> values) {
  for (const auto* value : values) {
    world.who("x").run({.name = "config_store.replace", .start = [value](party& x) {
                          store_of(x).async_replace({{"key", value}}, {}, publishes(x));
                        }});
  }
}

/// A publication deletes the pieces that earlier ones have left.
void expect_no_orphans(scene& world) {
  world.who("x").run({"config_store.replace", {}, replace});
  world.require(check::leftover, "all pieces belong to a generation", [&] {
    const auto pieces = world.below("/store");
    return std::all_of(pieces.begin(), pieces.end(), [&](const std::string& path) {
      const auto uuid = path.find('-') + 1;
      return contains(world.data("/store"), path.substr(uuid, path.rfind('-') - uuid));
    });
  });
}

operation rollback() {
  return {.name = "config_store.rollback",
          .prepare = [](party& p) { p.number = static_cast<std::int64_t>(generations(p.world).size()); },
          .start = roll_back,
          .applied =
              [](party& p) {
                const auto all = generations(p.world);
                return static_cast<int>(std::count_if(all.begin(), all.end() - p.number, [&](const std::string& line) {
                  return text_of(p.world, line) == "key=" + std::to_string(p.index) + "\n";
                }));
              }};
}

std::function<std::string()> current_generation(party& p) {
  return [&p] { return std::to_string(generations(p.world).size()); };
}

void start_store(party& p) {
  auto& store = store_of(p);
  store.async_start(p.done(), p.wait);
  p.eventually("the store is up to date", [&store, truth = current_generation(p)] {
    return std::to_string(store.snapshot()->generation) == truth();
  });
}

void observe_store(party& p) {
  auto& store = p.keep(config_store(p.client, {.path = "/store"}));
  p.keep(store.observe(
      [see = reports(p, current_generation(p))](const config_view& now) { see(std::to_string(now.generation)); }));
  store.async_start({}, p.wait);
}

void history(party& p) {
  using list = std::vector<config_generation>;
  store_of(p).async_history(p.done<list>([&p](list& all) { p.expect(all.size() >= 2, "none is missing"); }), p.wait);
}

void content(party& p) {
  store_of(p).async_content(1, p.done<config_content>([&p](config_content& found) {
    p.expect(found == config_content{{"key", "first"}}, "it is the first generation");
  }),
                            p.wait);
}

void differences(party& p) {
  using list = std::vector<config_difference>;
  store_of(p).async_diff(1, 2, p.done<list>([&p](list& all) { p.expect(all.size() == 1, "one key differs"); }), p.wait);
}

// ---- change_notifications ----

change_notifications& notices_of(party& p) {
  return p.object<change_notifications>(change_notifications_options{"/changes"});
}

operation announce() {
  return {.name = "change_notifications.publish",
          .start =
              [](party& p) {
                transaction update;
                update.set(leaf, p.token());
                notices_of(p).async_publish(p.token(), update, p.done<std::int64_t>(), p.wait);
              },
          .applied = [](party& p) { return p.world.count_below("/changes", p.token()); }};
}

void observe_notices(party& p) {
  const auto see = reports(p, [&p] {
    std::string all;
    for (const auto& path : p.world.below("/changes")) all += p.world.data(path);
    return all;
  });
  p.keep(notices_of(p).observe([see, all = std::string()](const change_report& report) mutable {
    for (const auto& one : report.changes) all += one.data;
    see(all);
  }));
}

}  // namespace
}  // namespace of_caches

table cache_rows() {
  using namespace of_caches;
  const recipe on{.remains = {leaf, "/elsewhere", "/changes/change_*", "/changes-receipts"},
                  .set_up = [](scene& world) { world.ensure(leaf, "old"); }};
  const recipe store{{"/store/data-*"},
                     [](scene& world) {
                       publish_generations(world, {"first", "second"});
                     },
                     expect_no_orphans};
  const recipe with_history{{"/store/data-*"},
                            [](scene& world) {
                              publish_generations(world, {"0", "1", "2", "3", "last"});
                            },
                            expect_no_orphans};
  const operation publication{"config_store.publish", {}, publish, own_publications};
  table all = {
      {on, {"config_value.start", {}, start_value}, {set_znode(leaf)}},
      {on, {"config_value.observe", {}, observe_value}, {set_znode(leaf)}},

      {store, publication, {publication}},
      {store, {"config_store.replace", {}, of_caches::replace, own_publications}, {publication}},
      {with_history, rollback(), {publication}},
      {store, {"config_store.start", {}, start_store}, {publication}},
      {store, {"config_store.observe", {}, observe_store}, {publication}},
      {store, {"config_store.history", {}, history}, {publication}},
      {store, {"config_store.content", {}, content}, {publication}},
      {store, {"config_store.diff", {}, differences}, {publication}},

      {on, announce(), {announce()}},
      {on, {"change_notifications.observe", {}, observe_notices}, {announce()}},
  };
  for (const auto& more : {rows_of_cache<node_cache, node_snapshot>(on, "node_cache", leaf),
                           rows_of_cache<tree_cache, tree_snapshot>(on, "tree_cache", "/c")}) {
    all.insert(all.end(), more.begin(), more.end());
  }
  return all;
}

}  // namespace zkr::sweep
