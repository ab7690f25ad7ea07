#include "zkrecipes/recipes/change_notifications.hpp"

#include <map>

#include "recipes/change_notifications/change_watch.hpp"
#include "sim/subjects/crew.hpp"
#include "sim/subjects/subjects.hpp"
#include "sim/subjects/write_book.hpp"

namespace zkr::testing {
namespace {

/// Publishes, and reads what all publish.
struct announcer {
  announcer(const work_place& place, change_notifications_options options)
      : at(place), changes(at.client, std::move(options)) {}

  work_place at;
  change_notifications changes;
  bool busy = false;
  bool published = false;                          ///< At last.
  std::int64_t last = 0;                           ///< Heard of.
  std::map<std::string, std::int64_t> heard = {};  ///< Name to transaction.
  std::optional<time_point> missed = {};           ///< When it was last told that it may have missed some.
  subscription reading = {};
};

class change_notifications_work final : public exploration_work {
 public:
  change_notifications_work(const simulation& world, const exploration_schedule& in)
      : world_(world), removes_(in.world.seed % 4 >= 2), counts_as_large_(in.world.seed % 8 >= 4) {}

  void join(const work_place& at) override {
    change_notifications_options options{.path = "/changes"};
    options.retention = removes_ ? std::optional<duration>(std::chrono::milliseconds(500)) : std::nullopt;
    auto& one = all_.join(at, options);
    subscribe(one, options);
    publish(one, {});
  }

  bool act(std::size_t who, const step& /*what*/, const call_options& wait) override {
    if (all_[who].busy) return false;
    publish(all_[who], wait);
    return true;
  }

  void calm() override {
    for (auto* const one : all_) one->published = false;
  }

  /// Each has published once more, and all have heard of all that they were not told to have missed.
  bool settled() override {
    for (auto* const one : all_) {
      if (!one->busy && !one->published) publish(*one, {});
    }
    if (!all_.all([&](const announcer& one) { return one.published && !one.busy && heard_all(one); })) return false;
    if (removes_) return true;
    std::map<std::string, std::size_t> there;
    for (const auto& path : world_.nodes("/changes/")) ++there[world_.find(path)->data];
    names_.each([&](const std::string& name) {
      if (const auto wrong = names_.wrong(name, there[name])) broken(wrong->invariant, wrong->text);
    });
    return true;
  }

 private:
  void subscribe(announcer& one, const change_notifications_options& options) {
    const auto handler = [this, &one](const change_report& report) { hear(one, report); };
    const recipes::change_reader_settings large{options.path, options.prefix, options.retention, 1};
    one.reading = counts_as_large_
                      ? std::make_shared<recipes::change_watch>()->begin(one.at.client, large, std::nullopt, handler)
                      : one.changes.observe(handler);
  }

  void publish(announcer& one, const call_options& wait) {
    one.busy = true;
    const auto name = names_.begin();
    auto done = one.at.call<std::int64_t>("publication",
                                          [this, &one, name, began = world_.now()](const result<std::int64_t>& zxid) {
                                            one.busy = false;
                                            one.published = zxid.has_value();
                                            names_.answered(name, zxid);
                                            if (!zxid) return failed(zxid.error());
                                            published_.push_back({name, *zxid, began});
                                          });
    one.changes.async_publish(name, {}, std::move(done), wait);
  }

  void hear(announcer& one, const change_report& report) {
    if (report.may_have_missed) one.missed = world_.now();
    for (const auto& each : report.changes) {
      if (each.czxid <= one.last)
        broken("told once and in order", each.data + " was delivered after a later notification");
      if (!one.heard.emplace(each.data, each.czxid).second)
        broken("told once and in order", each.data + " was delivered twice");
      one.last = each.czxid;
    }
  }

  /// A reader cannot know of a notification that a restore has undone before the reader saw it.
  [[nodiscard]] bool exists(const std::string& name) const {
    const auto all = world_.nodes("/changes/");
    return std::any_of(all.begin(), all.end(), [&](const auto& path) { return world_.find(path)->data == name; });
  }

  [[nodiscard]] bool heard_all(const announcer& one) const {
    return one.missed && std::all_of(published_.begin(), published_.end(), [&](const publication& each) {
             const auto heard = one.heard.find(each.name);
             if (heard == one.heard.end()) return each.began <= *one.missed || (restored() && !exists(each.name));
             return heard->second == each.zxid || data_lost();  // The attempt that was heard may be gone.
           });
  }

  struct publication {
    std::string name;
    std::int64_t zxid;
    time_point began;
  };

  const simulation& world_;
  const bool removes_;          ///< Old ones.
  const bool counts_as_large_;  ///< The readers use a persistent watch from the second notification on.
  crew<announcer> all_;
  write_book names_;
  std::vector<publication> published_;  ///< For certain.
};

}  // namespace

exploration_subject change_notifications_subject() {
  return {.name = "change_notifications",
          .own_nodes = {"/changes-receipts/"},
          .work = begin_work<change_notifications_work>,
          .rare_events = common_events(),
          .trees = {"/changes", "/changes-receipts"}};
}

}  // namespace zkr::testing
