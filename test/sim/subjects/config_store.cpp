#include "zkrecipes/recipes/config_store.hpp"

#include <map>
#include <sstream>

#include "sim/subjects/crew.hpp"
#include "sim/subjects/freshness_referee.hpp"
#include "sim/subjects/subjects.hpp"
#include "sim/subjects/write_book.hpp"

namespace zkr::testing {
namespace {

const std::string path = "/config";
constexpr std::size_t keys = 4;
constexpr std::size_t part_bytes = 64;  // so that a content has several parts

/// Keys that all say the same, so that a mixture shows.
config_content content_of(const std::string& name) {
  config_content all;
  for (std::size_t i = 0; i < keys; ++i) all["a-rather-long-key-" + std::to_string(i)] = name;
  return all;
}

/// Whose content it is; empty: nobody's.
std::string name_of(const config_content& content) {
  if (content.empty()) return {};
  const auto& name = content.begin()->second;
  return content == content_of(name) ? name : std::string();
}

/// With an ACL of its own, a store does not read that of its znode. The seeds in rare_events_test.cpp depend on that.
struct publisher {
  publisher(const work_place& place, std::size_t history)
      : at(place), store(at.client, {.path = path, .history = history, .part_bytes = part_bytes, .acl = open_acl()}) {}

  work_place at;
  config_store store;
  bool busy = false;
  bool published = false;  ///< At last.
  std::uint64_t last = 0;  ///< Shown.
  subscription watching = {};
};

/// Everybody publishes, rolls back, and follows.
class config_store_work final : public exploration_work {
 public:
  config_store_work(const simulation& world, const exploration_schedule& in)
      : world_(world), history_(in.world.seed % 4 < 2 ? 1000 : short_history) {}

  void join(const work_place& at) override {
    auto& one = all_.join(at, history_);
    one.watching = one.store.observe([this, &one](const config_view& now) { see(one, now); });
    one.store.async_start({}, {.timeout = duration::zero()});
    publish(one, {});
  }

  bool act(std::size_t who, const step& what, const call_options& wait) override {
    auto& one = all_[who];
    if (one.busy) return false;
    if (what.kind == step_kind::release && one.last > 1) {
      roll_back(one, wait);
    } else {
      publish(one, wait);
    }
    return true;
  }

  /// A long history is read when somebody asks for it: nothing of it goes.
  void look() override {
    if (history_ == short_history) read_index();
    if (!freshness_.is_due()) return;
    for (const auto* const one : all_) freshness_.check(one->at, [this, one] { return is_stale(*one); });
  }

  void calm() override {
    for (auto* const one : all_) one->published = false;
    freshness_.calm();
    read_index();
  }

  /// Each has published once more, and sees the last one.
  bool settled() override {
    for (auto* const one : all_) {
      if (!one->busy && !one->published) publish(*one, {});
    }
    if (!all_.all([](const publisher& one) { return one.published && !one.busy; })) return false;
    read_index();
    const auto last = data_lost() ? newest_ : contents_.rbegin()->first;
    if (!all_.all([&](const publisher& one) {
          const auto now = one.store.snapshot();
          return one.last == last && now->state == freshness::fresh;
        })) {
      return false;
    }
    std::map<std::string, std::size_t> there;
    for (const auto& [number, name] : contents_) ++there[name];
    names_.each([&](const std::string& name) {
      const auto times = there[name] - std::min(there[name] - std::min<std::size_t>(there[name], 1), copies_[name]);
      if (const auto wrong = names_.wrong(name, times)) broken(wrong->invariant, wrong->text);
    });
    return true;
  }

 private:
  static constexpr std::size_t short_history = 2;

  [[nodiscard]] bool is_stale(const publisher& one) {
    read_index();
    const auto now = one.store.snapshot();
    return now->state == freshness::fresh && !contents_.empty() && now->generation < contents_.rbegin()->first;
  }

