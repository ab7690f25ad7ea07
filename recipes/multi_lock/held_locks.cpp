#include <algorithm>
#include <functional>

#include "zkrecipes/recipes/machine.hpp"
#include "zkrecipes/recipes/multi_lock.hpp"

namespace zkr {
namespace {

using loss_callback = std::stop_callback<std::function<void()>>;

}  // namespace

struct held_locks::watched {
  /// Collects the results of several releases. The first error becomes the overall result.
  class verdicts {
   public:
    verdicts(std::size_t owed, handler<void> done) : owed_(owed), done_(std::move(done)) {}

    /// Runs on the client's inner strand.
    void add(result<void> one) {
      if (!one && all_) all_ = std::move(one);
      if (--owed_ == 0) done_(std::move(all_));
    }

   private:
    std::size_t owed_;
    result<void> all_;
    handler<void> done_;
  };

  operations client;
  std::vector<std::string> paths;
  std::vector<grant> grants;
  std::stop_source at_risk;
  std::stop_source lost;
  std::vector<std::unique_ptr<loss_callback>> callbacks;

  watched(operations of, std::vector<std::string> at, std::vector<grant> held)
      : client(std::move(of)), paths(std::move(at)), grants(std::move(held)) {
    for (const auto& one : grants) {
      pass_on(one.at_risk(), at_risk);
      pass_on(one.lost(), lost);
    }
  }
  watched(const watched&) = delete;
  watched& operator=(const watched&) = delete;
  ~watched() {
    callbacks.clear();
    while (!grants.empty()) grants.pop_back();
  }

  void release(handler<void> done, call_options&& wait) {
    recipes::limit_write(client, "release", std::move(done), wait, [&](handler<void> limited) {
      const auto join = std::make_shared<verdicts>(grants.size(), std::move(limited));
      for (auto one = grants.rbegin(); one != grants.rend(); ++one) {
        handler<void> count = [join](result<void> verdict) { join->add(std::move(verdict)); };
        detail::start_release(*one, recipes::on_handlers(recipes::on_machine_thread(client), std::move(count)));
      }
    });
  }

  void pass_on(const std::stop_token& from, const std::stop_source& to) {
    callbacks.push_back(
        std::make_unique<loss_callback>(from, std::function<void()>([to = to]() mutable { to.request_stop(); })));
  }
};

held_locks::held_locks() noexcept = default;
held_locks::held_locks(held_locks&&) noexcept = default;
held_locks& held_locks::operator=(held_locks&&) noexcept = default;
held_locks::~held_locks() = default;

held_locks::held_locks(operations client, std::vector<std::string> paths, std::vector<grant> grants)
    : state_(std::make_unique<watched>(std::move(client), std::move(paths), std::move(grants))) {}

bool held_locks::held() const noexcept {
  const auto& all = grants();
  return !all.empty() && std::all_of(all.begin(), all.end(), [](const grant& one) { return one.held(); });
}

duration held_locks::remaining() const noexcept {
  auto least = duration::max();
  for (const auto& one : grants()) least = std::min(least, one.remaining());
  return grants().empty() ? duration::zero() : least;
}

std::stop_token held_locks::at_risk() const noexcept {
  return state_ ? state_->at_risk.get_token() : std::stop_token();
}
std::stop_token held_locks::lost() const noexcept { return state_ ? state_->lost.get_token() : std::stop_token(); }

std::int64_t held_locks::fencing_token(std::string_view path) const noexcept {
  for (std::size_t i = 0; i < grants().size(); ++i) {
    if (state_->paths[i] == path) return state_->grants[i].fencing_token();
  }
  return 0;
}

const std::vector<grant>& held_locks::grants() const& noexcept {
  static const std::vector<grant> none;
  return state_ ? state_->grants : none;
}

result<void> held_locks::release() noexcept {
  result<void> all;
  if (!state_) return error(errc::ownership_lost, "release");
  for (auto one = state_->grants.rbegin(); one != state_->grants.rend(); ++one) {
    if (auto verdict = one->release(); !verdict && all) all = std::move(verdict);
  }
  return all;
}

result<void> held_locks::release(call_options wait) {
  if (grants().empty()) return error(errc::ownership_lost, "release");
  return recipes::block_on<void>(state_->client, "release",
                                 [&](handler<void> done) { state_->release(std::move(done), std::move(wait)); });
}

void held_locks::async_release(handler<void> done, call_options wait) {
  if (grants().empty()) return done(error(errc::ownership_lost, "release"));
  state_->release(recipes::on_handlers(state_->client, std::move(done)), std::move(wait));
}

}  // namespace zkr
