#include "client/calls/send_window.hpp"

#include <algorithm>
#include <cmath>
#include <functional>
#include <variant>

namespace zkr::detail {
namespace {

/// The next znodes may be larger than the measured ones, so one round trip widens the window by at most this factor.
constexpr double most_window_growth = 4;
constexpr std::size_t large_read_bytes = send_window::initial.bytes / send_window::initial.reads;
constexpr std::size_t most_large_groups = 32;

/// Rounds up, so that a window of one read can grow.
std::size_t scaled(std::size_t amount, double factor) noexcept {
  return static_cast<std::size_t>(std::ceil(static_cast<double>(amount) * std::min(factor, most_window_growth)));
}

template <typename Reply>
std::size_t size_of_result(const Reply& one) noexcept {
  std::size_t bytes = 88;  // the header and the stat
  if (const auto* read = std::get_if<wire::get_data_reply>(&one)) bytes += read->data.value_or("").size();
  if (const auto* list = std::get_if<wire::get_children_reply>(&one)) {
    for (const auto name : list->children) bytes += name.size() + 4;
  }
  return bytes;
}

}  // namespace

read_groups groups_of_read(std::string_view path, bool is_of_recipe) noexcept {
  const auto depth = static_cast<std::size_t>(std::count(path.begin(), path.end(), '/'));
  return {std::hash<std::string_view>()(path.substr(0, path.rfind('/') + 1)), 2 * depth + (is_of_recipe ? 1 : 0)};
}

bool send_window::has_large_znodes(const read_groups& groups) const noexcept {
  return std::ranges::find_first_of(large_groups_, groups, {}, &large_group::key) != large_groups_.end();
}

void send_window::on_read(const read_groups& groups, std::size_t reads, std::size_t bytes) {
  const bool is_large = bytes > reads * large_read_bytes;
  for (const auto key : groups) {
    if (const auto known = std::ranges::find(large_groups_, key, &large_group::key); known != large_groups_.end()) {
      known->small_reads += reads;
      if (is_large || known->small_reads >= initial.reads) large_groups_.erase(known);
    }
    if (is_large) large_groups_.push_back({key, 0});
    if (large_groups_.size() > most_large_groups) large_groups_.erase(large_groups_.begin());
  }
}

std::size_t send_window::most_reads(request_weight in_flight, time_point now) const noexcept {
  if (now < stale_at_) return size_.reads;
  return in_flight.reads == 0 ? initial.reads : std::min(size_.reads, initial.reads);
}

bool send_window::admits(request_weight one, request_weight in_flight, time_point now) const noexcept {
  const auto fits = [](std::size_t added, std::size_t sent, std::size_t most) {
    return added == 0 || sent == 0 || sent + added <= most;
  };
  return in_flight.bytes < size_.bytes && fits(one.reads, in_flight.reads, most_reads(in_flight, now)) &&
         fits(one.large_reads, in_flight.large_reads, size_.large_reads);
}

send_window::stamp send_window::on_sending(request_weight one, request_weight in_flight, time_point now) noexcept {
  size_.reads = most_reads(in_flight, now);
  if (in_flight.bytes == 0) progress_at_ = now;
  if (in_flight.bytes == 0 && now >= burst_ends_at_) size_.bytes = initial.bytes;
  return {{in_flight.reads + one.reads, in_flight.bytes + one.bytes, in_flight.large_reads + one.large_reads},
          received_bytes_,
          progress_at_};
}

void send_window::on_round_trip(duration took, bool is_write) noexcept {
  if (has_written_ && !is_write) return;
  if (round_trip_ == duration::zero() || took < round_trip_ || is_write != has_written_) round_trip_ = took;
  has_written_ = is_write;
}

void send_window::on_reply(request_weight one, const stamp& sent, std::size_t reply_bytes, time_point now,
                           duration session_timeout) noexcept {
  const auto target = round_trip_ + std::min(round_trip_, session_timeout / 40) + session_timeout / 100;
  const auto in_target = [target](std::size_t amount, duration took) {
    return scaled(amount, std::chrono::duration<double>(target) / std::max(took, duration(1)));
  };
  received_bytes_ += reply_bytes;
  reads_since_long_reply_ += one.reads;
  if (reply_bytes > initial.bytes && now - progress_at_ > round_trip_ + session_timeout / 20) {
    long_reply_ = now - progress_at_;
    reads_since_long_reply_ = 0;
  }
  progress_at_ = now;

  // Set the limit on request bytes. Unlike reply sizes, request sizes are known before sending, so this limit can safely aim at a
  // longer delay. A server with a slow disk can still meet that longer delay.
  const std::chrono::duration<double> write_target = std::max(target, session_timeout / 20);
  size_.bytes =
      std::max(initial.bytes, scaled(sent.in_flight.bytes, write_target / std::max(now - sent.began, duration(1))));
  burst_ends_at_ = now + target;
  if (sent.in_flight.reads == 0) return;
  if (one.reads != 0 && reply_bytes / one.reads > large_read_bytes) {
    size_.large_reads = std::max(initial.bytes * one.reads / reply_bytes,
                                 in_target(std::max(one.reads, sent.in_flight.large_reads), now - sent.began));
  }
  // Estimate how many reads fit into the target delay, and take the lower of two estimates. One extrapolates from the reads that
  // were in flight. The other assumes that a reply as slow as `long_reply_` recurs every `reads_since_long_reply_` reads.
  const auto measured =
      std::min(in_target(sent.in_flight.reads, now - sent.began), in_target(reads_since_long_reply_, long_reply_));
  // `small` is the number of reads whose replies, at the observed size, add up to `initial.bytes`. The window stays at
  // least that wide: if so little data arrives late, the server is slow, and a narrower window would not help.
  const auto small = scaled(sent.in_flight.reads, static_cast<double>(initial.bytes) /
                                                      static_cast<double>(received_bytes_ - sent.received_bytes));
  const auto reads = std::max({std::size_t{1}, measured, small});
  // Keep the window if the reply was prompt and the estimate is far below the window. The estimate is then low only because few
  // reads were in flight. So a worker that alternates between batches and single calls keeps its wide window.
  if (now - sent.began <= target && 2 * reads < most_reads(sent.in_flight, now)) return;
  size_.reads = reads;
  stale_at_ = now + target + session_timeout / 20;
}

std::size_t size_on_wire(const wire::reply& body) noexcept {
  auto bytes = size_of_result(body);
  if (const auto* multi = std::get_if<wire::multi_reply>(&body)) {
    for (const auto& one : multi->results) bytes += size_of_result(one);
  }
  return bytes;
}

}  // namespace zkr::detail