  /// Writes down the contents of the generations that are new.
  void read_index() {
    const auto index = world_.find(path);
    if (!index || index->stat.mzxid == changed_) return;
    changed_ = index->stat.mzxid;
    std::istringstream lines(index->data);
    std::string line;
    std::getline(lines, line);
    newest_ = 0;
    while (std::getline(lines, line)) {
      std::istringstream words(line);
      std::uint64_t number = 0;
      std::string uuid;
      std::size_t pieces = 0;
      words >> number >> uuid >> pieces;
      newest_ = std::max(newest_, number);
      if (contents_.contains(number)) continue;
      const auto name_of_piece = (path + "/data-").append(uuid).append("-");
      std::string text;
      for (std::size_t i = 0; i < pieces; ++i) {
        const auto piece = world_.find(name_of_piece + std::to_string(i));
        if (!piece)
          return broken("whole generations", "a piece of generation " + std::to_string(number) + " is missing");
        text += piece->data;
      }
      const auto content = parse_config(text);
      const auto name = content ? name_of(*content) : std::string();
      if (name.empty())
        broken("whole generations",
               "generation " + std::to_string(number) + " mixes the content of several publications");
      contents_[number] = name;
    }
  }

  /// Whether that is the content of a generation, as far as is known.
  bool holds(std::uint64_t number, const std::string& name) {
    read_index();
    return contents_.emplace(number, name).first->second == name;
  }

  void publish(publisher& one, const call_options& wait) {
    one.busy = true;
    const auto name = names_.begin();
    auto done = one.at.call<config_published>("publication", [this, &one, name](const result<config_published>& how) {
      names_.answered(name, how);
      answered(one, name, how);
    });
    one.store.async_replace(content_of(name), {}, std::move(done), wait);
  }

  void roll_back(publisher& one, const call_options& wait) {
    one.busy = true;
    const auto to = one.last - 1;
    const auto name = contents_[to];
    ++copies_[name];
    auto done = one.at.call<config_published>("rollback", [this, &one, name](const result<config_published>& how) {
      if (how ? how->changes.empty() : how.error().outcome() == outcome::not_applied) --copies_[name];
      answered(one, name, how);
    });
    one.store.async_rollback(to, {}, std::move(done), wait);
  }

  void answered(publisher& one, const std::string& name, const result<config_published>& how) {
    one.busy = false;
    one.published = how.has_value();
    // A short history does not have what it was to go back to, or does not tell what became of it.
    if (!how && history_ == short_history) return failed(how.error(), {errc::no_node, errc::connection_loss});
    if (!how) return failed(how.error());
    if (!holds(how->generation, name)) {
      broken("writes as told", "generation " + std::to_string(how->generation) + " belongs to another publisher");
    }
    if (one.store.snapshot()->generation < how->generation)
      broken("never back", "a publisher does not see its own publication");
  }

  void see(publisher& one, const config_view& now) {
    if (now.generation < one.last)
      broken("never back", "a reader went back from generation " + std::to_string(one.last) + " to " +
                               std::to_string(now.generation));
    if (now.problem && now.problem->code() != errc::no_node) failed(*now.problem);
    one.last = now.generation;
    if (now.generation == 0) return;
    if (!holds(now.generation, name_of(*now.content))) {
      broken("whole generations", "a reader sees different content for generation " + std::to_string(now.generation));
    }
  }

  const simulation& world_;
  const std::size_t history_;
  crew<publisher> all_;
  freshness_referee freshness_{world_, 4,
                               [this](std::string what) { broken(freshness_referee::invariant, std::move(what)); }};
  write_book names_;
  std::map<std::string, std::size_t> copies_;      ///< By roll-backs, at most.
  std::int64_t changed_ = 0;                       ///< The index, at the last look.
  std::map<std::uint64_t, std::string> contents_;  ///< Of each generation.
  std::uint64_t newest_ = 0;                       ///< The last generation in the index.
};

}  // namespace

exploration_subject config_store_subject() {
  return {.name = "config_store",
          .own_nodes = {path + "/publisher-"},
          .work = begin_work<config_store_work>,
          .rare_events = common_events(),
          .trees = {path}};
}

}  // namespace zkr::testing
