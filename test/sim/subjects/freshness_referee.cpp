#include "sim/subjects/freshness_referee.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace zkr::testing {

struct freshness_referee::inquiry {
  std::size_t participant = 0;
  operations client;
  std::function<bool()> differs;
  session_info session;
  tree_version version;
};

freshness_referee::freshness_referee(const simulation& world, int dependent_reads,
                                     std::function<void(std::string)> report)
    : world_(world), dependent_reads_(dependent_reads), report_(std::move(report)) {}

bool freshness_referee::is_due() {
  if (world_.now() < next_look_) return false;
  next_look_ = world_.now() + std::chrono::milliseconds(5);
  return true;
}

void freshness_referee::check(const work_place& at, std::function<bool()> differs) {
  if (busy_.contains(at.number) || at.client.session().state != session_state::connected || !differs()) return;
  busy_.insert(at.number);
  const auto one = std::make_shared<inquiry>(
      inquiry{at.number, at.client, std::move(differs), at.client.session(), current_version()});
  transaction barrier;
  barrier.check("/");
  one->client.async_commit(std::move(barrier), [this, one](const result<std::vector<transaction_result>>& passed) {
    if (passed) return wait(one, dependent_reads_);
    busy_.erase(one->participant);
  });
}

// Replies arrive in order, so each of these requests completes after those that the view has sent before it.
void freshness_referee::wait(const std::shared_ptr<inquiry>& one, int round_trips) {
  if (round_trips > 0) {
    return one->client.async_exists("/", [this, one, round_trips](const result<stat_t>& found) {
      if (found) return wait(one, round_trips - 1);
      busy_.erase(one->participant);
    });
  }
  busy_.erase(one->participant);
  const auto now = one->client.session();
  const bool same_connection = now.generation == one->session.generation && now.connection == one->session.connection;
  if (same_connection && current_version() == one->version && one->differs()) {
    report_("the view of client " + std::to_string(one->participant) + " is fresh, but has missed a change");
  }
}

freshness_referee::tree_version freshness_referee::current_version() const {
  tree_version now;
  for (const auto& path : world_.nodes()) {
    ++now.znodes;
    if (const auto found = world_.find(path)) now.zxid = std::max({now.zxid, found->stat.mzxid, found->stat.pzxid});
  }
  return now;
}

}  // namespace zkr::testing
