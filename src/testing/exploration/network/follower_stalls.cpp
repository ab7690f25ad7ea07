#include "testing/exploration/network/follower_stalls.hpp"

#include <algorithm>
#include <utility>

#include "testing/exploration/random_source.hpp"
#include "testing/sim_held_write.hpp"

namespace zkr::testing {

bool follower_stalls::occur_in(const exploration_schedule& schedule) {
  return std::any_of(schedule.steps.begin(), schedule.steps.end(), [](const step& one) { return handles(one.kind); });
}

bool follower_stalls::start(std::size_t place, participant& whom) {
  if (world_.server_count() == 1) return false;
  ensemble_ = &ensemble_of(whom.process());
  const auto& one = schedule_.steps[place];
  if (one.kind == step_kind::hold_write) {
    hold_write(place, whom);
    return true;
  }
  const auto server = whom.process().server().value_or(0) % world_.server_count();
  const auto followed = ensemble_->member(server).followed();
  const auto how = one.count % ways;
  if (how != paused && ensemble_->member(server).current_role() != sim_member::role::following) return false;
  if (how == paused) world_.pause_server(server);
  if (how == to_leader || how == both_ways) ensemble_->wires().stall(server, followed);
  if (how == from_leader || how == both_ways) ensemble_->wires().stall(followed, server);
  links_.emplace(place, stalled_link{server, followed});
  return true;
}

void follower_stalls::hold_write(std::size_t place, participant& whom) {
  const auto& one = schedule_.steps[place];
  // The seed uses the step's time instead of its index, because shrink() changes the index when it removes other steps.
  random_source random(schedule_.world.seed + static_cast<std::uint64_t>(one.at.count()));
  held_write_options options{.skip = one.count, .steered = !random.one_in(6)};
  if (random.one_in(3)) options.release_after = random.below(1 + random.below(4));
  if (schedule_.world.observers != 0 && !random.one_in(4)) {
    move_to_server(whom.process(), world_.server_count() - 1);
  } else if (const auto leader = world_.leader(); leader && whom.process().server() == leader) {
    move_to_server(whom.process(), (*leader + 1) % world_.server_count());
  }
  holds_.emplace(place, hold{std::make_shared<held_write>(whom.process(), options), whom.number()});
}

void follower_stalls::finish(std::size_t place) {
  if (const auto ended = holds_.extract(place)) return ended.mapped().write->release();
  const auto& one = schedule_.steps[place];
  const auto [server, followed] = links_.extract(place).mapped();
  const auto how = one.count % ways;
  ensemble_->occupy_leader(one.offset);
  if (how == paused) world_.resume_server(server);
  if (how == to_leader || how == both_ways) ensemble_->wires().end_stall(server, followed);
  if (how == from_leader || how == both_ways) ensemble_->wires().end_stall(followed, server);
}

void follower_stalls::look() {
  for (auto& [place, one] : holds_) {
    if (one.was_holding == one.write->holds()) continue;
    one.was_holding = one.write->holds();
    into_.note(
        history_entry::kind::step, one.whom, static_cast<std::int64_t>(place), 0,
        one.was_holding ? "its server stalls with a write" : "the held write goes on, just before another write");
  }
}

}  // namespace zkr::testing
