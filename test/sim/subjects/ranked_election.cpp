#include <chrono>
#include <memory>

#include "sim/subjects/subjects.hpp"
#include "zkrecipes/recipes/kit/helpers.hpp"
#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/timer.hpp"

namespace zkr::testing {
namespace {

/// The application behind one campaign. It draws a priority, may have a period of bad health, and may request handoffs.
class ranked_application : public std::enable_shared_from_this<ranked_application> {
 public:
  ranked_application(const operations& client, const std::string& id)
      : client_(client), timer_(client), options_(draw_options(id)), election_(client, options_) {}

  void campaign(handler<grant> done, call_options wait) {
    auto ended = [self = shared_from_this(), done = std::move(done)](result<leadership> won) mutable {
      self->goes_on_ = [] { return false; };
      if (!won) return done(std::move(won).error());
      self->goes_on_ = recipes::whether_held(*won);
      if (self->roll(5) == 0) self->election_.async_hand_off(*won, self->draw_successor(), ignore);
      done(grant(*std::move(won)));
    };
    election_.async_campaign(std::move(ended), std::move(wait));
    tick(0);
  }

 private:
  static constexpr std::chrono::milliseconds tick_time{200};
  /// Everything unusual happens within this many ticks, so that the election can recover afterwards.
  static constexpr std::uint64_t eventful_ticks = 12;

  static void ignore(const result<zkr::participant>& /*outcome*/) {}

  [[nodiscard]] std::uint64_t roll(std::uint64_t sides) const { return recipes::random_number(client_) % sides; }

  [[nodiscard]] leader_election_options draw_options(const std::string& id) const {
    leader_election_options options{.path = "/e", .id = id, .handoff_grace = tick_time};
    if (roll(8) != 0) options.priority = static_cast<std::int32_t>(roll(3));
    if (options.priority && roll(2) == 0) options.failback_after = 2 * tick_time;
    if (roll(2) == 0) {
      options.health =
          watchdog(client_, 3 * tick_time, roll(2) == 0 ? watchdog_scope::always : watchdog_scope::while_leading);
    }
    return options;
  }

  [[nodiscard]] std::string draw_successor() const {
    const auto which = roll(5);
    return which == 4 ? std::string() : std::string(1, static_cast<char>('a' + which));
  }

  void tick(std::uint64_t number) {
    if (!goes_on_() || (number > eventful_ticks && !options_.health.timeout())) return;
    const bool is_eventful = number < eventful_ticks;
    if (is_eventful && roll(eventful_ticks) == 0) election_.async_hand_off(draw_successor(), ignore);
    const auto fate = is_eventful ? roll(2 * eventful_ticks) : eventful_ticks;
    fate == 0 ? options_.health.fail() : options_.health.feed();
    timer_.async_wait_for(fate == 1 ? 5 * tick_time : tick_time,
                          [self = shared_from_this(), number](const auto& waited) {
                            if (waited) self->tick(number + 1);
                          });
  }

  const operations client_;
  const zkr::timer timer_;
  const leader_election_options options_;
  leader_election election_;
  unique_function<bool()> goes_on_ = [] { return true; };
};

}  // namespace

exploration_subject ranked_election_subject() {
  auto subject = leader_election_subject();
  subject.name = "leader_election_ranked";
  subject.acquire = [](const operations& client, const std::string& id, handler<grant> done, call_options wait) {
    std::make_shared<ranked_application>(client, id)->campaign(std::move(done), std::move(wait));
  };
  subject.own_nodes = {"/e/", "/e_handoff"};
  subject.most_watchers = 0;  // all candidates watch the handoff request
  subject.trees = {"/e", "/e_handoff"};
  subject.closes_on_crash = true;
  return subject;
}

}  // namespace zkr::testing
