#pragma once

#include <deque>
#include <memory>
#include <vector>

#include "client/calls/in_flight.hpp"

namespace zkr::detail {

/// The calls that wait to be sent, and which of them goes next. Not synchronised; sends nothing, calls nobody.
class call_queue {
 public:
  using calls = std::vector<std::shared_ptr<call>>;
  /// Requests in flight beside max_in_flight: heartbeats, recipes, subscriptions.
  static constexpr std::size_t reserve = 2048;

  void add(std::shared_ptr<call> one);
  /// The transport has not taken it, or has lost it: it stands again before all that were added after it, but urgent ones.
  void put_back(std::shared_ptr<call> one);
  /// Of a call that ends while its stage is `queued`. It keeps its place until next() comes by.
  void ends(const call& one) noexcept;
  /// The first for which there is room beside those in flight; null where there is none.
  /// @param ended  gets the calls on the way there that have ended: they may take user code along.
  [[nodiscard]] std::shared_ptr<call> next(const in_flight_table& sent, std::size_t max_in_flight, calls& ended);
  /// Takes out those that `wanted` says, in their order. Their stage stays: users' calls count until ends().
  calls take_if(bool (*wanted)(const call&));
  /// Likewise takes out the application's writes whose places are between `first` and `last`, inclusive.
  calls take_writes(std::uint64_t first, std::uint64_t last);
  [[nodiscard]] std::uint64_t last_place() const noexcept { return places_; }

  /// Counts what may make a transport take requests again: session events, new links.
  [[nodiscard]] std::uint64_t epoch() const noexcept { return epoch_; }
  void transport_changed() noexcept {
    ++epoch_;
    awaits_reply_ = false;
  }
  /// The transport has taken nothing in this epoch, and will not before the next.
  void refused_in(std::uint64_t epoch) noexcept { refused_in_ = epoch; }

  /// While the queue is held, only urgent calls are sent. The others keep their order.
  void hold(bool on) noexcept { held_ = on; }
  /// Holds the queue until the next reply or the next epoch, independently of hold().
  void await_reply() noexcept { awaits_reply_ = true; }
  void replied() noexcept { awaits_reply_ = false; }

  [[nodiscard]] bool has_to_send() const noexcept {
    return refused_in_ != epoch_ && (!urgent_.empty() || (!others_.empty() && (!held() || others_.front()->urgent)));
  }
  /// Calls of users that have not ended.
  [[nodiscard]] std::size_t users() const noexcept { return users_; }
  /// All but the urgent ones, which have no deadline and leave no watch.
  template <typename Visitor>
  void for_each(Visitor&& visit) const {
    for (const auto& one : others_) visit(one);
  }

 private:
  static constexpr std::uint64_t first_place = 1;  ///< See call::goes_first.

  [[nodiscard]] bool held() const noexcept { return held_ || awaits_reply_; }

  std::deque<std::shared_ptr<call>> urgent_;
  std::deque<std::shared_ptr<call>> others_;
  std::size_t users_ = 0;
  std::uint64_t places_ = first_place;
  std::uint64_t epoch_ = 1;
  std::uint64_t refused_in_ = 0;
  bool held_ = false;
  bool awaits_reply_ = false;
};

}  // namespace zkr::detail
