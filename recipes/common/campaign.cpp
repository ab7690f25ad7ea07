#include "recipes/common/campaign.hpp"

#include "client/deadline.hpp"
#include "core/either_stop.hpp"
#include "zkrecipes/recipes/run_machine.hpp"

// Runs the machine of a candidate, for both elections. With a watchdog, the candidate joins the election when the watchdog
// is healthy, and cancels its campaign when the watchdog is unhealthy. Each cancellation costs the candidate its position in
// the queue. This repeats until the candidate leads or the caller's wait ends.
namespace zkr::recipes {
namespace {

/// One call of campaign_while_healthy(). Its pending wait or campaign keeps it alive.
class healthy_campaign : public std::enable_shared_from_this<healthy_campaign> {
 public:
  healthy_campaign(operations client, std::string path, watchdog health, campaign_starter start,
                   handler<leadership> done, call_options wait)
      : client_(std::move(client)),
        path_(std::move(path)),
        health_(std::move(health)),
        start_(std::move(start)),
        done_(std::move(done)),
        deadline_(client_, std::move(wait)),
        reading_(keep_reading(client_)) {}

  void await_health() {
    auto ended = [self = shared_from_this()](const result<void>& how) {
      if (how) return self->campaign();
      self->done_(error(how.error().code(), "campaign", self->path_,
                        "the candidate was not in the election, because its watchdog was not being fed"));
    };
    zkr::detail::await_health(client_, health_, true, std::move(ended), deadline_.left());
  }

 private:
  void campaign() {
    // The caller's stop token ends this round, and so does the watchdog.
    const auto round = std::make_shared<zkr::detail::either_stop>(deadline_.stop());
    auto withdraw = [round](const result<void>& unhealthy) {
      if (unhealthy) round->request_stop();
    };
    zkr::detail::await_health(client_, health_, false, std::move(withdraw), {.stop = round->token()});
    auto ended = [self = shared_from_this(), round](result<leadership> won) {
      round->request_stop();  // This ends the wait for the watchdog.
      self->on_campaign_end(std::move(won));
    };
    start_(std::move(ended), deadline_.left(round->token()));
  }

  void on_campaign_end(result<leadership> won) {
    if (won && health_.healthy()) return done_(leadership(zkr::detail::make_watched(*std::move(won), health_)));
    // If the candidate has won while it was unhealthy, this function drops `won`, which resigns the leadership.
    const bool withdrew = won || (won.error().code() == errc::cancelled && !deadline_.stop().stop_requested());
    if (!withdrew) return done_(std::move(won));
    await_health();
  }

  const operations client_;
  const std::string path_;
  const watchdog health_;
  const campaign_starter start_;
  handler<leadership> done_;
  const zkr::detail::deadline deadline_;  // It covers all rounds.
  const std::shared_ptr<void> reading_;   // Keeps the lease fresh, so that a recovered candidate can lead at once.
};

}  // namespace

// run_machine() gives the machine a driver, which also applies `wait`. The machine lives on after `done`, until it has
// deleted its znode.
void start_campaign(const operations& client, std::unique_ptr<settled_machine> algorithm, handler<leadership> done,
                    call_options wait) {
  run_machine(client, std::move(algorithm), std::move(done), std::move(wait),
              [](verdict end) { return leadership(std::move(end.held)); });
}

std::optional<error> why_unusable(const watchdog& health, const std::string& path) {
  if (!health.timeout() || *health.timeout() > duration::zero()) return std::nullopt;
  return error(errc::invalid_argument, "campaign", path, "health: the watchdog's timeout must be greater than 0");
}

void campaign_while_healthy(const operations& client, const std::string& path, const watchdog& health,
                            campaign_starter start, handler<leadership> done, call_options wait) {
  if (!health.timeout()) return start(std::move(done), std::move(wait));
  std::make_shared<healthy_campaign>(client, path, health, std::move(start), std::move(done), std::move(wait))
      ->await_health();
}

}  // namespace zkr::recipes
