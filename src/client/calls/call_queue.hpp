#pragma once

#include <deque>
#include <memory>
#include <vector>

#include "client/calls/in_flight.hpp"

namespace zkr::detail {

/// The queue of calls that wait to be sent. It chooses the next one. It is not thread-safe, does no I/O and runs no
/// callbacks.
class call_queue {
 public:
  using calls = std::vector<std::shared_ptr<call>>;
  /// How many requests the library may have in flight in addition to max_in_flight, for lease renewals, recipes and
  /// subscriptions.
  static constexpr std::size_t max_internal_in_flight = 2048;

  void add(std::shared_ptr<call> one);
  /// Requeues a call that the transport has rejected or lost. It goes ahead of all later calls that are not urgent.
  void put_back(std::shared_ptr<call> one);
  /// Records that a call has completed while it was queued. The call stays in the queue until next() reaches it.
  void ends(const call& one) noexcept;
  /// Takes the first call that the limits on requests in flight allow, or returns null.
  /// @param ended  Receives the completed calls that next() removes. The caller destroys them, because that may run user code.
  [[nodiscard]] std::shared_ptr<call> next(const in_flight_table& sent, std::size_t max_in_flight, calls& ended);
  /// Removes and returns the calls that match `wanted`, in order. Their call::stage does not change, and users() keeps
  /// counting each of the application's calls until ends() is called for it.
  calls take_if(bool (*wanted)(const call&));
  /// Like take_if(), for the application's writes whose call::place is between `first` and `last`, inclusive.
  calls take_writes(std::uint64_t first, std::uint64_t last);
  [[nodiscard]] std::uint64_t last_place() const noexcept { return places_; }

  /// Counts the events after which a transport may accept requests again: session events and new transports.
  [[nodiscard]] std::uint64_t epoch() const noexcept { return epoch_; }
  void transport_changed() noexcept {
    ++epoch_;
    awaits_reply_ = false;
  }
  /// Records that the transport has rejected a request in this epoch(). It will accept no request before the next epoch.
  void refused_in(std::uint64_t epoch) noexcept { refused_in_ = epoch; }

  /// While the queue is held, only urgent calls are sent. The others keep their order.
  void hold(bool on) noexcept { held_ = on; }
  /// Holds the queue until the next reply or the next epoch, independently of hold().
  void await_reply() noexcept { awaits_reply_ = true; }
  void replied() noexcept { awaits_reply_ = false; }

  [[nodiscard]] bool has_to_send() const noexcept {
    return refused_in_ != epoch_ && (!urgent_.empty() || (!others_.empty() && (!held() || others_.front()->urgent)));
  }
  /// Returns the number of the application's calls that are queued and have not completed.
  [[nodiscard]] std::size_t users() const noexcept { return users_; }
  /// Visits all calls except the urgent ones, which have no deadline and set no watch.
  template <typename Visitor>
  void for_each(Visitor&& visit) const {
    for (const auto& one : others_) visit(one);
  }

 private:
  static constexpr std::uint64_t first_place = 1;  ///< The call::place of every call that has `goes_first`.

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
