#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>

// How much of its margin a lease has left when the servers end its session, measured in simulation; the figures are in
// docs/design/leases.md. The real client in an ensemble of three under the faults of test/ensemble/chaos_test.cpp, with
// clocks that go wrong.
namespace zkr::testing {

struct lease_case {
  int ticks = 8;           ///< In a session time-out. 2 to 20.
  double clock_error = 0;  ///< Half of the clients' clocks are slow by this part of a second, half fast. 0 to 0.9.
  /// Whether clients assert that ticks are at most T/4.
  enum class rule : std::uint8_t { usual, asserted } counts_by = rule::usual;
};

struct lease_figures {
  std::size_t sessions = 0;  ///< That held until their client fell silent.
  std::size_t too_long = 0;  ///< Claims that ended after the session had.
  std::size_t endless = 0;   ///< Nodes that were never removed: none, unless something is wrong.
  double least = std::numeric_limits<double>::infinity();  ///< From the end of a claim to its node's, in T.

  void add(const lease_figures& other) noexcept;
};

/// Six holders, a fault, and after it silence: what the last claim of each was worth.
[[nodiscard]] lease_figures measure_leases(std::uint64_t seed, const lease_case& of);

/// What must be left of T where clocks are slow by `clock_error`: the lease is short by the margin, T/10, as the client's
/// clock has it. Less than 0: two may hold.
[[nodiscard]] double least_by_margin(double clock_error) noexcept;

}  // namespace zkr::testing
