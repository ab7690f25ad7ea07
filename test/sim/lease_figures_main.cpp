#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <cstdio>

#include "sim/lease_figures.hpp"

// Prints the figures for docs/design/leases.md: what is left of the margin, by ticks in T and error of the clocks.
int main(int argc, char** argv) {
  using namespace zkr::testing;
  CLI::App app{"How long before the end of a session its lease ends, at least, by the clocks' error."};
  std::uint64_t seeds = 100;
  app.add_option("--seeds", seeds, "runs for each figure, of six sessions each")
      ->check(CLI::Range(1, 1'000'000))
      ->capture_default_str();
  std::vector<double> errors{0, 0.001, 0.05};
  app.add_option("--errors", errors, "of the clients' clocks, slow and fast")
      ->check(CLI::Range(0.0, 0.9))
      ->capture_default_str();
  CLI11_PARSE(app, argc, argv);

  fmt::print("| tick | rule |");
  for (const auto error : errors) fmt::print(" {} % |", error * 100);
  fmt::print(" sessions |\n|---|---|");
  for (std::size_t i = 0; i < errors.size(); ++i) fmt::print("---|");
  fmt::print("---|\n");
  std::size_t too_long = 0;
  std::size_t endless = 0;
  for (const int ticks : {2, 4, 8, 10, 20}) {
    for (const auto rule : {lease_case::rule::usual, lease_case::rule::asserted}) {
      fmt::print("| T/{} | {} |", ticks, rule == lease_case::rule::usual ? "default" : "asserted");
      lease_figures row;
      for (const auto error : errors) {
        lease_figures cell;
        for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
          cell.add(measure_leases(seed, {.ticks = ticks, .clock_error = error, .counts_by = rule}));
        }
        fmt::print(" {:.3f} |", cell.least);
        row.add(cell);
      }
      fmt::print(" {} |\n", row.sessions);
      std::fflush(stdout);
      too_long += row.too_long;
      endless += row.endless;
    }
  }
  fmt::print("{} claims were too long; {} nodes stayed\n", too_long, endless);
  return too_long + endless == 0 ? 0 : 1;
}
