#include "testing/sim_names.hpp"

#include <algorithm>
#include <utility>

namespace zkr::testing {
namespace {

std::string host_name_of(std::size_t server) { return "zk" + std::to_string(server); }

}  // namespace

sim_names::sim_names(sim_world& world, std::size_t servers, std::function<void()> has_output)
    : world_(world), other_ensemble_(world, std::move(has_output)), closed_port_(world, [] {}) {
  // The other ensemble has different session IDs and a higher zxid. With a lower zxid, it would turn our clients away.
  constexpr std::int64_t other_server_id = 77;
  const auto own_id = std::exchange(world.rules.first_server_id, other_server_id);
  other_ensemble_.restart_empty();
  world.rules.first_server_id = own_id;
  other_ensemble_.serving().begin_epoch(std::int64_t{1000} << 32U);
  closed_port_.kill();
  while (addresses_.size() < servers) addresses_.push_back(new_address());
  publish();
}

std::string sim_names::new_address() { return "127.0.1." + std::to_string(++addresses_used_); }

std::string sim_names::host_list(const std::vector<std::size_t>& servers) {
  std::string all;
  for (const auto one : servers) all.append(all.empty() ? "" : ",").append(host_name_of(one));
  return all;
}

void sim_names::look_up(const std::vector<transport::server_name>& servers,
                        std::function<void(const transport::lookup_progress&)> report) {
  transport::lookup_answers answers;
  for (std::size_t i = 0; i < records_.size(); ++i) {
    const auto name = host_name_of(i);
    if (first_failing && i >= *first_failing) {
      answers.emplace(name, error(errc::io_error, "connect", {}, name + ": the name server has failed"));
    } else {
      answers.emplace(name, std::vector{records_[i]});
    }
  }
  auto progress = transport::progress_of(servers, answers, {.arrange = [](auto&) {}});
  world_.clock.schedule(world_.clock.now() + 2 * world_.latency() + delay,
                        [report = std::move(report), progress = std::move(progress)] { report(progress); });
}

// A client's first session has to trust DNS, so only a host that knows its ensemble meets the other one.
std::size_t sim_names::route(const sim_host& from, const std::string& ip) const {
  const auto found = std::find(addresses_.begin(), addresses_.end(), ip);
  if (found != addresses_.end()) return static_cast<std::size_t>(found - addresses_.begin());
  return addresses_.size() + (from.knows_ensemble ? 0 : 1);
}

void sim_names::move(std::size_t server) { addresses_.at(server) = new_address(); }

bool sim_names::is_foreign(std::int64_t session) const {
  return other_ensemble_.serving().sessions().find(session) != nullptr;
}

}  // namespace zkr::testing
