#include "testing/exploration/referee.hpp"

#include <utility>

namespace zkr::testing {

std::size_t referee::began() {
  calls_.push_back({.before = given_, .world = world_});
  return calls_.size() - 1;
}

void referee::answered(std::size_t task) {
  if (++calls_[task].answers > 1) broken("one answer", "a call completed twice");
}

void referee::given(std::size_t task, std::int64_t token, bool held, grant_mode mode) {
  const auto& from = calls_[task];
  if (from.world != world_) return;  // the token may date from before the wipe
  if (predates_loss(token)) {
    tokens_.emplace(token, mode);
    return;
  }
  // A fencing token must exceed the tokens that were issued before its acquisition began. If the run keeps the assumptions
  // of the guarantees, a held grant's token must also exceed the tokens that were issued during the acquisition.
  const auto floor = (held && where_ == regime::inside ? given_ : from.before).floor_of(mode);
  if (ordered() && token <= floor) {
    broken("tokens grow", "token " + std::to_string(token) + " was issued after token " + std::to_string(floor));
  }
  if (!tokens_.emplace(token, mode).second)
    broken("tokens grow", "token " + std::to_string(token) + " was issued twice");
  given_.add(token, mode);
}

bool referee::held_now(std::size_t exclusive, std::size_t shared) {
  const auto count = exclusive == 0 ? std::min<std::size_t>(shared, 1) : exclusive + shared;
  const bool more = count > permits_ && count > held_;
  held_ = count;
  if (more && where_ == regime::inside) broken("one holder", std::to_string(count) + " holders at the same time");
  return more;
}

void referee::ended_grant(std::int64_t token, bool held) {
  if (held)
    broken("ended is ended", "the grant with token " + std::to_string(token) + " was held again after it had ended");
}

void referee::used(std::int64_t token) {
  if (predates_loss(token)) return;
  const auto mode = mode_of(token);
  const auto floor = used_.floor_of(mode);
  if (ordered() && token < floor && where_ == regime::inside) {
    broken("one holder", "a write with token " + std::to_string(token) + " was applied after a write with token " +
                             std::to_string(floor) + " while held() was true");
  }
  used_.add(token, mode);
}

void referee::outlived() {
  if (where_ == regime::inside && !(aftermath_.restored && aftermath_.leases_pending))
    broken("leases", "a session ended on the servers while its client still considered the lease valid");
}

void referee::wiped() {
  ++world_;
  tokens_.clear();
  given_ = {};
  used_ = {};
}

void referee::restored() {
  aftermath_.restored = true;
  for (auto& one : calls_) one.may_be_undone = true;
}

void referee::landed(const std::vector<landed_write>& writes, bool condition_repeats) {
  marks before;
  for (const auto& [token, task] : writes) {
    // Skip the writes of grants that are older than a loss of data. `only_while` may wrongly accept such a write, because
    // the former holder's znode, or the version that `only_while` compares, may exist again.
    if ((aftermath_.restored || condition_repeats) && predates_loss(token)) continue;
    const auto mode = mode_of(token);
    const auto floor = before.floor_of(mode);
    if (ordered() && token < floor) {
      return broken("only_while", "a write with token " + std::to_string(token) +
                                      " was applied after a write with token " + std::to_string(floor));
    }
    before.add(token, mode);
  }
  std::vector<std::size_t> times(calls_.size(), 0);
  for (const auto& one : writes) {
    if (one.task < times.size()) ++times[one.task];
  }
  for (std::size_t i = 0; i < calls_.size(); ++i) {
    const bool lasts = calls_[i].world == world_ && !calls_[i].may_be_undone;  // a wipe or a restore can remove a write
    const auto wrong = [&](std::string_view what) {
      broken("writes as told", "write " + std::to_string(i) + " " + std::string(what));
    };
    if (times[i] > 1) return wrong("was applied more than once");
    if (times[i] == 0 && calls_[i].told == told::applied && lasts)
      return wrong("was reported as applied, but was not applied");
    if (times[i] == 1 && calls_[i].told == told::not_applied)
      return wrong("was applied, but was reported as not applied");
  }
}

bool referee::all_answered() const {
  return std::none_of(calls_.begin(), calls_.end(), [](const auto& one) { return one.owed && one.answers == 0; });
}

void referee::finished() {
  if (!all_answered()) broken("one answer", "a call never completed");
}

}  // namespace zkr::testing
