#include "zkrecipes/recipes/shared_value.hpp"

#include "sim/subjects/crew.hpp"
#include "sim/subjects/subjects.hpp"
#include "sim/subjects/write_book.hpp"

namespace zkr::testing {
namespace {

struct writer {
  explicit writer(const work_place& place) : at(place) {}

  work_place at;
  shared_value value{at.client, {.path = "/v"}};
  bool writes = false;
  bool wrote_at_last = false;
};

/// Everybody appends names to one value.
class shared_value_work final : public exploration_work {
 public:
  shared_value_work(const simulation& world, const exploration_schedule& /*in*/) : world_(world) {}

  void join(const work_place& at) override { append(all_.join(at), {}); }

  bool act(std::size_t who, const step& /*what*/, const call_options& wait) override {
    if (all_[who].writes) return false;
    append(all_[who], wait);
    return true;
  }

  void calm() override {
    for (auto* const one : all_) one->wrote_at_last = false;
  }

  bool settled() override {
    for (auto* const one : all_) {
      if (!one->writes && !one->wrote_at_last) append(*one, {});
    }
    if (!all_.all([](const writer& one) { return one.wrote_at_last && !one.writes; })) return false;
    const auto value = world_.find("/v")->data;
    names_.each([&](const std::string& name) {
      std::size_t times = 0;
      for (auto at = value.find(name); at != std::string::npos; at = value.find(name, at + 1)) ++times;
      if (const auto wrong = names_.wrong(name, times)) broken(wrong->invariant, wrong->text);
    });
    for (const auto& one : seen_) {
      if (!value.starts_with(one)) broken("no update is lost", one + " is missing from the value");
    }
    return true;
  }

 private:
  void append(writer& one, const call_options& wait) {
    one.writes = true;
    const auto name = names_.begin();
    auto done = one.at.call<node>("update", [this, &one, name](const result<node>& written) {
      one.writes = false;
      one.wrote_at_last = written.has_value();
      names_.answered(name, written);
      if (!written) return failed(written.error());
      if (!written->data.ends_with(name)) broken("writes as told", "an update returned the value of another update");
      seen_.push_back(written->data);
    });
    one.value.async_update([name](const std::string& now) { return now + name; }, std::move(done), wait);
  }

  const simulation& world_;
  crew<writer> all_;
  write_book names_;
  std::vector<std::string> seen_;  ///< What the value was after each update that is certain.
};

}  // namespace

exploration_subject shared_value_subject() {
  return {.name = "shared_value",
          .own_nodes = {"/v/"},
          .work = begin_work<shared_value_work>,
          .rare_events = common_events(),
          .trees = {"/v"}};
}

}  // namespace zkr::testing
